import { PassThrough } from 'node:stream';
import { AppError } from '../../base/app-error.ts';
import { wrongInput } from '../../base/error-fact.ts';
import type { Engine, ExecOptions, ExecSession } from '../../engine/engine.ts';
import type { ContainerInfo } from '../../model/container.ts';
import { writeChunk } from '../../os/backpressure.ts';
import { fileFacts, readPieces } from '../../os/files.ts';
import { runningUsers } from '../../engine/volume/volume-users.ts';

/** The commands of `--dump` and `--load`, which run in a container with the volume. */

export type ContainerCommand = {
  readonly engine: Engine;
  readonly container: ContainerInfo;
  readonly command: string;
  readonly signal: AbortSignal;
  /** Gets what a command that has succeeded printed on its standard error. */
  readonly warn: (message: string) => void;
};

const messagesLengthMax = 500;
/** A dump is passed on in batches of this size, because handling each small piece costs more than copying it. */
const batchBytes = 256 * 1024;

/** The running container with the volume `name`. `container` chooses among several. */
export function containerFor(
  engine: Engine,
  { name, container }: { readonly name: string; readonly container?: string | undefined },
): ContainerInfo {
  const running = runningUsers(engine, name);
  const [user, ...others] = running.filter((one) => one.name === (container ?? one.name));
  if (user !== undefined && others.length === 0) return user;
  throw backupFailure(
    `the command needs one running container with volume ${name}; there are: ` +
      (running.map((one) => one.name).join(', ') || 'none'),
    running.length === 0 ? 'start its service first' : 'choose one with --container',
    { isTemporary: user === undefined, ...(running.length > 0 && { flag: '--container' }) },
  );
}

