import { AppError } from '../../base/app-error.ts';
import { type Backpressure, pipeChunks, writeChunk } from '../backpressure.ts';
import { findProgram } from '../machine.ts';
import { realClock } from '../real-clock.ts';
import { plainEnvironment, startChild } from '../spawn.ts';

/** Both directions of a stream of bytes. */
export type Pipe = {
  readonly input: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  readonly write: (chunk: Uint8Array) => Backpressure;
};

export type ProgramEnd = { readonly code: number; readonly stderr: string; readonly killedBy?: string };

type ProgramOptions = Pipe & {
  readonly environment?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly signal: AbortSignal;
  /** What it gets when the signal aborts, or the input fails; SIGKILL follows. */
  readonly stopSignal?: 'SIGINT';
  readonly onStart?: (pid: number) => void;
  /** Gets each line of its standard error at once. */
  readonly onMessage?: (line: string) => void;
};

const stderrLengthMax = 4_000;
const stopMsMax = 3_000;

/** Errors: ENGINE_PROGRAM_MISSING. */
export function requireProgram(name: string, hostname: string): void {
  if (findProgram([name]) === null)
    throw new AppError({
      code: 'ENGINE_PROGRAM_MISSING',
      message: `${name} is not installed on ${hostname}`,
      hint: 'on that node: flotilla doctor --fix',
    });
}

/**
 * Runs a program between the two ends of a pipe. It never takes an input that has failed for a complete one, and it
 * ends with this process. Returns the end of its messages. Errors: those of the input; the signal's reason.
 */
export async function runPiped(argv: readonly string[], options: ProgramOptions): Promise<ProgramEnd> {
  const { input, write, stopSignal = 'SIGKILL' } = options;
  const failed = new AbortController();
  const signal = AbortSignal.any([options.signal, failed.signal]);
  signal.throwIfAborted();
  const child = startChild(['setpriv', '--pdeathsig', 'KILL', ...argv], {
    stdio: ['pipe', 'pipe', 'pipe'],
    environment: { ...plainEnvironment, ...options.environment },
    cwd: options.cwd ?? '/',
  });
  const { stdin, stdout, stderr } = child;
  let messages = '';
  options.onStart?.(child.pid);
  stderr?.setEncoding('utf8').on('data', (text: string) => {
    const lines = (messages.slice(messages.lastIndexOf('\n') + 1) + text).split('\n');
    messages = (messages + text).slice(-stderrLengthMax);
    for (const line of lines.slice(0, -1)) options.onMessage?.(line);
  });
  stdin?.on('error', () => undefined);
  if (stdout !== null) pipeChunks(stdout, (chunk) => (signal.aborted ? undefined : write(chunk)));
  const kill = (): void => {
    child.kill('SIGKILL');
    // Its own children end when their pipes do.
    for (const stream of [stdin, stdout, stderr]) stream?.destroy();
  };
  const stop = (): void => {
    if (stopSignal === 'SIGKILL') return kill();
    child.kill(stopSignal);
    realClock.after(stopMsMax, kill, true);
  };
  const feed = async (): Promise<void> => {
    for await (const chunk of input) if (stdin !== null) await writeChunk(stdin, chunk);
    if (!signal.aborted) stdin?.end();
  };
  signal.addEventListener('abort', stop);
  feed().catch((error: unknown) => failed.abort(error));
  const { code, signal: killedBy } = await child.ended.finally(() =>
    signal.removeEventListener('abort', stop),
  );
  signal.throwIfAborted();
  return { code, stderr: messages.trim(), ...(killedBy !== null && { killedBy }) };
}
