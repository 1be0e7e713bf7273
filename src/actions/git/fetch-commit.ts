import { messageOf } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { isPermitted } from '../../model/confine/permits.ts';
import { ensureDir, removeTree } from '../../os/files.ts';
import { permitsOf } from '../confine/holdings.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { Context } from '../context.ts';
import { FetchError } from './git-program.ts';
import { emptyCheckout } from './kept-checkout.ts';
import type { StoredSource } from './records.ts';
import { Remote } from './remote.ts';

const fetchMsMax = 10 * 60_000;
const retryDelaysMs = [1000, 3000, 10_000];

type Fetching = {
  readonly project: string;
  readonly source: StoredSource;
  /** A tag or a commit, in place of the branch. */
  readonly ref: string | undefined;
  readonly dir: string;
  readonly scratchDir: string;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

/** `tip`: what the branch had, if a `ref` was fetched in its place. */
export type FetchedCommit = {
  readonly commit: string;
  readonly subject: string;
  readonly author: string;
  readonly tip: string | undefined;
  readonly tag: string | undefined;
  readonly knownHosts: string;
  readonly hasSubmodules: boolean;
};

/** Checks out the commit of a run, with a few attempts if the server fails. Errors: those of `CheckOut`. */
export async function fetchCommit(parts: Context, fetching: Fetching): Promise<FetchedCommit> {
  const { say, signal, scratchDir } = fetching;
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await fetchOnce(parts, fetching);
    } catch (error) {
      const delayMs = retryDelaysMs[attempt];
      if (!(error instanceof FetchError) || !error.isTemporary || delayMs === undefined) throw error;
      // The next attempt must not find what this one, or the last run, has left.
      await Promise.all([removeTree(scratchDir), emptyCheckout(fetching.dir)]);
      say(`warning: ${messageOf(error)}\nTrying again in ${delayMs / 1000} s`);
      await parts.clock.sleep(delayMs, signal);
    }
  }
}

async function fetchOnce(parts: Context, fetching: Fetching): Promise<FetchedCommit> {
  const { project, source, ref, dir, scratchDir, say } = fetching;
  const url = source.settings.url ?? '';
  using late = timeout(
    parts.clock,
    fetchMsMax,
    () => new FetchError(url, 'timed out after ten minutes'),
  );
  const signal = AbortSignal.any([fetching.signal, late]);
  const checkHost = (host: string, place: string): void => {
    const permit = { kind: 'download', value: host } as const;
    if (!isPermitted(permitsOf(parts, project), permit))
      throw notPermitted(project, permit, `the submodule ${place}`);
  };
  await ensureDir(scratchDir);
  const { result, knownHosts } = await Remote.use(parts, { source, signal }, async (remote) => ({
    tip: ref === undefined ? undefined : await remote.tip(),
    ...(await remote.checkOut({ dir, scratchDir, ref, say, checkHost })),
  }));
  return { ...result, knownHosts };
}

/** Whether the commit of a failed fetch has not been tried, because the repository could not be read at all. */
export function isUnreachable(error: unknown, { settings }: StoredSource): boolean {
  if (!(error instanceof FetchError)) return false;
  return error.isTemporary || (error.isDenied && error.subject === settings.url);
}
