import { AppError } from '../../base/app-error.ts';
import { randomHexId } from '../../base/ids.ts';
import { gitEnvironment, gitSettings } from '../../engine/build/fetch-git.ts';
import { takeLogin } from '../../engine/build/git-login.ts';
import { parseGitUrl, submoduleUrl } from '../../model/git.ts';
import { ensureDir, fileFacts, readTextIfThere, removeTree, writeFileWhole } from '../../os/files.ts';
import { run } from '../../os/spawn.ts';
import type { NodeParts } from '../context.ts';
import type { StoredSource } from './records.ts';

type Parts = Pick<NodeParts, 'daemon' | 'random'>;

const submodulesMax = 50;

/** The repository of a source, through the system's git. Errors: DAEMON_GIT_FAILED. */
export class Remote {
  readonly #source: StoredSource;
  readonly #url: string;
  /** In memory, for the key. */
  readonly #keyDir: string;
  readonly #signal: AbortSignal;
  #repositories = 0;

  private constructor(source: StoredSource, keyDir: string, signal: AbortSignal) {
    this.#source = source;
    this.#url = source.settings.url ?? '';
    this.#keyDir = keyDir;
    this.#signal = signal;
  }

  /** `knownHosts`: with the key of the server, if this was the first connection. */
  static use<T>(
    parts: Parts,
    { source, signal }: { readonly source: StoredSource; readonly signal: AbortSignal },
    work: (remote: Remote) => Promise<T>,
  ): Promise<{ readonly result: T; readonly knownHosts: string }> {
    return withKeyDir(parts, async (dir) => {
      const { sshKey = '' } = source.settings;
      if (sshKey !== '') {
        await writeFileWhole(`${dir}/key`, `${sshKey.replaceAll('\r', '').trim()}\n`, 0o600);
        await writeFileWhole(`${dir}/known_hosts`, source.knownHosts ?? '');
      }
      const result = await work(new Remote(source, dir, signal));
      return { result, knownHosts: (await readTextIfThere(`${dir}/known_hosts`)) ?? '' };
    });
  }

