import { AppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import { isRecord, parseJson, textOrNull } from '../../base/record.ts';
import type { Backpressure } from '../../os/backpressure.ts';
import { pathExistsSync, readTextSync } from '../../os/sync-files.ts';
import { hideInProgram } from '../../base/hide-secrets.ts';

/** The files of one exec: `pid` exists once the command is running, `log` contains the runtime's messages. */
export type ExecFiles = { readonly process: string; readonly pid: string; readonly log: string };
export type NotRun = { readonly exitCode: number; readonly error: AppError };

const notFound = 127;
const notExecutable = 126;
const heldBytesMax = 8192;
const pollMs = 5;
/**
 * The last step of a start, executing the program, may fail after the runtime has reported success; the
 * runtime logs the error within this time.
 */
const lastStep = /^exec[ :]/;
const lastStepMs = 1_000;
/** How crun reports that error on the standard error of the command, if it does not log it. */
const lastStepOfCrun = /^exec: [A-Z][a-z ]+$/;
const failedCode = 1;
const looksLikeRuntime =
  /no such file or directory|not found|permission denied|operation not permitted|exec|chdir|container|error/i;

/**
 * Separates the runtime's messages from the output of the command, because both use the same stream: they are
 * held back until it is known where they come from.
 */
export type ComplaintFilter = {
  /** Handles a chunk of output: passes it on, unless it may come from the runtime. */
  readonly take: (chunk: Uint8Array) => Backpressure;
  /**
   * Call it at the end. Returns why the command was not run; null if it was, and then all output has been
   * passed on.
   */
  readonly end: (exitCode: number) => NotRun | null;
};

export function complaintFilter(
  clock: Clock,
  files: ExecFiles,
  what: { readonly container: string; readonly argv: readonly string[]; readonly workingDir: string },
  pass: (chunk: Uint8Array) => Backpressure,
): ComplaintFilter {
  let held: Uint8Array[] | null = [];
  let heldBytes = 0;
  // NOTE: this is little data, so there is no need for backpressure.
  const release = (): void => {
    for (const chunk of held ?? []) void pass(chunk);
    held = null;
  };
  const mayBeRuntimes = (text: string): boolean =>
    lastStep.test(text) ||
    (!pathExistsSync(files.pid) && looksLikeRuntime.test(text)) ||
    runtimeWords(files.log) !== null;
  /**
   * The command itself may have printed such a message, just before the runtime reports that it is running:
   * don't delay it longer than necessary.
   */
  const releaseWhenSettled = async (text: string): Promise<void> => {
    for (let waitedMs = 0; held !== null; waitedMs += pollMs) {
      await clock.sleep(pollMs);
      const isRunning = pathExistsSync(files.pid) && (!lastStep.test(text) || waitedMs > lastStepMs);
      if (isRunning && runtimeWords(files.log) === null) release();
    }
  };
  const heldWords = (exitCode: number): string | null => {
    const text = textOf(held ?? []).trim();
    // NOTE: runc and newer versions of crun don't log it if executing the program fails, and have already
    // reported success.
    const isLastStep =
      exitCode === failedCode &&
      (text.startsWith(`exec ${what.argv[0] ?? ''}: `) || lastStepOfCrun.test(text));
    return text !== '' && (!pathExistsSync(files.pid) || isLastStep) ? text : null;
  };
  return {
    take: (chunk) => {
      if (held !== null && heldBytes < heldBytesMax && mayBeRuntimes(textOf([chunk]))) {
        held.push(chunk);
        heldBytes += chunk.length;
        if (held.length === 1) void releaseWhenSettled(textOf([chunk]));
        return undefined;
      }
      release();
      return pass(chunk);
    },
    end: (exitCode) => {
      const words = exitCode === 0 ? null : (runtimeWords(files.log) ?? heldWords(exitCode));
      if (words === null) {
        release();
        return null;
      }
      held = null;
      return notRun(words.replace(/\s+/g, ' ').slice(0, 600), what);
    },
  };
}

const notExecutableWords: readonly RegExp[] = [
  /permission denied/i,
  /operation not permitted/i,
  /exec format error/i,
  /is a directory|not a directory/i,
  /not a regular file/i,
];

function notRun(
  words: string,
  {
    container,
    argv,
    workingDir,
  }: { readonly container: string; readonly argv: readonly string[]; readonly workingDir: string },
): NotRun {
  // The message about a hook or a health check reaches viewers.
  const command = hideInProgram(JSON.stringify(argv[0] ?? ''), argv[0] ?? '');
  const isMissing = /not found|no such file or directory/i.test(words);
  if (/chdir/i.test(words)) {
    const problem = isMissing ? 'does not exist in it' : `can't be entered: ${words}`;
    return {
      exitCode: isMissing ? notFound : notExecutable,
      error: new AppError({
        code: 'ENGINE_CONTAINER_SPEC',
        message: `container ${container}: the working directory ${workingDir} ${problem}`,
        hint: 'choose another with -w',
      }),
    };
  }
  if (
    /executable file .*not found|exec.*no such file or directory|stat .*no such file or directory/i.test(
      words,
    )
  ) {
    return {
      exitCode: notFound,
      error: new AppError({
        code: 'ENGINE_COMMAND_NOT_FOUND',
        message: `container ${container}: there is no program ${command} in the image`,
        fact: { kind: 'program-missing', container, program: argv[0] ?? '', image: '' },
        hint: hintFor(argv[0] ?? ''),
      }),
    };
  }
  if (notExecutableWords.some((one) => one.test(words))) {
    return {
      exitCode: notExecutable,
      error: new AppError({
        code: 'ENGINE_COMMAND_NOT_FOUND',
        message: `container ${container}: ${command} can't be executed: ${words}`,
        fact: { kind: 'not-executable' },
        hint: "it must be an executable for this machine's architecture",
      }),
    };
  }
  return {
    exitCode: notExecutable,
    error: new AppError({
      code: 'ENGINE_RUNTIME_FAILED',
      message: `container ${container}: the command could not be started: ${words}`,
    }),
  };
}

function hintFor(command: string): string {
  if (/^(\/\S*\/)?(bash|zsh|ash|dash)$/.test(command))
    return 'many images only have `sh`, and some have no shell';
  if (/\s/.test(command))
    return (
      'pass the command and its arguments separately; to run a shell command: sh -c ' +
      `${JSON.stringify(command)}`
    );
  return command.includes('/')
    ? 'the path is inside the container; a script also needs the interpreter named in its first line'
    : "it is searched for in the container's PATH";
}

/** The error that the runtime has logged, as JSON lines. */
function runtimeWords(path: string): string | null {
  for (const line of (readTextSync(path) ?? '').split('\n')) {
    // The last line may not be complete yet.
    const entry = parseJson(line);
    if (isRecord(entry) && (entry['level'] === 'error' || entry['level'] === 'fatal')) {
      const message = textOrNull(entry, 'msg');
      if (message !== null) return message;
    }
  }
  return null;
}

function textOf(chunks: readonly Uint8Array[]): string {
  return Buffer.concat(chunks).toString('utf8');
}
