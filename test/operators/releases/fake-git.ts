import { basename, dirname } from 'node:path';
import { FetchError } from '../../../src/actions/git/git-program.ts';
import { files } from '../memory-files.ts';

// What runs get instead of src/actions/git/remote.ts, and the loader instead of src/os/compose-host.ts.

export type Commit = { readonly id: string; readonly files: Readonly<Record<string, string>> };

/** The one repository. `failuresLeft`: how many downloads fail before the server answers again. */
export const repository = { branches: new Map<string, Commit>(), failuresLeft: 0 };

export const Remote = {
  async use({ clock }, { source: { settings }, signal }, work) {
    const newest = (): Commit => {
      const commit = repository.branches.get(settings.branch || 'main');
      if (commit === undefined) throw new FetchError(settings.url, "couldn't find remote ref");
      return commit;
    };
    await clock.sleep(20, signal);
    const result = await work({
      tip: async () => newest().id,
      branches: async () => ({
        commits: new Map(Array.from(repository.branches, ([name, { id }]) => [name, id])),
        defaultBranch: 'main',
      }),
      checkOut: async (_wanted, { dir }) => {
        const commit = newest();
        await clock.sleep(100, signal);
        if (repository.failuresLeft-- > 0) throw new FetchError(settings.url, 'returned error: 503');
        for (const [name, text] of Object.entries(commit.files)) files.set(`${dir}/${name}`, text);
        return { commit: commit.id, subject: 'A change' };
      },
    });
    return { result, knownHosts: '' };
  },
};

/** Each run has files of its own. */
export class KeptCheckout {
  async take() {}
  async keep() {}
}

export async function emptyCheckout() {}

export function generateKey(): never {
  throw new Error('no repository has an ssh URL');
}

export function namesIn(dir: string): ReadonlySet<string> {
  return new Set(
    [...files.keys()].filter((path) => dirname(path) === dir).map((path) => basename(path)),
  );
}

export function entriesIn(dir: string) {
  return [...namesIn(dir)].map((name) => ({ name, isFile: () => true }));
}

export function followFirstLink(path: string): string {
  return path;
}

export function readStandardInput(): never {
  throw new Error('no command reads its input');
}