  async tip(): Promise<string> {
    const { branch = '' } = this.#source.settings;
    const ref = branch === '' ? 'HEAD' : `refs/heads/${branch}`;
    const lines = (await this.#git(['ls-remote', '--', this.#url, ref])).split('\n');
    const values = lines
      .filter((one) => one.endsWith(`\t${ref}`))
      .map((one) => one.split('\t')[0] ?? '');
    const commit = values.find((one) => /^[\da-f]{40}$/.test(one));
    if (commit !== undefined) return commit;
    throw failed(
      `the repository has no ${branch === '' ? 'default branch' : `branch ${branch}`}`,
      'name one with --branch',
    );
  }

  /** Puts the newest files of the branch into `dir`, without `.git`. `scratchDir` gets the repositories. */
  async checkOut(
    dirs: Record<'dir' | 'scratchDir', string>,
  ): Promise<{ readonly commit: string; readonly subject: string }> {
    const { branch = '' } = this.#source.settings;
    const gitDir = await this.#checkOut({
      ...dirs,
      url: this.#url,
      wanted: branch === '' ? 'HEAD' : `refs/heads/${branch}`,
    });
    const [commit = '', subject = ''] = (
      await this.#git([gitDir, 'log', '-1', '--format=%H%n%s', 'FETCH_HEAD'])
    ).split('\n');
    return { commit, subject: subject.slice(0, 100) };
  }

  /** Not `git submodule`, which takes paths and settings from the repository. Returns the option `--git-dir`. */
  async #checkOut({
    url,
    wanted,
    dir,
    scratchDir,
  }: Record<'url' | 'wanted' | 'dir' | 'scratchDir', string>): Promise<string> {
    this.#repositories += 1;
    if (this.#repositories > submodulesMax + 1)
      throw failed(`the repository has more than ${submodulesMax} submodules`);
    const path = `${scratchDir}/${this.#repositories}`;
    const gitDir = `--git-dir=${path}`;
    await this.#git(['init', '--quiet', '--bare', '--template=', path]);
    await this.#git([
      gitDir,
      'fetch',
      '--quiet',
      '--depth=1',
      '--no-tags',
      '--no-recurse-submodules',
      '--',
      url,
      wanted,
    ]);
    await this.#git([gitDir, `--work-tree=${dir}`, 'read-tree', '--reset', '-u', 'FETCH_HEAD']);
    if ((await fileFacts(`${dir}/.gitmodules`))?.kind !== 'file') return gitDir;
    const listed = await this.#git([
      gitDir,
      'config',
      '--no-includes',
      '--blob=FETCH_HEAD:.gitmodules',
      '--list',
      '-z',
    ]);
    const values = new Map(
      listed.split('\0').map((one) => [one.split('\n', 1)[0] ?? '', one.slice(one.indexOf('\n') + 1)]),
    );
    for (const [key, place] of values) {
      if (!/^submodule\..+\.path$/.test(key)) continue;
      const entry = await this.#git([
        gitDir,
        '--literal-pathspecs',
        'ls-tree',
        '-z',
        'FETCH_HEAD',
        '--',
        place,
      ]);
      const [, commit, name] = /^160000 commit (\w+)\t([^\0]*)\0$/.exec(entry) ?? [];
      if (commit === undefined || name !== place) continue;
      const own = submoduleUrl(url, values.get(key.replace(/path$/, 'url')) ?? '');
      await this.#checkSubmodule(dir, place, own);
      await this.#checkOut({ url: own, wanted: commit, dir: `${dir}/${place}`, scratchDir });
    }
    return gitDir;
  }

  async #checkSubmodule(dir: string, place: string, url: string): Promise<void> {
    const [own, other] = [parseGitUrl(this.#url), parseGitUrl(url)];
    if (!own.ok || !other.ok || own.value.server !== other.value.server)
      throw failed(
        `the submodule ${place} is not on the server of the repository`,
        'give it a relative URL in .gitmodules, such as ../library.git',
      );
    const parts = place.split('/');
    for (const index of parts.keys())
      if ((await fileFacts(`${dir}/${parts.slice(0, index + 1).join('/')}`))?.kind !== 'dir')
        throw failed(`the submodule ${place} is not in a directory of the repository`);
  }

  async #git(words: readonly string[]): Promise<string> {
    const { token = '', username = '' } = this.#source.settings;
    const credentials = `${encodeURIComponent(username || 'git')}:${encodeURIComponent(token)}@`;
    const login = takeLogin(
      token === '' ? this.#url : this.#url.replace('://', () => `://${credentials}`),
    );
    const ssh =
      'ssh -F none -o BatchMode=yes -o IdentitiesOnly=yes -o IdentityAgent=none -o LogLevel=ERROR ' +
      '-o ConnectTimeout=30 -o StrictHostKeyChecking=accept-new ' +
      '-i "$KEYS/key" -o "UserKnownHostsFile=$KEYS/known_hosts"';
    const settings = [
      ...gitSettings,
      ...login.settings,
      '-c',
      'transfer.fsckObjects=true',
      '-c',
      'gc.auto=0',
    ];
    // The process that reads the files is not root.
    const done = await run(['sh', '-c', 'umask 022; exec git "$@"', 'git', ...settings, ...words], {
      signal: this.#signal,
      environment: { ...gitEnvironment, ...login.environment, GIT_SSH_COMMAND: ssh, KEYS: this.#keyDir },
    });
    if (done.code === 0) return done.stdout;
    if (done.code === 127) throw failed('git is not installed on this manager', 'apt-get install git');
    const said = done.stderr.replaceAll('\r', '').trim().slice(0, 1000);
    const isDenied = /Authentication failed|could not read Username|Permission denied/.test(said);
    throw failed(
      `${this.#url} can't be fetched: ${said}`,
      isDenied ? 'a private repository needs --token-file, or an ssh URL and its deploy key' : undefined,
    );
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
    throw failed("ssh-keygen can't create a key on this manager", 'apt-get install openssh-client');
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

function failed(message: string, hint?: string): AppError {
  return new AppError({ code: 'DAEMON_GIT_FAILED', message, hint });
}
