import type { Client } from '../../../../src/api/client.ts';
import type { Outcome } from '../machines.ts';

/** Two servers that know nothing of each other, and the daemon of the users' own machine. */
export const hosts = ['prod', 'staging', 'laptop'] as const;
export type Host = (typeof hosts)[number];

/** Where a user types. `home` has the user's contexts and links. */
export type Shell = { readonly host: Host; readonly home: string; readonly dir: string };

export type Typed = Outcome & { readonly stdout: string };

/** A running container. `process` changes with each start. `files`: the mount that its PostgreSQL server uses. */
export type Running = {
  readonly id: string;
  readonly application: string;
  readonly service: string;
  readonly process: string;
  readonly files: string | null;
  /** Each is `TARGET`, or `TARGET=VOLUME`. */
  readonly mounts: readonly string[];
};

/** Kills the daemon of a server while a command runs, or cuts its power. The command then ends, too. */
export type Crash = { readonly host: Host; readonly afterMs: number; readonly isPowerCut: boolean };

/** The machines of a team, with real containers or simulated. `ssh://NAME.test` leads to a server. */
export type Servers = {
  /** A directory for users' files, which this process and that machine see at the same path. */
  readonly dirOn: (host: Host) => string;
  readonly backupUrl: string;
  /** Runs `flotilla` without a terminal. After a crash, it waits for the next daemon. */
  readonly type: (
    shell: Shell,
    args: readonly string[],
    input?: string,
    crash?: Crash,
  ) => Promise<Typed>;
  /** Only real containers have files of their own, and only their servers have this function. */
  readonly freeBytes?: (host: Host) => number;
  readonly call: <T>(host: Host, work: (client: Client<unknown>) => Promise<T>) => Promise<T>;
  readonly running: (host: Host) => Promise<Running[]>;
  readonly exec: (host: Host, id: string, argv: readonly string[]) => Promise<Outcome>;
  /** Saves a server's store where it outlives that server. */
  readonly backUpStore: (host: Host) => Promise<void>;
  /** The server is lost, and a new one restores that store. */
  readonly replace: (host: Host) => Promise<void>;
  readonly wait: (ms: number) => Promise<void>;
  readonly close: () => Promise<void>;
};
