import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Releases on one node, by `compose up` and by pushes. The tests with `shop` build on each other.
let world: World;
useWorld((made) => (world = made), 180_000);
let server: GitServer;
let other: GitServer;
let shop: Awaited<ReturnType<GitServer['repository']>>;

beforeAll(async () => {
  await needDebian('git=git', 'git-lfs=git-lfs');
  server = await startGitServer(join(world.dir, 'git'));
  other = await startGitServer(join(world.dir, 'other-git'));
  shop = await server.repository('shop');
}, 120_000);
afterAll(async () => {
  for (const one of [server, other]) one?.close();
  await run('git rm shop');
  await run('compose -p shop down -v -t 0');
}, 60_000);

const run = (line: string) => world.run(line.split(' '));
const ok = async (line: string) => (await world.ok(line.split(' '))).stdout;
const states = async () => (await ok('git runs shop --format {{.State}}')).trim().split('\n');
const untilStates = (...expected: string[]) =>
  eventually(states, (all) => expected.every((one, index) => all[index] === one), 120_000);
const versions = async () =>
  `${await ok('compose -p shop exec -T web cat /version')} ${await ok('compose -p shop exec -T worker cat /version')}`;
const untilWorker = (version: string) =>
  eventually(
    () => run('compose -p shop exec -T worker cat /version'),
    (one) => one.stdout === version,
    120_000,
  );

