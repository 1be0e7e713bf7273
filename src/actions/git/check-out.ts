import { commitLine } from '../../model/git.ts';
import { parseGitUrl, submoduleSource, submoduleUrl } from '../../model/git-urls.ts';
import { fileFacts, pathExists, removeTree } from '../../os/files.ts';
import { FetchError, type GitAccess, gitFailed, runGit } from './git-program.ts';
import { emptyCheckout } from './kept-checkout.ts';

const submodulesMax = 50;
const namedFilesMax = 5;
const lastRef = 'refs/last';
const attributeFiles = ':(glob)**/.gitattributes';

export type CheckOutOptions = {
  /** Gets the files, without `.git`. */
  readonly dir: string;
  /** Gets the repositories. Both directories may be those of an earlier commit without submodules. */
  readonly scratchDir: string;
  /** A branch, a tag or a commit. */
  readonly wanted: string;
  /** Throws unless a submodule may be fetched from this other server. */
  readonly checkHost: (host: string, place: string) => void;
};

/** The repository or one of its submodules. `place`: its path in the checkout, '' for the repository. */
type Part = { readonly url: string; readonly wanted: string; readonly place: string };
/** `gitDir` is the option `--git-dir`. */
type Fetched = Part & { readonly gitDir: string; readonly commit: string };

/**
 * Puts the files of one commit into a directory, with its submodules and its files in LFS. It doesn't use
 * `git submodule`, which takes paths and settings from the repository. Errors: DAEMON_GIT_FAILED; those of `checkHost`.
 */
export class CheckOut {
  readonly #access: GitAccess;
  readonly #options: CheckOutOptions;
  #repositories = 0;

  constructor(access: GitAccess, options: CheckOutOptions) {
    this.#access = access;
    this.#options = options;
  }

