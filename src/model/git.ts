import { type Parsed, parsed, refused } from '../base/parsed.ts';

/** A run is finished unless it is `waiting` or `running`. */
export type GitRun = {
  /** Starts at 1. */
  readonly number: number;
  readonly trigger: 'add' | 'update' | 'push' | 'poll' | 'sync';
  /** superseded: a newer commit has taken its place. unchanged: its commit had been deployed before. */
  readonly state: 'waiting' | 'running' | 'deployed' | 'failed' | 'superseded' | 'unchanged';
  /** What the branch had when it was fetched; until then, what it is expected to have. */
  readonly commit?: string | undefined;
  readonly subject?: string | undefined;
  readonly createdMs: number;
  readonly endedMs?: number | undefined;
  /** Why it has failed. */
  readonly message?: string | undefined;
};

export const gitRunsMax = 10;

export function isFinished({ state }: GitRun): boolean {
  return state !== 'waiting' && state !== 'running';
}

/** Somebody has asked for it, so it runs even if the commit is the same. */
export function isForced({ trigger }: Pick<GitRun, 'trigger'>): boolean {
  return trigger !== 'push' && trigger !== 'poll';
}

/** In and out: runs, the newest first. At most one waits, because it fetches whatever is newest when it starts. */
export function withRequest(
  runs: readonly GitRun[],
  request: Pick<GitRun, 'trigger' | 'commit' | 'createdMs'>,
): GitRun[] {
  const [last, ...earlier] = runs;
  if (last?.state !== 'waiting')
    return [{ ...request, number: (last?.number ?? 0) + 1, state: 'waiting' as const }, ...runs].slice(
      0,
      gitRunsMax,
    );
  const trigger = isForced(last) ? last.trigger : request.trigger;
  return [{ ...last, trigger, commit: request.commit ?? last.commit }, ...earlier];
}

/** The commit of the last run that came to an end by itself. */
export function triedCommit(runs: readonly GitRun[]): string | undefined {
  return lastTried(runs)?.commit;
}

/** How a run ends that finds the commit of the last one: a failure stays a failure. null: the commit is new. */
export function repeatedEnd(
  runs: readonly GitRun[],
  commit: string,
): Pick<GitRun, 'state' | 'message'> | null {
  const last = lastTried(runs);
  if (last?.commit !== commit) return null;
  return last.state === 'failed' ? { state: 'failed', message: last.message } : { state: 'unchanged' };
}

function lastTried(runs: readonly GitRun[]): GitRun | undefined {
  return runs.find(({ state }) => state === 'deployed' || state === 'failed' || state === 'unchanged');
}

export type GitRemote = {
  readonly kind: 'http' | 'ssh' | 'git';
  readonly host: string;
  readonly server: string;
};

/** Only URLs of servers: paths and `file://` are the host's, and other transports run programs. */
export function parseGitUrl(text: string): Parsed<GitRemote> {
  const short = /^(\w[\w.-]*@[a-z\d][a-z\d.-]*):(?![:-])(.+)$/i.exec(text);
  const url = URL.parse(short === null ? text : `ssh://${short[1]}/${short[2]}`);
  const kind = ({ 'http:': 'http', 'https:': 'http', 'ssh:': 'ssh', 'git:': 'git' } as const)[
    url?.protocol ?? ''
  ];
  // NOTE: git and this parser must agree on the host.
  const isPlain = short !== null || /^[a-z]+:\/\/(?:[^/@\\?#]*@)?[\w[][\w.:[\]-]*\//.test(text);
  if (url === null || kind === undefined || !isPlain || !/^[!-~]{1,2000}$/.test(text))
    return refused(
      'it is not the URL of a repository on a server, such as https://example.com/team/shop.git',
    );
  if (url.password !== '' || (kind !== 'ssh' && url.username !== ''))
    return refused('it contains a login: give that with --token-file');
  return parsed({ kind, host: url.hostname.toLowerCase(), server: `${url.protocol}//${url.host}` });
}

/** The URL of a submodule; one that begins with a dot is relative to that of its repository. */
export function submoduleUrl(parent: string, given: string): string {
  if (!/^\.\.?\//.test(given)) return given;
  const [, server = '', path = ''] = /^([a-z]+:\/\/[^/]+\/|[^:]+:\/?)(.*)$/.exec(parent) ?? [];
  const parts = path.split('/').filter((one) => one !== '');
  for (const part of given.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '.' && part !== '') parts.push(part);
  }
  return `${server}${parts.join('/')}`;
}

/** What the process of a run is to do with the files in `dir`. */
export type CommitJob = {
  readonly projectName: string;
  readonly dir: string;
  readonly commit: string;
  /** Relative to `dir`; none: the usual names. */
  readonly files: readonly string[];
  readonly profiles: readonly string[];
  readonly testService: string | null;
  readonly pushesImages: boolean;
  readonly variables: Readonly<Record<string, string>>;
};

export type CommitEvent =
  | { readonly kind: 'line'; readonly text: string }
  | { readonly kind: 'deployed' };