test('plain up lists what has stayed, --atomic returns it, and neither runs the old migration', async () => {
  const cwd = world.project({
    'compose.yaml': `name: half
x-app: &app {image: busybox, stop_signal: KILL, environment: [V], depends_on: {migrate: {condition: service_completed_successfully}}}
services:
  migrate: {image: busybox, command: 'echo migrated to $V'}
  web:
    <<: *app
    command: [sh, -c, 'echo web $V; test $V = 1 && exec sleep 600']
    healthcheck: {test: 'test $V = 1', start_period: 1m}
  worker: {<<: *app, command: [sh, -c, 'echo worker $V; exec sleep 600']}
`,
  });
  const up = (version: string, flag: string) =>
    world.run(['compose', 'up', flag], { cwd, env: { V: version } });
  expect(await up('1', '--atomic')).toMatchObject({ code: 0 });
  const plain = await up('2', '--wait');
  const [, undo = ''] =
    /new version: migrate, worker \(to undo the deployment: flotilla (.*)\)/.exec(plain.stderr) ?? [];
  expect(undo, plain.stderr).toBe('rollback -p half 1');
  expect((await world.ok(undo.split(' '))).stderr).toContain('migrate is not run again');
  const atomic = await up('3', '--atomic');
  expect([atomic.code, atomic.stderr]).toEqual([
    1,
    expect.stringMatching(/revision \d is running again/),
  ]);
  expect(await ok('compose -p half exec -T worker env')).toMatch(/^V=1$/m);
  const previous = await ok('compose -p half logs --previous');
  expect(previous.match(/migrated to \d/g)).toEqual(['migrated to 1', 'migrated to 2', 'migrated to 3']);
  expect(previous).toMatch(/\| web 2\n[^]*web-1 +\| \[flotilla: another container begins[^]*\| web 3/);
  const lastHour = await ok('compose -p half logs --since 1h --no-log-prefix worker');
  expect(lastHour).toMatch(/^worker 1\nworker 2\n[^]*worker 1\n$/);
  expect(await ok('compose -p half logs --no-log-prefix worker')).toBe('worker 1\n');
  expect(await ok('service logs --previous --raw half_worker')).toContain('worker 1\nworker 2\n');
  expect((await run('status')).stdout).toContain('the last deployment of half has failed');
  expect(await ok('compose -p half history 1')).toMatch(/s half-migrate-1 exited \(0\)/);
  expect(await ok('compose -p half history 2')).toMatch(/failed[^]*error: service web[^]* web 2\n/);
  expect(await ok('compose -p half history 4')).toMatch(/failed[^]*error: service web[^]* web 3\n/);
  await ok('compose -p half down -t 0');
}, 240_000);

test('a version that crashes is rolled back, unless it has changed its volume', async () => {
  const cwd = world.project({
    'compose.yaml': `name: files
services:
  web:
    image: busybox
    stop_signal: KILL
    restart: unless-stopped
    command: [sh, -c, '$SCRIPT']
    environment: [WORD]
    healthcheck: {test: 'test -e /ready', start_period: 5m, start_interval: 200ms}
    volumes: ['uploads:/uploads']
jobs:
  report: {image: busybox, triggers: {manual: true}}
volumes: {uploads: {}}
`,
  });
  const up = (SCRIPT: string) => world.run(['compose', 'up', '--atomic'], { cwd, env: { SCRIPT } });
  await ok('env set files --secret WORD=sesame');
  expect(await up('touch /uploads/a /ready; exec sleep 600')).toMatchObject({ code: 0 });
  await ok('compose -p files logs report');
  expect((await up('cat /uploads/a; exit 1')).stderr).toContain('revision 1 is running again');
  const { stderr } = await up('echo $WORD | tee /uploads/a; exit 1');
  expect(stderr).toMatch(
    /web stays on the new version.*\n.*failure_action: rollback.*never set that for a database/,
  );
  expect(await ok('compose -p files history 3')).toMatch(/the last output of .*\n +\*\*\*\n/);
  await ok('compose -p files down -v -t 0');
}, 240_000);

const composeFile = (more = '') => `services:
  web:
    build: .
    image: shop-web:\${FLOTILLA_COMMIT}
    stop_signal: KILL
    healthcheck: {test: '! grep -q slow /version', start_period: 10m, start_interval: 200ms}
    command: [sh, -c, '! grep -q crash /version && exec sleep 600']
  worker:
    image: shop-web:\${FLOTILLA_COMMIT}
    stop_signal: KILL
    command: [sleep, '600']
${more}`;

test('one run reports all refusals before it builds, and its hint works', async () => {
  await shop.push({
    Dockerfile: 'FROM busybox\nCOPY . /src\nCOPY version /\n',
    version: '1',
    'compose.yaml': composeFile(`  a: {build: ., image: acme/backend}
  b: {image: busybox, volumes: ['/srv/data:/data', './version:/version']}
  c: {image: busybox, isolation: hyperv}`),
  });
  await ok(`git add shop ${shop.url} --poll 0`);
  const { code, stdout } = await run('git logs -f shop');
  expect(code).toBe(1);
  for (const part of ['acme/backend', "the host's path /srv/data", 'isolation'])
    expect(stdout).toContain(part);
  expect(stdout).not.toContain('COPY');
  expect(await ok('compose -p shop history')).toMatch(
    /^- .*failed before it changed anything: .*\n +commit by .*\n +from run 1 /m,
  );
  await ok(/flotilla (permit add shop .*) &&/.exec(stdout)?.[1] ?? '');
}, 240_000);

test('a checkout has its files in LFS and its submodules, and leaves the override file out', async () => {
  const [near, far] = [await server.repository('near'), await other.repository('far')];
  for (const [place, library] of Object.entries({ near, far })) {
    const commit = await library.push({ file: `${place} ` });
    await library.push({ file: 'newer' });
    await shop.git('update-index', '--add', '--cacheinfo', `160000,${commit},${place}`);
  }
  await shop.git('lfs', 'install', '--local');
  await shop.push({
    '.gitattributes': '*.png filter=lfs -text\n',
    '.lfsconfig': '[lfs]\nfetchexclude = *\n',
    '.gitmodules': `[submodule "a"]\npath = near\nurl = git@127.0.0.1:near\n[submodule "b"]\npath = far\nurl = ${far.url}\n`,
    'logo.png': 'a picture',
    'compose.yaml': composeFile(),
    'compose.override.yaml': 'services: {web: {ports: ["6379:6379"]}}',
  });
  expect((await run('git sync shop')).stdout).toContain('flotilla permit add shop download=127.0.0.1');
  await ok('permit add shop download=127.0.0.1');
  server.state.failingRequests = 1;
  const log = await ok('git sync shop');
  for (const part of [
    'Trying again',
    'Files: compose.yaml\n',
    'Published ports: none',
    'override.yaml is left out',
  ])
    expect(log).toContain(part);
  expect(await ok('compose -p shop exec -T web cat /src/near/file /src/far/file /src/logo.png')).toBe(
    'near far a picture',
  );
  expect(await ok('compose -p shop history 1')).toContain('Files: compose.yaml\n');
  expect((await run('compose -p shop --dry-run stop')).stderr).toContain('flotilla git pause shop');
  await shop.git('tag', '-am', 'first', 'v1');
}, 240_000);

test('a crashing push returns as a whole, and a fix takes over from a rollout that waits', async () => {
  await ok('git update shop --poll 1s');
  await shop.push({ version: 'crash' });
  await untilStates('failed', 'deployed');
  expect(await versions()).toBe('1 1');
  await shop.push({ version: 'slow' });
  await untilWorker('slow');
  await shop.push({ version: '2' });
  await untilStates('deployed', 'superseded');
  expect(await versions()).toBe('2 2');
}, 240_000);

test('a release outlasts the daemon, and can be cancelled', async () => {
  await shop.push({ version: 'slow again' });
  await untilWorker('slow again');
  await world.killDaemon();
  await untilStates('running');
  expect(await ok('git cancel shop')).toMatch(/^Run \d+: cancelled: .*revision \d is running again/);
  expect(await versions()).toBe('2 2');
  expect((await run('git cancel shop')).stderr).toContain('no run in progress');
}, 240_000);

test('a tag and a rollback stay, and a pause holds pushes back until it ends', async () => {
  await ok('git sync shop --ref v1');
  expect(await versions()).toBe('1 1');
  await ok('compose -p shop rollback');
  for (const flags of ['--poll 2s', '-e A=1'])
    expect(await ok(`git update shop ${flags}`)).toContain('No run was started');
  await ok('git pause shop');
  await shop.push({ version: '3' });
  expect(await ok('git ls')).toMatch(/paused +\w+ +rolled-back/);
  expect((await run('status')).stdout).toContain('the repository of shop is paused');
  expect(await versions()).toBe('2 2');
  // The command of `source` takes back a name that another image has by now.
  const [name] = (await ok('compose -p shop config --images')).split('\n');
  const image = await ok(`images -q ${name}`);
  await ok(`tag busybox ${name}`);
  const written = await ok(`compose -p shop source -o ${join(world.dir, 'source')}`);
  await ok(/flotilla (tag \S+ \S+) && /.exec(written)?.[1] ?? '');
  expect(await ok(`images -q ${name}`)).toBe(image);
  await ok('git resume shop');
  await ok('git logs -f shop');
  expect(await versions()).toBe('3 3');
}, 240_000);

test('a build has its limits, and images go with their revisions', async () => {
  await ok('git pause shop');
  await ok('git update shop --build-memory 32m');
  await shop.push({ Dockerfile: 'FROM busybox\nRUN head -c 300000000 /dev/zero | tail\n' });
  await ok('compose -p shop down -t 0');
  expect(await ok('images -q shop-web')).not.toBe('');
  expect(await run('git sync shop')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/exit code: 137.*run out of memory/s),
  });
  expect(await ok('images -q shop-web')).toBe('');
}, 240_000);

test('a run shows the output of a failed dependency of its test', async () => {
  await ok('git update shop --test test');
  await shop.push({
    'compose.yaml': `services:
  migrate: {image: busybox, command: [sh, -c, 'echo no database; exit 1']}
  test: {image: busybox, depends_on: {migrate: {condition: service_completed_successfully}}}`,
  });
  const { stdout } = await run('git sync shop');
  expect(stdout).toContain('shop_git-test-migrate-1 | no database');
  expect(stdout).not.toContain('flotilla logs');
}, 240_000);
