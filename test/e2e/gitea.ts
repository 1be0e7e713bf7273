import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { eventually } from './product/world.ts';
import { condaPrefix } from './programs.ts';

/** Gitea refuses to run as root. */
const nobody = 65_534;

export type Gitea = Awaited<ReturnType<typeof startGitea>>;

/** A Gitea on loopback, with the user `team`, whose repositories are private. Needs root and micromamba. */
export async function startGitea() {
  const program = join(await condaPrefix('gitea=1.25.5'), 'bin', 'gitea');
  const [dir, clones] = [mkdtempSync(join(tmpdir(), 'gitea-')), mkdtempSync(join(tmpdir(), 'clones-'))];
  const port = 21_000;
  const sshPort = port + 1;
  const url = `http://127.0.0.1:${port}`;
  const settings = `RUN_USER = nobody
WORK_PATH = ${dir}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = ${url}/
OFFLINE_MODE = true
START_SSH_SERVER = true
BUILTIN_SSH_SERVER_USER = git
SSH_LISTEN_HOST = 127.0.0.1
SSH_PORT = ${sshPort}
SSH_SERVER_HOST_KEYS = ${dir}/host-key
[database]
DB_TYPE = sqlite3
PATH = ${dir}/gitea.db
[security]
INSTALL_LOCK = true
[webhook]
ALLOWED_HOST_LIST = loopback
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[log]
LEVEL = Error
`;
  writeFileSync(join(dir, 'app.ini'), settings);
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(dir, 'host-key')]);
  for (const name of ['', 'app.ini', 'host-key']) chownSync(join(dir, name), nobody, nobody);
  const options = {
    uid: nobody,
    gid: nobody,
    cwd: dir,
    env: { HOME: dir, USER: 'nobody', PATH: '/usr/bin:/bin' },
  };
  const config = ['--config', join(dir, 'app.ini')];
  const gitea = (line: string) => promisify(execFile)(program, [...config, ...line.split(' ')], options);
  await gitea('migrate');
  const created = await gitea(
    'admin user create --username team --email team@example.com --random-password --must-change-password=false --access-token',
  );
  const token = /\b[\da-f]{40}\b/.exec(created.stdout)?.[0] ?? '';
  const server = spawn(program, [...config, 'web'], { ...options, stdio: 'ignore' });
  const ended = once(server, 'exit');
  const close = async (): Promise<void> => {
    server.kill('SIGKILL');
    await ended;
    for (const one of [dir, clones]) rmSync(one, { recursive: true, force: true, maxRetries: 3 });
  };
  const isUp = () =>
    fetch(`${url}/api/healthz`).then(
      ({ ok }) => ok,
      () => false,
    );
  await eventually(isUp, Boolean, 120_000).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  const post = async (path: string, body: object): Promise<void> => {
    const headers = { authorization: `token ${token}`, 'content-type': 'application/json' };
    const response = await fetch(`${url}/api/v1${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  };

  async function repository(name: string) {
    await post('/user/repos', { name, private: true, default_branch: 'main' });
    const cwd = join(clones, name);
    mkdirSync(cwd);
    const env = { PATH: process.env['PATH'], HOME: clones, GIT_CONFIG_NOSYSTEM: '1' };
    const identity = ['-c', 'user.name=Team', '-c', 'user.email=team@example.com'];
    const git = async (...words: string[]) =>
      (await promisify(execFile)('git', [...identity, ...words], { cwd, env })).stdout.trim();
    await git('init', '-q', '-b', 'main');
    const pushRef = (ref: string) =>
      git('push', '-q', `http://team:${token}@127.0.0.1:${port}/team/${name}.git`, ref);
    return {
      dir: cwd,
      git,
      pushRef,
      /** The newest first. */
      statuses: async (commit: string) => {
        const path = `/api/v1/repos/team/${name}/statuses/${commit}`;
        const response = await fetch(`${url}${path}`, { headers: { authorization: `token ${token}` } });
        return (await response.json()).sort((a, b) => b.id - a.id);
      },
      /** Commits these files and all other changes, and returns the commit. */
      push: async (files: Readonly<Record<string, string>> = {}): Promise<string> => {
        for (const [path, text] of Object.entries(files)) {
          mkdirSync(dirname(join(cwd, path)), { recursive: true });
          writeFileSync(join(cwd, path), text);
        }
        await git('add', '-A');
        await git('commit', '-q', '--allow-empty', '-m', `Change ${Object.keys(files).join(', ')}`);
        await pushRef('main');
        return git('rev-parse', 'HEAD');
      },
      addWebhook: (to: string, secret: string) =>
        post(`/repos/team/${name}/hooks`, {
          type: 'gitea',
          active: true,
          events: ['push'],
          config: { url: to, content_type: 'json', secret },
        }),
      addDeployKey: (key: string) =>
        post(`/repos/team/${name}/keys`, { title: 'deploy', key, read_only: true }),
    };
  }

  return { port, sshPort, url, token, repository, close };
}
