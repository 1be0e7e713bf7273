/** Options before the subcommand, as in Docker Compose. */
export type ComposeFlags = Partial<Settings> & {
  readonly file?: readonly string[];
  readonly projectName?: string;
  /** No flag: see linked-name.ts. */
  readonly defaultName?: string;
  /** No flag: `env apply` deploys the revision that runs, and ignores the directory and the shell. */
  readonly isOfRevision?: boolean;
  /** No flag: set if `stack` or `service` runs this command, with the options of `stack deploy`. */
  readonly stack?: { readonly resolveImage?: 'always' | 'changed' | 'never' } | undefined;
  readonly projectDirectory?: string;
  readonly profile?: readonly string[];
  readonly envFile?: readonly string[];
  readonly parallel?: string;
  readonly compatibility?: boolean;
  readonly allResources?: boolean;
  readonly dryRun?: boolean;
};

/** How to print, and what to do with orphans: from flags and COMPOSE_… variables. */
export type Settings = {
  readonly progress: string | undefined;
  readonly ansi: string | undefined;
  readonly buildsMax: number | undefined;
  readonly isStatusOnStdout: boolean;
  readonly areOrphansIgnored: boolean;
  readonly areOrphansRemoved: boolean;
};

/** `dryRun` for a request: omitted unless requested, because an older daemon rejects unknown keys. */
export function dryRunOf({ dryRun }: ComposeFlags): { readonly dryRun?: true } {
  return dryRun === true ? { dryRun } : {};
}
