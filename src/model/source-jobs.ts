import type { Deployment } from './deployment.ts';
import type { CommitJob } from './git.ts';
import type { SourceFile } from './objects.ts';
import type { OverrideAddition, OverrideEdit } from './revisions/override.ts';
import type { StoredRevision } from './revisions/stored-revision.ts';
import type { Variables } from './revisions/variables.ts';

/** Work on compose files that the daemon gives to a child process. */
export type SourceJob =
  | RunJob
  | EditorJob
  | OverrideJob
  | AdditionsJob
  | MergeJob
  | RollbackJob
  | RestoreJob
  | UpgradeJob;

/** How the process of a job reaches the daemon, and which files it sees. */
export type JobAccess = {
  /** The variables of a client, such as its token. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The root directory of the process. Absent: it sees the files of the node. */
  readonly jail?: string;
};

/** What the daemon sends to the process. */
export type JobOrder =
  | { readonly kind: 'start'; readonly job: SourceJob & JobAccess; readonly daemonPid: number }
  | { readonly kind: 'stop' };

/** What the process sends back. It answers each `stop` with `stopping`. `error` is an AppError as JSON. */
export type JobReport<Event> =
  | { readonly kind: 'event'; readonly event: Event }
  | { readonly kind: 'stopping' }
  | { readonly kind: 'done' }
  | { readonly kind: 'failed'; readonly error: unknown };

type Login = {
  readonly registry: string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly identityToken?: string | undefined;
};

/** Builds, tests and deploys a commit or an upload. */
export type RunJob = CommitJob & { readonly kind: 'run'; readonly logins: readonly Login[] };

/** Checks, plans or deploys compose files whose text is given. */
export type EditorJob = {
  readonly kind: 'editor';
  readonly projectName: string;
  readonly mode: 'check' | 'plan' | 'deploy';
  readonly dir: string;
  /** `replaces`: also writes `text` to the file, which must still have this content. */
  readonly files: readonly (SourceFile & { readonly replaces?: string | undefined })[];
  readonly otherFiles?: readonly SourceFile[] | undefined;
  readonly baseRevision?: number | undefined;
  readonly run?:
    | { readonly variables: Readonly<Record<string, string>>; readonly profiles: readonly string[] }
    | undefined;
  readonly logins?: readonly Login[] | undefined;
  readonly revision: StoredRevision | null;
  readonly variables: Variables;
  readonly override?: string | undefined;
  /** These two are as it was deployed before, for a revision without a source. */
  readonly isStack: boolean;
  readonly profiles: readonly string[];
};

/** Edits the override file, and deploys the running revision with it. */
export type OverrideJob = {
  readonly kind: 'override';
  readonly projectName: string;
  readonly edit: OverrideEdit;
  /** The last override file that had the database which is added again. */
  readonly formerOverride?: string | undefined;
};

/** Adds the volumes and databases that a run has asked for to the override file. */
export type AdditionsJob = {
  readonly kind: 'additions';
  readonly projectName: string;
  readonly additions: readonly OverrideAddition[];
};

/** Merges the override file into a deployment that lacks it. */
export type MergeJob = {
  readonly kind: 'merge';
  readonly projectName: string;
  /** As a command has sent it, without the contents of its mounted files. */
  readonly sent: Deployment;
  readonly variables: Variables;
  readonly override: string;
  readonly isDryRun: boolean;
};

/** Deploys the code of an earlier revision with the present settings. */
export type RollbackJob = {
  readonly kind: 'rollback';
  readonly projectName: string;
  readonly target: StoredRevision;
  readonly running: StoredRevision;
  readonly variables: Variables;
  readonly override: string | undefined;
  readonly isDryRun: boolean;
  readonly timeoutMs: number | null;
};

/** Reads the files of a backup beside the present settings. */
export type RestoreJob = {
  readonly kind: 'restore';
  readonly projectName: string;
  /** The backup's deployment, without its mounted files. */
  readonly saved: Deployment;
  /** The variables that get their present values. */
  readonly passwords: Readonly<Record<string, string>>;
  readonly isDeployed: boolean;
  readonly override: string;
};

/** Returns the override file with another image for PostgreSQL, and with its volume at `target`. */
export type UpgradeJob = {
  readonly kind: 'upgrade';
  readonly projectName: string;
  readonly override: string;
  readonly image: string;
  readonly target: string;
};

export type RestoredSettings = {
  /** The hosts of the present override file. */
  readonly hosts: readonly string[];
  /** The addresses of its routes that follow the port of their service. */
  readonly followingRoutes: readonly string[];
  /** By service: the sources and the targets of the mounts in that file. */
  readonly mountEnds: readonly (readonly [string, readonly string[]])[];
  /** That file, in which the added databases have the version and the volume of the backup. */
  readonly override: string;
  /** The backup's files, loaded with the present passwords. Absent if none has changed. */
  readonly reloaded?: Omit<Deployment, 'options'>;
  /** Those files with the present override file. It stands in for an application that is not deployed. */
  readonly merged: Omit<Deployment, 'options'> | null;
};
