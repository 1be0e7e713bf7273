import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// `flotilla deploy` beside a repository. The tests build on each other.
let world: World, server: GitServer, repository, first, pipeline: string, token: string;
useWorld((made) => void (world = made), 180_000);

const Dockerfile = 'FROM busybox\nCOPY version /www/\nCMD ["httpd", "-f", "-h", "/www"]\n';
const files = {
  Dockerfile,
  version: 'one',
  'db.conf': 'small',
  '.gitignore': '.env\n',
  'compose.override.yaml': 'services: {web: {environment: {DEBUG: "1"}}}',
  'compose.yaml': `services:
  web: {build: ., stop_signal: KILL, cap_add: [SYS_PTRACE], ports: ['18455:80'], environment: {KEY: '\${KEY:?}'}}
  db:
    image: busybox
    command: sleep 1d
    stop_signal: KILL
    environment: {PASSWORD: '\${PASSWORD:?}'}
    x-generate: [PASSWORD]
    volumes: ['./data:/data', './db.conf:/db.conf:ro']`,
};

const ok = async (line: string) => (await world.ok(line.split(' '))).stdout;
const served = () => ok('compose -p shop exec -T web cat /www/version');
const clone = (dir: string) => execFileSync('git', ['clone', '-q', join(world.dir, 'git/shop'), dir]);
const asPipeline = () => ({ cwd: pipeline, env: { FLOTILLA_ACCESS_TOKEN: token } });

function laptopAt(seenAt: string) {
  const laptop = laptopOf(world, 'shop', {}, { hasGit: false, seenAt });
  clone(laptop.dir);
  return laptop;
}

beforeAll(async () => {
  await needDebian('git=git');
  world.setEnv('DOCKER_CONFIG', join(world.dir, 'docker'));
  server = await startGitServer(join(world.dir, 'git'));
  repository = await server.repository('shop');
  await repository.push(files);
  first = laptopAt('/mnt');
  clone((pipeline = join(world.project({}), 'shop')));
  token = (await ok('user create ci --role deployer --project shop -q')).trim();
}, 120_000);
afterAll(async () => {
  server?.close();
  for (const line of ['git rm shop', 'compose -p shop down -v -t 0']) await world.run(line.split(' '));
}, 60_000);

test('the first deployment says what it lacks, and only an admin grants permits', async () => {
  first.write({ '.env': 'KEY=mine' });
  expect(await first.run('deploy')).toEqual({
    code: 1,
    output: expect.stringContaining('--keep-existing --env-file .env'),
  });
  expect((await first.run('deploy --env-file .env')).output).toContain('add --grant');
  for (const line of ['deploy --grant', 'deploy -p other'])
    expect((await world.run(line.split(' '), asPipeline())).stderr).toContain('DAEMON_NOT_PERMITTED');
  expect(await first.ok('deploy --grant')).toContain(
    'Deployed shop as revision 1\n  server:18455 (web)',
  );
  const variables = await ok('compose -p shop exec -T web env');
  expect([/KEY=mine/.test(variables), /DEBUG/.test(variables)]).toEqual([true, false]);
}, 180_000);

test('a second laptop, a pipeline and a push deploy the same commit, and replace no container', async () => {
  const before = await ok('compose -p shop ps -q');
  const second = laptopAt('/media');
  second.write({ '.env': 'KEY=other\nPASSWORD=other' });
  expect(await second.ok('deploy')).not.toContain('Sending');
  await world.ok(['deploy'], asPipeline());
  await ok(`git add shop ${repository.url} --poll 1s`);
  await ok('git logs --follow shop');
  await first.ok('deploy');
  expect(await ok('compose -p shop ps -q')).toBe(before);
}, 180_000);

test('an uncommitted edit travels alone, is named in the history, and stays until the next push', async () => {
  first.write({ version: 'edited' });
  expect(await first.ok('deploy')).toContain('Sending 1 file (6B)');
  const history = await ok('compose -p shop history');
  expect(history).toContain('with uncommitted changes');
  expect(history).toContain((await repository.git('rev-parse', 'HEAD')).slice(0, 7));
  expect(await served()).toBe('edited');
  expect(await ok('git runs shop')).not.toContain('poll');
  const commit = await repository.push({ version: 'two' });
  await eventually(
    () => ok('git runs shop'),
    (text) => new RegExp(`deployed +${commit.slice(0, 12)}`).test(text),
    90_000,
  );
  expect(await served()).toBe('two');
}, 180_000);

test("a version that fails ends with its container's output, and the former one stays", async () => {
  first.write({ Dockerfile: `${Dockerfile}CMD echo no such table $((6*7)); exit 3` });
  expect(await first.run('deploy')).toEqual({
    code: 1,
    output: expect.stringContaining('no such table 42'),
  });
  expect(await served()).toBe('two');
}, 180_000);

test("a link does not lead to the server's files", async () => {
  const outside = join(world.project({ 'db.conf': 'private' }), 'db.conf');
  rmSync(join(pipeline, 'db.conf'));
  symlinkSync(outside, join(pipeline, 'db.conf'));
  writeFileSync(join(pipeline, 'version'), 'two');
  const refused = await world.run(['deploy'], asPipeline());
  execFileSync('git', ['checkout', '-q', '.'], { cwd: pipeline });
  expect(refused.code).toBe(1);
  expect(refused.stderr).toContain('lead out of the project');
  expect(await ok('compose -p shop exec -T db cat /db.conf')).toContain('small');
}, 180_000);

test.for([
  ['SIGINT', 600, 'cancelled', 'two'],
  ['SIGKILL', 2, 'deployed', 'one'],
] as const)(
  'after %s during the build, the run ends cleanly',
  { timeout: 180_000 },
  async ([signal, seconds, state, version]) => {
    writeFileSync(join(pipeline, 'Dockerfile'), `${Dockerfile}RUN sleep ${seconds}`);
    const command = world.start(['deploy'], asPipeline());
    let output = '';
    command.stdout.on('data', (chunk) => (output += chunk));
    await eventually(
      () => output,
      (text) => text.includes('RUN sleep'),
      90_000,
    );
    command.kill(signal);
    await once(command, 'exit');
    await world.run('git logs --follow shop'.split(' '));
    expect((await ok('git runs shop --format {{.State}}')).split('\n')[0]).toBe(state);
    expect(await served()).toBe(version);
  },
);

test("a deployer's options add a volume to the override file, but no path of the server", async () => {
  await world.ok(['deploy', '--volume', '/uploads'], asPipeline());
  const stored = await ok('override show shop');
  expect(stored).toContain(':/uploads');
  for (const path of ['/etc:/host', '/${KEY}'])
    expect((await world.run(['deploy', '--volume', path], asPipeline())).code).not.toBe(0);
  expect(await ok('override show shop')).toBe(stored);
}, 180_000);

test('a deployer is told to ask an admin for a domain', async () => {
  const cwd = world.project({ 'compose.yaml': "services: {web: {image: busybox, command: 'true'}}" });
  const own = (await ok('user create docs --role deployer --project docs -q')).trim();
  const { stdout } = await world.ok('deploy -p docs'.split(' '), {
    cwd,
    env: { FLOTILLA_ACCESS_TOKEN: own },
  });
  expect(stdout).toContain('To give it an address, ask an admin');
}, 120_000);