  async perform(): Promise<
    Readonly<Record<'commit' | 'subject' | 'author', string> & { hasSubmodules: boolean }>
  > {
    const { url = '' } = this.#access.settings;
    const { gitDir, commit } = await this.#checkOut({ url, wanted: this.#options.wanted, place: '' });
    const shown = await this.#git({ url, place: '' }, [gitDir, 'log', '-1', '--format=%an%n%s', commit]);
    const [author = '', subject = ''] = shown.split('\n').map(commitLine);
    // The next fetch tells the server what it need not send.
    await this.#git({ url, place: '' }, [gitDir, 'update-ref', lastRef, commit]);
    return { commit, subject, author, hasSubmodules: this.#repositories > 1 };
  }

  async #checkOut(part: Part): Promise<Fetched> {
    const fetched = await this.#fetch(part);
    const filter = await this.#fetchLargeFiles(fetched);
    const dir = `${this.#options.dir}/${part.place}`;
    await this.#emptyUnlessUpdatable(fetched);
    const tree = [
      '-C',
      dir,
      fetched.gitDir,
      '--work-tree=.',
      'read-tree',
      '--reset',
      '-u',
      fetched.commit,
    ];
    await this.#git(part, [...filter, ...tree]);
    if ((await fileFacts(`${dir}/.gitmodules`))?.kind !== 'file') return fetched;
    for (const one of await this.#submodulesOf(fetched)) await this.#checkOut(one);
    return fetched;
  }

  /** Git would leave unchanged files as they are, although new attributes may give them other line ends. */
  async #emptyUnlessUpdatable({ gitDir, commit }: Fetched): Promise<void> {
    const index = `${this.#options.scratchDir}/${this.#repositories}/index`;
    if (!(await pathExists(index))) return;
    const compare = [gitDir, 'diff-tree', '--quiet', '-r', lastRef, commit, '--', attributeFiles];
    if ((await runGit(this.#access, compare)).code === 0) return;
    await Promise.all([removeTree(index), emptyCheckout(this.#options.dir)]);
  }

  async #fetch(part: Part): Promise<Fetched> {
    const { url, wanted } = part;
    this.#repositories += 1;
    if (this.#repositories > submodulesMax + 1)
      throw gitFailed(`the repository has more than ${submodulesMax} submodules`);
    const path = `${this.#options.scratchDir}/${this.#repositories}`;
    const gitDir = `--git-dir=${path}`;
    // No branch of the server becomes HEAD, where git-lfs would look for settings.
    await this.#git(part, ['init', '--quiet', '--bare', '--template=', '--initial-branch=none', path]);
    const fetch = [gitDir, 'fetch', '--quiet', '--no-tags', '--no-recurse-submodules'];
    let name = 'FETCH_HEAD';
    try {
      await this.#git(part, [...fetch, '--depth=1', '--', url, wanted]);
    } catch (error) {
      if (!(error instanceof FetchError) || error.isTemporary || !/^[\da-f]{4,40}$/.test(wanted))
        throw error;
      // No server resolves a short hash, and some only send the commits that a branch or a tag points at.
      await this.#git(part, [
        ...fetch,
        '--',
        url,
        '+refs/heads/*:refs/all/heads/*',
        '+refs/tags/*:refs/all/tags/*',
      ]);
      name = wanted;
    }
    const found = await runGit(this.#access, [
      gitDir,
      'rev-parse',
      '--verify',
      '--quiet',
      `${name}^{commit}`,
    ]);
    if (found.code !== 0) throw gitFailed(`${subjectOf(part)} has no commit ${wanted}`);
    return { ...part, gitDir, commit: found.stdout.trim() };
  }

  /** Returns the settings with which git puts them in place of their pointers. */
  async #fetchLargeFiles(part: Fetched): Promise<string[]> {
    const { gitDir, commit, url } = part;
    const having = async (pattern: string, ...paths: readonly string[]): Promise<string[]> => {
      const words = [gitDir, 'grep', '-lIz', '-e', pattern, commit, '--', ...paths];
      const names = (await runGit(this.#access, words)).stdout.split('\0').slice(0, -1);
      return names.map((one) => one.slice(commit.length + 1));
    };
    if ((await having('filter=lfs', attributeFiles)).length === 0) return [];
    const pointers = await having('^version https://git-lfs.github.com/spec/v1$');
    if (pointers.length === 0) return [];
    if ((await runGit(this.#access, ['lfs', 'version'])).code !== 0)
      throw gitFailed(
        `git-lfs is not installed on this manager, and ${subjectOf(part)} has files in LFS: ` +
          `${pointers.slice(0, namedFilesMax).join(', ')}${pointers.length > namedFilesMax ? ', …' : ''}`,
        'apt-get install git-lfs',
      );
    await this.#git(part, ['-c', `remote.origin.url=${url}`, gitDir, 'lfs', 'fetch', 'origin', commit]);
    // The checkout only takes what has been fetched, whatever server or exceptions `.lfsconfig` names.
    const local = [
      'lfs.url=file:///nonexistent',
      'lfs.fetchinclude=',
      'lfs.fetchexclude=',
      'lfs.skipdownloaderrors=false',
    ];
    const filter = ['filter.lfs.process=git-lfs filter-process', 'filter.lfs.required=true'];
    return [...local, ...filter].flatMap((one) => ['-c', one]);
  }

  async #submodulesOf(parent: Fetched): Promise<Part[]> {
    const { gitDir, commit } = parent;
    const list = [gitDir, 'config', '--no-includes', `--blob=${commit}:.gitmodules`, '--list', '-z'];
    const values = new Map(
      (await this.#git(parent, list))
        .split('\0')
        .map((one) => [one.split('\n', 1)[0] ?? '', one.slice(one.indexOf('\n') + 1)]),
    );
    const found: Part[] = [];
    for (const [key, path] of values) {
      const setting = (name: string): string => values.get(key.replace(/path$/, name)) ?? '';
      if (!/^submodule\..+\.path$/.test(key) || setting('update') === 'none') continue;
      const entry = await this.#git(parent, [
        gitDir,
        '--literal-pathspecs',
        'ls-tree',
        '-z',
        commit,
        '--',
        path,
      ]);
      const [, wanted, name] = /^160000 commit (\w+)\t([^\0]*)\0$/.exec(entry) ?? [];
      if (wanted === undefined || name !== path) continue;
      const place = parent.place === '' ? path : `${parent.place}/${path}`;
      await this.#checkPlace(place);
      found.push({ url: this.#urlOf(submoduleUrl(parent.url, setting('url')), place), wanted, place });
    }
    return found;
  }

  #urlOf(given: string, place: string): string {
    const remote = parseGitUrl(given);
    if (!remote.ok) throw gitFailed(`the URL of the submodule ${place} is invalid: ${remote.message}`);
    const { url, isElsewhere } = submoduleSource(this.#access.settings.url ?? '', given);
    if (isElsewhere) this.#options.checkHost(remote.value.host, place);
    return url;
  }

  async #checkPlace(place: string): Promise<void> {
    const parts = place.split('/');
    for (const index of parts.keys())
      if (
        (await fileFacts(`${this.#options.dir}/${parts.slice(0, index + 1).join('/')}`))?.kind !== 'dir'
      )
        throw gitFailed(`the submodule ${place} is not in a directory of the repository`);
  }

  async #git(part: Omit<Part, 'wanted'>, words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await runGit(this.#access, words);
    if (code !== 0) throw new FetchError(subjectOf(part), stderr);
    return stdout;
  }
}

function subjectOf({ url, place }: Omit<Part, 'wanted'>): string {
  return place === '' ? url : `the submodule ${place} (${url})`;
}
