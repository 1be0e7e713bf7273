import { messageOf } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { isPermitted } from '../../model/confine/permits.ts';
import { ensureDir, removeTree } from '../../os/files.ts';
import { permitsOf } from '../confine/holdings.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { Context, ManagerParts } from '../context.ts';
import { lookAtTags } from './look-at-tags.ts';
import { FetchError, gitFailed } from './git-program.ts';
import { emptyCheckout } from './kept-checkout.ts';
import type { StoredSource } from './records.ts';
import { Remote } from './remote.ts';

const fetchMsMax = 10 * 60_000;
const retryDelaysMs = [1000, 3000, 10_000];

type Parts = Context & { readonly manager: ManagerParts };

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
export async function fetchCommit(parts: Parts, fetching: Fetching): Promise<FetchedCommit> {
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

async function fetchOnce(parts: Parts, fetching: Fetching): Promise<FetchedCommit> {
  const { project, source, dir, scratchDir } = fetching;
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
  const { result, knownHosts } = await Remote.use(parts, { source, signal }, async (remote) => {
    const { wanted, ...chosen } = await chooseRef(parts, remote, fetching);
    return { ...chosen, ...(await remote.checkOut(wanted, { dir, scratchDir, checkHost })) };
  });
  return { ...result, knownHosts };
}

/** Decides what a run fetches. `wanted` is undefined for the branch. */
async function chooseRef(
  parts: Parts,
  remote: Remote,
  fetching: Fetching,
): Promise<Pick<FetchedCommit, 'tip' | 'tag'> & { readonly wanted: string | undefined }> {
  const { ref, source, say } = fetching;
  const { tags } = source.settings;
  if (!tags)
    return { wanted: ref, tip: ref === undefined ? undefined : await remote.tip(), tag: undefined };
  const { tag, commit, notes } = await lookAtTags(parts, remote, fetching);
  if (ref !== undefined) return { wanted: ref, tip: commit, tag: undefined };
  for (const note of notes) say(note);
  if (tag !== undefined) return { wanted: `refs/tags/${tag}`, tip: undefined, tag };
  throw gitFailed(
    `the repository has no release with a tag like ${tags}`,
    'push such a tag, and it is deployed',
  );
}

/** Whether the commit of a failed fetch has not been tried, because the repository could not be read at all. */
export function isUnreachable(error: unknown, { settings }: StoredSource): boolean {
  if (!(error instanceof FetchError)) return false;
  return error.isTemporary || (error.isDenied && error.subject === settings.url);
}
