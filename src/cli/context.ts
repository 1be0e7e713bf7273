import type { Client } from '../api/client.ts';
import type { AppError } from '../base/app-error.ts';
import type { SwitchedConnection } from '../wire/http-client.ts';

/** Calls the daemon. */
export type ApiClient = Client<SwitchedConnection> & {
  /** Only for another machine. `announce` names it and an application, which the first change does by itself. */
  readonly machine?: { readonly title: string; readonly announce: (project: string) => void };
};

/** What a command needs from its process. Tests pass their own. */
export type CliContext = {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly out: Output;
  readonly err: Output;
  /** Connects to the daemon. Starts it if none is running. */
  readonly daemon: () => Promise<ApiClient>;
  /** Like `daemon`, but returns null if none is running. `local`: that of this machine, without an access token. */
  readonly daemonIfRunning: (which?: 'local') => Promise<ApiClient | null>;
  /**
   * Subscribes to SIGINT and SIGTERM, and returns the function that unsubscribes. Without a listener, they
   * end the process with 130.
   */
  readonly onInterrupt: (listener: () => void) => () => void;
  /**
   * Lets the command finish even if the reader of its output exits (`| head`), so that its exit code is true. Without
   * this call, the command then ends with 0. An endless command, such as `watch`, deletes this function.
   */
  outlastReader?: () => void;
  readonly stdin: NodeJS.ReadStream;
  /** Whether a script has started the command. If this is absent, the command counts as typed. */
  readonly isStartedByScript?: () => boolean;
  /** It was called through a link named `docker` or `docker-compose`. */
  readonly isCalledDocker?: boolean;
  /** The word after `flotilla` or `flotilla container`. */
  commandName?: string | undefined;
  /** The names of all top-level commands. */
  commandNames?: readonly string[];
  /** The words after the command's name. */
  words?: readonly string[];
  /** The options before the command's name that choose its machine. */
  typed?: Readonly<Partial<Record<'config' | 'context' | 'host', string>>>;
  /** The link of the checkout has chosen the machine. */
  isLinkFollowed?: boolean;
  /** The application of the command, once it is known. `isGiven`: the command line has named it. */
  application?: { readonly name: string; readonly isGiven: boolean };
  /** Set once the command names its target, and resolves when it has. */
  targetNamed?: Promise<void>;
  /** Set if the command teaches its context the other managers. `learned` resolves when that is done. */
  managers?: { readonly mayFallBack: boolean; learned?: Promise<void> };
  readonly nowMs: () => number;
  /** How to print errors and warnings. Set from `--progress` and `--ansi` before the command runs. */
  readonly messages: { isJson: boolean; isColoured: boolean; projectDir?: string | undefined };
};

export type Output = {
  /** Returns a promise if the reader is slow. Wait for it before writing more. */
  readonly write: (text: string | Uint8Array) => Promise<void> | void;
  readonly isTty: boolean;
  readonly columns: () => number;
  readonly rows: () => number;
};

/** The value of a variable of the shell whose name a user has typed. `constructor` is such a name, too. */
export function exportedValue(env: CliContext['env'], name: string): string | undefined {
  return Object.hasOwn(env, name) ? env[name] : undefined;
}

/** Ends a command with a given exit code. */
export class ExitWith extends Error {
  readonly exitCode: number;
  /** An error to print first. */
  readonly reason: AppError | undefined;

  constructor(exitCode: number, reason?: AppError) {
    super(`exit ${exitCode}`);
    this.exitCode = exitCode;
    this.reason = reason;
  }
}
