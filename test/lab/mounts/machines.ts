import type { Client } from '../../../src/api/client.ts';
import type { Mount } from './layout.ts';
import type { Write } from './probe.ts';

export type Outcome = { readonly isOk: boolean; readonly output: string };

/** What a container has found in its mounts before it wrote to them. `process` changes with each start. */
export type Visit = {
  readonly process: string;
  /** The values of CODE and PASSWORD. */
  readonly variables: readonly string[];
  readonly seen: readonly string[];
  readonly couldWrite: readonly boolean[];
};

/** Who runs a command, and in which directory. Without one, it is an admin on the server. */
export type Caller = { readonly dir?: string; readonly isRemote?: boolean; readonly token?: string };

/** A server and two more machines, with real containers or simulated. */
export type Machines = {
  /** Where this host has a path of the story. The checkouts are their users', and all else is the server's. */
  readonly onDisk: (path: string) => string;
  /** Runs `flotilla`, with the variables of a repository for backups that outlives the servers. */
  readonly run: (args: readonly string[], caller?: Caller) => Promise<Outcome>;
  /** Calls the server's API. */
  readonly call: <T>(work: (client: Client<unknown>) => Promise<T>) => Promise<T>;
  /** Where the server finds the user's repository. */
  readonly repositoryUrl: string;
  /** Waits for the service's container. null: it doesn't start. */
  readonly visit: (
    service: string,
    mounts: readonly Mount[],
    writes: readonly Write[],
  ) => Promise<Visit | null>;
  /** Writes in a container of `compose run`. */
  readonly runOnce: (service: string, write: Write, caller: Caller) => Promise<Outcome>;
  /** It is a release without `flotilla rollback`. */
  readonly lacksRollback: boolean;
  readonly wait: (ms: number) => Promise<void>;
  /** The time of the servers. */
  readonly nowMs: () => number;
  readonly grow: () => Promise<void>;
  readonly reboot: () => Promise<void>;
  /** Replaces a release with this version. Absent: the story begins on this version. */
  readonly upgrade?: (() => Promise<void>) | undefined;
  /** All servers are lost. One is installed anew, so the daemon's directory has the same path, as on real servers. */
  readonly replaceServers: () => Promise<void>;
  readonly close: () => Promise<void>;
};
