import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// How much `deploy` and `up` say, and that they say it once. The tests of an application build on each other.
let world: World;
let notes: ReturnType<typeof laptopOf>, api: ReturnType<typeof laptopOf>;
useWorld((made) => void (world = made), 180_000);
afterAll(async () => {
  for (const name of ['notes', 'api', 'dev', 'local'])
    await world.run(`compose -p ${name} down -v -t 0`.split(' '));
}, 60_000);

const Dockerfile = `FROM busybox
COPY main.sh .
EXPOSE 8080
STOPSIGNAL KILL
HEALTHCHECK --interval=1s CMD true
CMD ["sh", "main.sh"]
`;
const server = 'exec httpd -f -p 8080';
const warningsIn = (output: string) => output.match(/^(?:\S+: )?warning.*/gm);
const apiFile = (more = '', image = 'busybox') => ({
  'compose.yaml': `version: "3"
services:
  web:
    image: ${image}:\${TAG:?}
    stop_signal: KILL
    command: httpd -f
${more}`,
});

test('a one-line change takes at most 20 lines, without the generated file, and warns once', async () => {
  await needDebian('haproxy=haproxy');
  for (const line of ['pull redis', 'tag redis redis:8']) await world.ok(line.split(' '));
  notes = laptopOf(world, 'notes', {
    Dockerfile,
    'main.sh': server,
    '.env.example': 'MAIL_URL=\n',
    'compose.override.yaml': 'services: {}',
  });
  expect(await notes.ok('deploy --with redis --migrate-command true')).toContain('    services:');
  await notes.ok('domain add notes.localhost');
  notes.write({ 'main.sh': `${server} # two` });
  const dry = await notes.ok('deploy --dry-run');
  const output = await notes.ok('deploy');
  const lines = output.trimEnd().split('\n');
  expect(lines.filter((one) => !/^\w+ \[\d/.test(one)).length).toBeLessThanOrEqual(20);
  expect(output).not.toMatch(/services:|is left out/);
  expect(warningsIn(output)).toEqual([expect.stringContaining('MAIL_URL')]);
  expect(warningsIn(dry)).toEqual(warningsIn(output));
  expect(dry).toMatch(/can't know whether the build gives .*web/);
}, 240_000);

test('a dry run shows a generated file that would change, and its options', async () => {
  expect(await notes.ok('deploy --dry-run --port 81')).toMatch(
    / {4}services:[^]*^Deploy options of notes/m,
  );
});

test('a dry run reads no env file that stays behind, and has the hints of the run', async () => {
  const memo = laptopOf(world, 'memo', {
    'compose.yaml': 'services: {web: {image: busybox, environment: {A: "${SECRET:?}"}}}',
    '.gitignore': '.env',
    '.env': 'SECRET=local',
  });
  expect(await memo.ok('deploy --dry-run')).toMatch(/hint: .*env set .*SECRET=VALUE/);
});

test('a file that is not sent gets the hint --include', async () => {
  notes.write({ Dockerfile: `${Dockerfile}COPY dist dist`, '.gitignore': 'dist', 'dist/a': '' });
  expect((await notes.run('deploy')).output).toMatch(/not found\n {2}hint: .* --include/);
}, 120_000);

test('a missing tag gets the hint --var, and `status` says that nothing is deployed', async () => {
  api = laptopOf(world, 'api', apiFile());
  expect((await api.run('deploy')).output).toMatch(/hint: .*deploy -p api --var TAG=VALUE/);
  expect((await api.run('status')).output).toContain('is linked to api, which is not deployed');
});

test('a dry run plans with --var, and without that of the last run', async () => {
  await api.ok('deploy --var TAG=latest');
  expect(await api.ok('deploy --dry-run --var TAG=latest')).toContain(
    'The compose settings stay the same',
  );
  expect(await api.ok('deploy --dry-run --var TAG=v2')).toMatch(/service web: recreate[^]*busybox:v2/);
  await api.ok('env set TAG=v1');
  await api.ok('deploy --var TAG=latest');
  const dry = await api.ok('deploy --dry-run');
  expect(dry).toMatch(/its own value for TAG[^]*service web: recreate[^]*busybox:v1/);
  expect(dry.match(/SPEC_OLD_VERSION/g)).toHaveLength(1);
  await api.ok('env set TAG=latest');
}, 180_000);

test('a run names a tag that has moved on the server, and a dry run says that it may have', async () => {
  await api.ok('deploy');
  await world.ok('tag busybox busybox:before'.split(' '));
  await world.ok('build -t busybox .'.split(' '), {
    cwd: world.project({ Dockerfile: 'FROM busybox\nENV A=b' }),
  });
  expect(await api.ok('deploy --dry-run')).toContain('whether a tag has moved');
  expect(await api.ok('deploy')).toMatch(/Image busybox:latest Changed since revision \d+/);
  expect(await api.ok('deploy')).not.toContain('Changed');
  await world.ok('tag busybox:before busybox'.split(' '));
}, 120_000);

test('`env apply` names the compose file without the directory of the server', async () => {
  await api.ok('deploy');
  await api.ok('env rm TAG');
  expect((await api.run('env apply')).output).toMatch(/^compose\.yaml:\d+:\d+: error/m);
  await api.ok('env set TAG=latest');
}, 120_000);

test("`domain add` takes the image's port, and repeats no warning of the compose file", async () => {
  api.write({ ...apiFile('    build: .', 'api-web'), Dockerfile: 'FROM busybox\nEXPOSE 80' });
  await api.ok('deploy');
  expect(await api.ok('domain add api.localhost')).not.toMatch(/warning|\/projects\//);
}, 180_000);

test('a dry run reports no error for a changed build', async () => {
  api.write(apiFile('    build: {context: ., args: {A: b}}', 'api-web'));
  const dry = await api.ok('deploy --dry-run');
  expect(dry).toContain('There is no plan, because the settings of a build have changed');
  expect(dry).not.toContain('error');
  api.write(apiFile('    build: .', 'api-web'));
});

test('a run names a service that stays scaled to 0', async () => {
  await api.ok('app scale web=0');
  expect(await api.ok('deploy')).toContain('web stays scaled to 0');
  await api.ok('app scale -p api web=1');
}, 120_000);

test("a run names the colleague's commit that it replaces", async () => {
  for (const name of ['Ada', 'Bob']) {
    const author = ['-c', `user.name=${name}`, '-c', 'user.email=team@example.com'];
    execFileSync('git', [...author, 'commit', '--allow-empty', '-qm', `Work of ${name}`], {
      cwd: api.dir,
    });
    const isNamed = /Commit \w+ of Ada is replaced: Work of Ada/.test(await api.ok('deploy'));
    expect(isNamed).toBe(name === 'Bob');
  }
}, 120_000);

test('a refusal names the service, and the second attempt repeats no warning', async () => {
  const mounts = '    volumes: [/srv/x:/x, "data:/data"]\nvolumes: {data: {name: notes_redis-data}}';
  api.write({ ...apiFile(mounts), Dockerfile: null });
  const { output } = await api.run('deploy');
  expect(output).toContain("service web: api may not use the host's path /srv/x");
  expect(output).toContain('which has the data of another application');
  expect(output).not.toMatch(/services\.|volumes[.[]/);
  api.write(apiFile('    cap_add: [NET_ADMIN]'));
  const granted = await api.ok('deploy --grant');
  expect([granted.includes('Permitted'), warningsIn(granted).length]).toEqual([true, 1]);
}, 180_000);

const localFile = (image: string, more = '') =>
  `services: {web: {image: '${image}', command: sleep 1d, stop_signal: KILL${more}}}`;
const deployIn = async (cwd: string) => {
  const { stdout, stderr } = await world.run('deploy -p local'.split(' '), {
    cwd,
    env: { DOCKER_HOST: undefined },
  });
  return stdout + stderr;
};

test('a first deployment on the laptop says how to remove it there, and a missing tag is named', async () => {
  await world.ok('context create live --docker host=ssh://server'.split(' '));
  const cwd = world.project({ 'compose.yaml': localFile('busybox') });
  expect(await deployIn(cwd)).toMatch(/To remove it here: .*app rm -p local\nTo deploy to live instead/);
  writeFileSync(join(cwd, 'compose.yaml'), localFile('api-web:missing'));
  expect(await deployIn(cwd)).toContain('check that the registry has this tag');
}, 120_000);

test('a run says that a service listens elsewhere than on its published port', async () => {
  const deployWith = (address: string) =>
    deployIn(
      world.project({
        'compose.yaml': localFile('busybox', ", ports: ['18466:80']").replace(
          'sleep 1d',
          `httpd -f -p ${address}`,
        ),
      }),
    );
  expect(await deployWith('127.0.0.1:80')).toContain(
    'publishes its port 80, but so far it only listens on localhost:80',
  );
  expect(await deployWith('80')).not.toContain('warning');
}, 120_000);

test('of two deployments at once, the first says that it was overtaken', async () => {
  const check = ", healthcheck: {test: 'false', start_period: 10m}";
  const slow = world.project({ 'compose.yaml': localFile('busybox', check) });
  const first = deployIn(slow);
  await expect
    .poll(async () => (await world.ok(['ps'])).stdout, { timeout: 60_000 })
    .toMatch(/starting.*local-web/);
  writeFileSync(join(slow, 'compose.yaml'), localFile('busybox', ', labels: [second]'));
  expect(await deployIn(slow)).toContain('Deployed local');
  expect(await first).toContain('was overtaken by a newer one');
}, 120_000);

test('`up`, `down` and `up` only warn about the anonymous volume of a database', async () => {
  const idle = { image: 'busybox', stop_signal: 'KILL', command: 'sleep 1000' };
  await world.ok('tag busybox postgres:17'.split(' '));
  const data = ['/var/lib/postgresql/data'];
  const services = {
    web: { ...idle, volumes: ['.:/app', '/app/node_modules'] },
    cache: { image: 'redis', stop_signal: 'KILL', volumes: ['/data'] },
    client: { ...idle, image: 'postgres:17', volumes: data },
    patroni: { ...idle, volumes: data },
  };
  const cwd = world.project({ 'compose.yaml': JSON.stringify({ name: 'dev', services }) });
  let output = '';
  for (const line of ['up -d', 'down', 'up -d', 'up -d --scale web=3'])
    output += (await world.ok(['compose', ...line.split(' ')], { cwd })).stderr;
  expect(output.match(/^WARN.*/gm)).toEqual([expect.stringContaining('service patroni starts without')]);
}, 180_000);
