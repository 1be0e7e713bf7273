import type { Command } from 'commander';
import { AppError, messageOf } from '../base/app-error.ts';
import { type CliContext, ExitWith, type Output } from './context.ts';
import { writeChunk } from '../os/backpressure.ts';
import { isCharacterDevice, writeNow } from '../os/output-fd.ts';
import { plainText } from './print/plain-text.ts';
import { errorLine, printError } from './print/error.ts';
import { program } from './program.ts';
import { isNewWarning } from './warn-once.ts';
import { isInGroupOfParent } from './is-typed.ts';

let outlastsReader = false;

/**
 * Runs a command line. Returns the exit code: 0 success, 1 failure, 3 usage error, 4 daemon not reachable,
 * 130 interrupted, or that of the command.
 */
export async function run(args: readonly string[]): Promise<number> {
  const out = outputOf(1, () => process.stdout);
  const err = outputOf(2, () => process.stderr);
  // From bin/flotilla.
  const isCalledDocker = args[0] === '--as-docker';
  const context = Object.assign(makeContext(out, err), { isCalledDocker });
  const exitCode = await runIn(context, isCalledDocker ? args.slice(1) : args);
  await Promise.all([out.written(), err.written()]);
  return exitCode;
}

/**
 * Loads every command, and returns them as one tree of commander's, with aliases, arguments and options, including
 * hidden ones. It is for reading: the reference, man pages, completion.
 */
export function commandTree(): Promise<Command> {
  const out = outputOf(1, () => process.stdout);
  return program.describe(makeContext(out, out));
}

/** Like `run`, with the streams and the environment of a context. */
export async function runIn(context: CliContext, args: readonly string[]): Promise<number> {
  const { err } = context;
  try {
    await program.run(args, context);
    return 0;
  } catch (error) {
    context.outlastReader?.();
    const cause: unknown = error instanceof ExitWith ? error.reason : error;
    const reason =
      cause instanceof AppError
        ? (await import('./application/hints.ts')).errorForShell(context, cause)
        : cause;
    if (reason !== undefined && context.messages.isJson) err.write(errorLine(reason));
    else if (reason !== undefined)
      printError(err, reason, { ...context.messages, isCalledDocker: context.isCalledDocker === true });
    if (error instanceof ExitWith) return error.exitCode;
    return context.isCalledDocker === true ? dockerExitCodeOf(error, args) : exitCodeOf(error);
  }
}

/** Docker has one code for all errors, except for an unknown flag outside of Compose. */
function dockerExitCodeOf(error: unknown, args: readonly string[]): number {
  const isOfFlag = error instanceof AppError && error.fact?.kind === 'unknown-flag';
  return isOfFlag && !args.includes('compose') ? 125 : 1;
}

function exitCodeOf(error: unknown): number {
  if (!(error instanceof AppError)) return 1;
  if (
    error.code === 'WIRE_NO_DAEMON' ||
    error.code === 'WIRE_DENIED' ||
    error.code === 'CLI_REMOTE' ||
    error.code === 'CLI_DAEMON_NOT_STARTED' ||
    error.code === 'OS_DAEMON_START'
  )
    return 4;
  if (error.code === 'CLI_USAGE' || error.code === 'CLI_UNKNOWN_COMMAND') return 3;
  return 1;
}

function makeContext(out: Output, err: Output): CliContext {
  const warnOnce = (warning: string): void => {
    if (isNewWarning({ err }, warning)) err.write(`WARN ${plainText(warning)}\n`);
  };
  const context: CliContext = {
    env: process.env,
    cwd: process.cwd(),
    isStartedByScript: isInGroupOfParent,
    out,
    err,
    daemon: async () => {
      const client = await (await import('./daemon-client.ts')).connectOrStart(context, warnOnce);
      if (context.application === undefined) return client;
      return (await import('./application/name-target.ts')).namingTarget(client, context);
    },
    daemonIfRunning: async (which) => {
      const { connectIfRunning, connectLocally } = await import('./daemon-client.ts');
      return which === 'local' ? connectLocally(process.env) : connectIfRunning(context, warnOnce);
    },
    onInterrupt: (listener) => {
      process.on('SIGINT', listener);
      process.on('SIGTERM', listener);
      return () => {
        process.off('SIGINT', listener);
        process.off('SIGTERM', listener);
      };
    },
    outlastReader: () => void (outlastsReader = true),
    // Created on demand: the stream of a terminal takes milliseconds.
    get stdin() {
      return process.stdin;
    },
    nowMs: () => Date.now(),
    messages: { isJson: false, isColoured: err.isTty && (process.env['NO_COLOR'] ?? '') === '' },
  };
  return context;
}

/** `written` resolves once all output is flushed. */
type OwnOutput = Output & { readonly written: () => Promise<void> };

/**
 * Writes to files and pipes directly: Node's stream would make a pipe non-blocking, also for other programs that write
 * to it.
 */
function outputOf(fd: 1 | 2, makeStream: () => NodeJS.WriteStream): OwnOutput {
  const isDevice = isCharacterDevice(fd);
  let made: NodeJS.WriteStream | undefined;
  const stream = (): NodeJS.WriteStream => {
    if (made !== undefined) return made;
    made = makeStream();
    made.on('error', ended);
    return made;
  };
  return {
    write: (text) => {
      if (isDevice || made !== undefined) return writeChunk(stream(), text);
      // A full non-blocking pipe takes the rest later: the stream of Node.js handles that.
      const rest = writeNow(fd, typeof text === 'string' ? Buffer.from(text) : text, ended);
      return rest.length === 0 ? undefined : writeChunk(stream(), rest);
    },
    written: () =>
      made === undefined || made.writableLength === 0
        ? Promise.resolve()
        : new Promise((resolve) => made?.write('', () => resolve())),
    get isTty() {
      return isDevice && stream().isTTY === true;
    },
    columns: () => (isDevice ? stream().columns || 80 : 80),
    rows: () => (isDevice ? stream().rows || 24 : 24),
  };
}

/** Ends a command whose output has failed. If its reader has exited, it ends quietly, or may finish first. */
function ended(error: unknown): void {
  if (error instanceof Error && 'code' in error && error.code === 'EPIPE')
    return outlastsReader ? undefined : process.exit(0);
  writeNow(2, Buffer.from(`error: the output is incomplete: ${messageOf(error)}\n`), () => undefined);
  process.exit(1);
}
