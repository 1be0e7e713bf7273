import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Builds from Git repositories, as contexts and in ADD. Expected: the results of Docker 28.5.2.
let world: World;
useWorld((made) => (world = made));

const sshd = '/usr/sbin/sshd';
let repository = '';
let firstCommit = '';
let sshUrl = '';
const servers: ChildProcess[] = [];

function git(cwd: string, ...words: readonly string[]): string {
  const who = { NAME: 'a', EMAIL: 'a@example.com' };
  const env = Object.fromEntries(
    ['AUTHOR', 'COMMITTER'].flatMap((role) =>
      Object.entries(who).map(([key, value]) => [`GIT_${role}_${key}`, value]),
    ),
  );
  return execFileSync('git', words, {
    cwd,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
    env: { ...process.env, ...env, GIT_CONFIG_GLOBAL: '/dev/null', HOME: world.dir },
  }).trim();
}

async function serve(port: number, command: string, words: readonly string[]): Promise<void> {
  servers.push(spawn(command, words, { stdio: 'ignore' }));
  const answers = (): boolean =>
    spawnSync('bash', ['-c', `exec 3<>/dev/tcp/127.0.0.1/${port}`], { stdio: 'ignore' }).status === 0;
  await eventually(answers, (isThere) => isThere);
}

beforeAll(async () => {
  const port = 20_000;
  const home = join(world.dir, 'git');
  const app = join(home, 'app');
  const part = join(home, 'part');
  for (const dir of [join(app, 'dir'), part]) mkdirSync(dir, { recursive: true });
  writeFileSync(join(part, 'file'), 'part');
  git(part, 'init', '-q', '-b', 'main');
  git(part, 'add', '.');
  git(part, 'commit', '-qm', '1');
  await serve(port, 'git', [
    ...['daemon', '--reuseaddr', '--listen=127.0.0.1', `--port=${port}`, `--base-path=${home}`],
    '--export-all',
  ]);
  writeFileSync(join(app, 'Dockerfile'), 'FROM busybox\nCOPY . /src\nRUN cat /src/v; ls /src/part\n');
  writeFileSync(join(app, 'dir', 'Dockerfile'), 'FROM busybox\nRUN echo in dir\n');
  writeFileSync(join(app, 'v'), 'one\n');
  git(app, 'init', '-q', '-b', 'main');
  git(app, 'submodule', 'add', `git://127.0.0.1:${port}/part`, 'part');
  git(app, 'add', '.');
  git(app, 'commit', '-qm', '1');
  git(app, 'tag', 'v1');
  firstCommit = git(app, 'rev-parse', 'HEAD');
  writeFileSync(join(app, 'v'), 'two\n');
  git(app, 'commit', '-qam', '2');
  repository = `git://127.0.0.1:${port}/app`;
  sshUrl = `ssh://root@127.0.0.1:${port + 1}${app}`;
  if (existsSync(sshd)) await serveSsh(port + 1, home);
}, 60_000);
afterAll(() => servers.forEach((one) => one.kill()));

async function serveSsh(port: number, dir: string): Promise<void> {
  for (const name of ['host', 'user'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(dir, name)]);
  mkdirSync('/run/sshd', { recursive: true });
  const options = [
    ...['ListenAddress=127.0.0.1', `HostKey=${join(dir, 'host')}`, 'StrictModes=no', 'UsePAM=no'],
    ...[`AuthorizedKeysFile=${join(dir, 'user.pub')}`, 'PidFile=none', 'PermitRootLogin=yes'],
  ];
  await serve(port, sshd, [
    ...['-D', '-f', '/dev/null', '-p', String(port)],
    ...options.flatMap((one) => ['-o', one]),
  ]);
}

const outputOf = async (...words: readonly string[]): Promise<string> =>
  (await world.run(['build', '--no-cache', ...words])).stderr;

test('a branch, tag, commit or directory of a repository can be the context', async () => {
  const latest = /\d two\n.*\d file\n/;
  const first = /\d one\n.*\d file\n/;
  for (const [url, expected] of [
    ['', latest],
    ['#main', latest],
    ['#v1', first],
    [`#${firstCommit}`, first],
    ['#v1:dir', /\d in dir/],
    ['?branch=main&subdir=dir', /\d in dir/],
    // The branch has moved on since.
    [`?branch=main&commit=${firstCommit}`, first],
    [`?branch=main&commit=${firstCommit.slice(0, 9)}`, /expected checksum to match/],
    ['?submodules=false', /\d two\n(?!.*\d file\n)/],
    ['#none', /find remote ref none/],
    ['#main:none', /has no directory "none"/],
    ['?depth=1', /unexpected query "depth"/],
  ] as const)
    expect(await outputOf(`${repository}${url}`)).toMatch(expected);
  expect(
    await outputOf('--build-arg', 'BUILDKIT_CONTEXT_KEEP_GIT_DIR=1', '-f', 'dir/Dockerfile', repository),
  ).toMatch(/in dir/);
}, 120_000);

test.runIf(existsSync(sshd))("a private one needs the caller's SSH agent or key", async () => {
  const cwd = world.project({ Dockerfile: `FROM busybox\nADD ${sshUrl}#v1 /a\nRUN cat /a/v\n` });
  const refused = await world.run(['build', '.'], { cwd });
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('--ssh default')]);
  const key = join(world.dir, 'git', 'user');
  const built = await world.ok(['build', '--ssh', `default=${key}`, '.'], { cwd });
  expect(built.stderr).toMatch(/\d one\n/);
  expect(await outputOf('--ssh', `default=${key}`, sshUrl)).toMatch(/\d two\n/);
});
