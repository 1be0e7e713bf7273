import { randomHexId } from '../../base/ids.ts';
import { gitEnvironment } from '../../engine/build/fetch-git.ts';
import type { TagCommits } from './followed-tag.ts';
import { ensureDir, readTextIfThere, removeTree, writeFileWhole } from '../../os/files.ts';
import { proxyVariables } from '../../os/outbound/proxy-rules.ts';
import { run } from '../../os/spawn.ts';
import type { NodeParts } from '../context.ts';
import { CheckOut, type CheckOutOptions } from './check-out.ts';
import { FetchError, type GitAccess, gitFailed, runGit } from './git-program.ts';
import type { StoredSource } from './records.ts';

type Parts = Pick<NodeParts, 'daemon' | 'random' | 'proxies'>;

/** `commits`: by the name of the branch. */
export type Branches = {
  readonly commits: ReadonlyMap<string, string>;
  readonly defaultBranch: string | undefined;
};

/** The repository of a source, through the system's git. Errors: DAEMON_GIT_FAILED. */
export class Remote {
  readonly #access: GitAccess;
  readonly #branch: string;
  readonly #tags: string;

  private constructor(access: GitAccess, { branch = '', tags = '' }: StoredSource['settings']) {
    this.#access = access;
    this.#branch = branch;
    this.#tags = tags;
  }

  /** `knownHosts`: with the key of the server, if this was the first connection. */
  static use<T>(
    parts: Parts,
    { source, signal }: { readonly source: StoredSource; readonly signal: AbortSignal },
    work: (remote: Remote) => Promise<T>,
  ): Promise<{ readonly result: T; readonly knownHosts: string }> {
    return withKeyDir(parts, async (keyDir) => {
      const { settings } = source;
      const { sshKey = '' } = settings;
      if (sshKey !== '') {
        await writeFileWhole(`${keyDir}/key`, `${sshKey.replaceAll('\r', '').trim()}\n`, 0o600);
        await writeFileWhole(`${keyDir}/known_hosts`, source.knownHosts ?? '');
      }
      const environment = { ...gitEnvironment, ...proxyVariables(parts.proxies) };
      const result = await work(new Remote({ settings, keyDir, environment, signal }, settings));
      return { result, knownHosts: (await readTextIfThere(`${keyDir}/known_hosts`)) ?? '' };
    });
  }

  /** The newest commit of the branch. */
  async tip(): Promise<string> {
    const { url = '' } = this.#access.settings;
    const ref = this.#branchRef();
    const { code, stdout, stderr } = await runGit(this.#access, ['ls-remote', '--', url, ref]);
    if (code !== 0) throw new FetchError(url, stderr);
    const values = stdout
      .split('\n')
      .filter((one) => one.endsWith(`\t${ref}`))
      .map((one) => one.split('\t')[0] ?? '');
    const commit = values.find((one) => /^[\da-f]{40}$/.test(one));
    if (commit !== undefined) return commit;
    throw gitFailed(
      `the repository has no ${this.#branch === '' ? 'default branch' : `branch ${this.#branch}`}`,
      'name one with --branch',
    );
  }

  async branches(): Promise<Branches> {
    const { url = '' } = this.#access.settings;
    const words = ['ls-remote', '--symref', '--', url, 'HEAD', 'refs/heads/*'];
    const { code, stdout, stderr, isCut } = await runGit(this.#access, words);
    if (code !== 0) throw new FetchError(url, stderr);
    // The branches that are missing would count as deleted.
    if (isCut) throw gitFailed('the list of branches is larger than 1 MiB', 'delete old branches');
    const heads = [...stdout.matchAll(/^([\da-f]{40})\trefs\/heads\/(.+)$/gm)];
    return {
      commits: new Map(heads.map(([, commit = '', branch = '']) => [branch, commit])),
      defaultBranch: /^ref: refs\/heads\/(.+)\tHEAD$/m.exec(stdout)?.[1],
    };
  }

  /** The files of `ref`, or else the newest ones of the branch. */
  checkOut(
    ref: string | undefined,
    options: Omit<CheckOutOptions, 'wanted'>,
  ): ReturnType<CheckOut['perform']> {
    return new CheckOut(this.#access, { ...options, wanted: ref ?? this.#branchRef() }).perform();
  }

  /** The tags that match the repository's pattern. */
  async tags(): Promise<TagCommits> {
    const { url = '' } = this.#access.settings;
    const ref = `refs/tags/${this.#tags}`;
    const words = ['ls-remote', '--tags', '--', url, ref, `${ref}^{}`];
    const { code, stdout, stderr, isCut } = await runGit(this.#access, words);
    if (code !== 0) throw new FetchError(url, stderr);
    if (isCut)
      throw gitFailed('the list of tags is larger than 1 MiB', 'give --tags a narrower pattern');
    // The commit of an annotated tag is in a second line, which ends with ^{}.
    const lines = [...stdout.matchAll(/^([\da-f]{40})\trefs\/tags\/(.+?)(?:\^\{\})?$/gm)];
    return new Map(lines.map(([, commit = '', name = '']) => [name, commit]));
  }

  #branchRef(): string {
    return this.#branch === '' ? 'HEAD' : `refs/heads/${this.#branch}`;
  }
}

/** A deploy key, in the formats of OpenSSH. */
export function generateKey(
  parts: Parts,
  project: string,
): Promise<Record<'privateKey' | 'publicKey', string>> {
  return withKeyDir(parts, async (dir) => {
    const options = ['-q', '-t', 'ed25519', '-N', '', '-C', `flotilla-${project}`, '-f', `${dir}/key`];
    await run(['sh', '-c', 'exec ssh-keygen "$@"', 'ssh-keygen', ...options]);
    const [privateKey, publicKey] = await Promise.all([
      readTextIfThere(`${dir}/key`),
      readTextIfThere(`${dir}/key.pub`),
    ]);
    if (privateKey !== null && publicKey !== null) return { privateKey, publicKey: publicKey.trim() };
    throw gitFailed("ssh-keygen can't create a key on this manager", 'apt-get install openssh-client');
  });
}

async function withKeyDir<T>({ daemon, random }: Parts, work: (dir: string) => Promise<T>): Promise<T> {
  const dir = `${daemon.runDir}/git/${randomHexId(random).slice(0, 12)}`;
  await ensureDir(dir);
  try {
    return await work(dir);
  } finally {
    await removeTree(dir);
  }
}