/** Passes the command's output to `save`. That output only ends if the command has succeeded; otherwise it throws. */
export function runDump<T>(
  wanted: ContainerCommand,
  save: (output: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  return inContainer({ ...wanted, command: strictly(wanted.command) }, {}, async (session) => {
    const output = new PassThrough();
    let messages = '';
    const batch: Uint8Array[] = [];
    let heldBytes = 0;
    session.onOutput((stream, chunk) => {
      if (stream === 'stderr') {
        messages = (messages + Buffer.from(chunk).toString('utf8')).slice(-messagesLengthMax);
        return undefined;
      }
      batch.push(Buffer.from(chunk));
      if ((heldBytes += chunk.length) < batchBytes) return undefined;
      heldBytes = 0;
      return writeChunk(output, Buffer.concat(batch.splice(0)));
    });
    const exitCode = session.exitCode.finally(() => output.end(Buffer.concat(batch)));
    exitCode.catch(() => undefined);
    async function* checked(): AsyncGenerator<Uint8Array, void, undefined> {
      let isEmpty = true;
      for await (const chunk of output) {
        isEmpty = false;
        yield chunk;
      }
      checkEnd(wanted, { session, code: await exitCode, messages });
      if (isEmpty)
        throw backupFailure(
          'the dump command has printed nothing',
          'its standard output is what is saved',
        );
    }
    return save(checked()).finally(() => output.destroy());
  });
}

/** Returns the end of a command's output. Errors: as `runDump`. */
export function runQuery(wanted: ContainerCommand): Promise<string> {
  return runDump(wanted, async (output) => {
    let text = '';
    for await (const chunk of output)
      text = (text + Buffer.from(chunk).toString()).slice(-messagesLengthMax);
    return text;
  });
}

/** Errors: ENGINE_VOLUME_BACKUP with the end of its output, unless the command succeeds. */
export function runCheck(wanted: ContainerCommand): Promise<void> {
  return inContainer({ ...wanted, command: strictly(wanted.command) }, {}, async (session) => {
    let messages = '';
    session.onOutput(
      (_, chunk) =>
        void (messages = (messages + Buffer.from(chunk).toString('utf8')).slice(-messagesLengthMax)),
    );
    const code = await session.exitCode;
    checkEnd(wanted, { session, code, messages });
  });
}

/**
 * The command reads a complete file, and has no pipe to the daemon. So its input can't end early: if the daemon dies,
 * the command finishes by itself.
 */
export function runLoad(wanted: ContainerCommand, path: string): Promise<void> {
  const files = { input: path, errors: `${path}.errors` };
  return inContainer(wanted, { files }, async (session) => {
    const code = await session.exitCode;
    wanted.signal.throwIfAborted();
    checkEnd(wanted, { session, code, messages: await endOfFile(files.errors) });
  });
}

/** All processes of the command are ended if `use` fails or the signal aborts. */
async function inContainer<T>(
  { engine, container, command, signal, warn }: ContainerCommand,
  more: Pick<ExecOptions, 'files'>,
  use: (session: ExecSession) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted();
  if (hasUncheckedPipe(command))
    warn(
      'a failure in the pipe goes unnoticed, because a second shell runs it: move the pipe out of the quotes',
    );
  const options = {
    environment: {},
    user: null,
    workingDir: null,
    tty: false,
    privileged: false,
    stdin: false,
  };
  const failed = new AbortController();
  const session = await engine.containers.exec(container.id, {
    ...options,
    ...more,
    argv: shellArgv(command),
    signal: AbortSignal.any([signal, failed.signal]),
  });
  try {
    return await use(session);
  } catch (error) {
    failed.abort();
    await Promise.allSettled([session.exitCode]);
    throw error;
  }
}

/** Debian's `sh` has no `pipefail`, but its images have bash. */
const withPipefail = `
for shell in sh bash; do
  if "$shell" -o pipefail -c : 2>/dev/null; then exec "$shell" -o pipefail -c "$1"; fi
done
echo "no shell in this container has pipefail, so a failure in the pipe would go unnoticed; leave out the pipe" >&2
exit 2`;

/** A command with a pipe fails if any part of the pipe does. */
export function shellArgv(command: string): string[] {
  return hasPipe(command) ? ['sh', '-c', withPipefail, 'sh', command] : ['sh', '-c', command];
}

/** A shell only reports the failure of its last command, unless it is told to end at the first one. */
export function strictly(command: string): string {
  return `set -e; ${command}`;
}

function hasPipe(command: string): boolean {
  const unquoted = command.replaceAll(/\\.|'[^']*'|"(?:[^"\\`$]|\\.|\$(?!\())*"/gs, '');
  return /(?<!\|)\|(?!\|)/.test(unquoted);
}

/** As in `su postgres -c 'pg_dump | gzip'`: the second shell doesn't get the options of the first. */
export function hasUncheckedPipe(command: string): boolean {
  const scripts = command.matchAll(
    /\b(?:(?:ba|da|a)?sh|su|runuser) [^'"|;&]{0,100}?-\w{0,9}c +(?:'([^']*)'|"([^"]*)")/g,
  );
  return scripts.some(
    ([whole, single, double]) => hasPipe(single ?? double ?? '') && !whole.includes('pipefail'),
  );
}

function checkEnd(
  { container, warn }: ContainerCommand,
  {
    session,
    code,
    messages,
  }: { readonly session: ExecSession; readonly code: number; readonly messages: string },
): void {
  const reason = session.failure()?.message ?? messages.trim();
  if (code !== 0)
    throw backupFailure(
      `the command in ${container.name} has ended with ${code}: ${reason || 'no output'}`,
      undefined,
      {
        // A database may be restarting. With 126 and 127, the shell says that it can't run the command.
        isTemporary: code !== 126 && code !== 127,
      },
    );
  if (reason !== '') warn(`the command in ${container.name} has printed: ${reason}`);
}

async function endOfFile(path: string): Promise<string> {
  const lengthBytes = (await fileFacts(path))?.sizeBytes ?? 0;
  const sizeBytes = Math.min(lengthBytes, messagesLengthMax);
  let text = '';
  for await (const piece of readPieces(path, { offset: lengthBytes - sizeBytes, sizeBytes }))
    text += Buffer.from(piece).toString('utf8');
  return text;
}

export function backupFailure(
  message: string,
  hint?: string,
  { isTemporary, flag }: { readonly isTemporary?: boolean; readonly flag?: string } = {},
): AppError {
  return new AppError({
    code: 'ENGINE_VOLUME_BACKUP',
    message,
    hint,
    isTemporary,
    fact: wrongInput(flag),
  });
}
