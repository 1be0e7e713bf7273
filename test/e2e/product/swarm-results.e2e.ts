import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { idle, page, server, useCheckouts } from './checkouts.ts';
import { home, type World } from './world.ts';

// Everyday commands of Swarm, with the results that they have in Docker.
let world: World;
const { checkout, idOf, used } = useCheckouts((made) => void (world = made));

const stack = {
  'compose.yaml': `services:
  db: {${idle}, volumes: ['data:/data'], container_name: the-db}
  api: {${idle}, depends_on: [db]}
volumes: {data: {}}`,
  'compose.override.yaml': "services: {db: {ports: ['18473:5432']}}",
};

test('a stack stays one beside `compose run`, `kill` and `rm`, and `down -v` keeps its rows', async () => {
  const app = checkout('shop', stack);
  await app.ok('stack deploy -c compose.yaml --detach=false shop');
  const state = async () => [await idOf('the-db'), await app.ok('service inspect -f {{.Spec}} shop_db')];
  const before = await state();
  await app.ok('compose run --rm -T api true');
  expect(await state()).toEqual(before);
  for (const line of ['kill shop-api-1', 'rm -f shop-api-1']) {
    const former = await idOf('shop-api-1');
    await app.ok(line);
    await expect.poll(async () => ![former, ''].includes(await idOf('shop-api-1'))).toBe(true);
  }
  expect(await app.ok('stop shop-api-1')).toContain('stays stopped');
  expect(await checkout('twin', stack).ok('stack deploy -c compose.yaml twin')).toContain(
    'ignoring it for service db',
  );
  await app.ok('exec the-db touch /data/row');
  await app.ok('compose down -v');
  const [kept] = /shop_data\.\S+/.exec(await app.ok('volume ls --kept'));
  expect(await app.ok(`run --rm -v ${kept}:/kept busybox ls /kept`)).toBe('row');
}, 120_000);

test('a stack leaves a killed container without restarts stopped, and keeps its anonymous volume', async () => {
  const app = checkout('once', {
    'compose.yaml': `services: {job: {${idle}, volumes: [/own], deploy: {restart_policy: {condition: none}}}}`,
  });
  await app.ok('stack deploy -c compose.yaml --detach=false once');
  await app.ok('exec once-job-1 touch /own/row');
  const own = await app.ok('inspect -f {{range.Mounts}}{{.Name}}{{end}} once-job-1');
  await app.ok('kill once-job-1');
  expect(await app.ok('inspect -f {{.State.ExitCode}} once-job-1')).toBe('137');
  await app.ok('compose down -v');
  const kept = (await app.ok('volume ls -q --kept'))
    .split('\n')
    .find((one) => one.startsWith(own.slice(0, 12)));
  expect(await app.ok(`run --rm -v ${kept}:/kept busybox ls /kept`)).toBe('row');
}, 120_000);

test('`service rollback` undoes the last change, and needs the former secret', async () => {
  const app = checkout('my', { key: 'text' });
  const shown = (format: string) => app.ok(`service inspect -f ${format} my`);
  await app.ok('secret create first key');
  await app.ok(
    'service create --name my -e RELEASE=1 --secret first --host h:192.0.2.1 --stop-signal KILL busybox sleep 1d',
  );
  await app.ok('service update --env-add RELEASE=2 --secret-rm first --host-rm h my');
  await app.ok('secret rm first');
  expect(await app.run('service rollback my')).toEqual({
    code: 1,
    output: expect.stringContaining('secret first'),
  });
  const definition = () =>
    shown('{{.Spec.TaskTemplate.ContainerSpec}}{{.Spec.TaskTemplate.Resources}}{{.Spec.Mode}}');
  const before = await definition();
  expect(before).not.toContain('192.0.2.1');
  for (const change of ['update --limit-memory 50M my', 'scale my=2', 'update --force my']) {
    await app.ok(`service ${change}`);
    await app.ok('service rollback my');
    expect([await definition(), await shown('{{.UpdateStatus.State}}')]).toEqual([
      before,
      'rollback_completed',
    ]);
  }
}, 120_000);

test('a scale keeps the containers although their tag was built again, and `--force` takes it', async () => {
  const dockerfile = (version: string) => `FROM busybox\nENV VERSION=${version}\nSTOPSIGNAL KILL`;
  const app = checkout('rebuilt', { Dockerfile: dockerfile('1') });
  await app.ok('build -t rebuilt .');
  await app.ok('service create --name rebuilt rebuilt sleep 1d');
  expect(await app.ok('service inspect -f {{if(.UpdateStatus)}}updated{{end}} rebuilt')).toBe('');
  app.write(dockerfile('2'), 'Dockerfile');
  await app.ok('build -t rebuilt .');
  const version = async () => app.ok(`exec ${await idOf('rebuilt-1')} env`);
  await app.ok('service update --replicas 2 --label-add a=b rebuilt');
  expect(await version()).toContain('VERSION=1');
  await app.ok('service update --force rebuilt');
  expect(await version()).toContain('VERSION=2');
});

test('a service that loses the network which it was given still has its port', async () => {
  const app = checkout('unnetted', { 'notes.txt': '' });
  await app.ok('network create -d overlay unnetted');
  await app.ok('service create --name unnetted --stop-signal KILL -p 18479:80 busybox httpd -f');
  await app.ok('service update --network-add unnetted unnetted');
  await app.ok('service update --network-rm unnetted unnetted');
  await expect.poll(() => page('127.0.0.1:18479'), { timeout: 20_000 }).toContain('404');
  await app.ok('network rm unnetted');
}, 90_000);

test.for([
  ['cut', ''],
  ['apart', ', networks: [back]'],
])(
  'the warning about the last network of %s has a command that brings it back',
  { timeout: 90_000 },
  async ([name, networks]) => {
    const app = checkout(name, {
      'compose.yaml': `services: {web: {${server(name)}, ports: ['18483:80']${networks}}}\nnetworks: {back: {}}`,
    });
    await app.ok(`stack deploy -c compose.yaml --detach=false ${name}`);
    const output = await app.ok(
      `service update -d --network-rm ${name}_${networks ? 'back' : 'default'} ${name}_web`,
    );
    await expect.poll(() => page('127.0.0.1:18483'), { timeout: 20_000 }).toBe('closed');
    await app.ok(/again: flotilla (.*)/.exec(output)[1]);
    await expect.poll(() => page('127.0.0.1:18483'), { timeout: 20_000 }).toBe(`${name}\n`);
    await app.ok(`stack rm ${name}`);
  },
);

test('`service update` fails for a version that crashes after a second', async () => {
  const app = checkout('crashing', { 'notes.txt': '' });
  await app.ok('service create --name crashing --stop-signal KILL busybox sleep 1d');
  const { code, stderr } = await world.run([
    'service',
    'update',
    '--args',
    'sh -c "sleep 1; exit 3"',
    'crashing',
  ]);
  expect([code, stderr]).toEqual([1, expect.stringContaining('keeps exiting (3)')]);
}, 90_000);

test('`service ps` shows why a version that kept exiting was rolled back', async () => {
  const file = (command: string) => `services:
  web: {image: busybox, command: '${command}', stop_signal: SIGKILL, deploy: {update_config: {failure_action: rollback}}}`;
  const app = checkout('exiting', {
    'good.yaml': file('sleep 1d'),
    'bad.yaml': file('sh -c "sleep 1; exit 3"'),
  });
  await app.ok('stack deploy --detach=false -c good.yaml exiting');
  expect((await app.run('stack deploy --detach=false -c bad.yaml exiting')).code).toBe(1);
  const tasks = async () => (await world.ok(['service', 'ps', '--no-trunc', 'exiting_web'])).stdout;
  await expect.poll(tasks, { timeout: 20_000 }).toMatch(/Failed.*(?:keeps exiting|exit \(3\))/);
  await app.ok('stack rm exiting');
}, 90_000);

test('a killed container of a stack returns with its version after a failed migration', async () => {
  const file = (command: string) => `services:
  migrate: {image: busybox, command: '${command}', deploy: {restart_policy: {condition: none}}}
  web:
    {${idle}, environment: {AFTER: '${command}'}, depends_on: {migrate: {condition: service_completed_successfully}}}
  files: {${idle}, volumes: ['data:/data']}
volumes: {data: {}}`;
  const app = checkout('held', { 'compose.yaml': file('true') });
  await app.ok('stack deploy -c compose.yaml --detach=false held');
  app.write(file('false'));
  await expect(app.ok('stack deploy -c compose.yaml --detach=false held')).rejects.toThrow('migrate');
  const start = () => app.ok('inspect -f {{.State.StartedAt}} held-web-1');
  const formerStart = await start();
  await app.ok('kill held-web-1');
  await expect.poll(start).not.toBe(formerStart);
  await expect
    .poll(() => app.run('exec held-web-1 env'))
    .toEqual({ code: 0, output: expect.stringContaining('AFTER=true') });

  // The week for its volumes outlasts its services.
  await app.ok('exec held-files-1 touch /data/row');
  await app.ok('compose down');
  expect(await app.ok('compose down -v')).toContain('flotilla volume put-back');
}, 120_000);

test('the output of `stack config` gives each stack its own volumes, and leaves none behind', async () => {
  const app = checkout('folder', {
    'compose.yaml': `services: {db: {${idle}, volumes: ['data:/data']}}\nvolumes: {data: {}}`,
  });
  const deploy = async (config: string, name: string) => {
    used.push(name);
    const { stdout } = await world.ok(config.split(' '), {
      cwd: app.cwd,
      env: { COMPOSE_PROJECT_NAME: 'folder' },
    });
    app.write(stdout, 'merged.yaml');
    await app.ok(`stack deploy -c merged.yaml ${name}`);
    return app.ok(`inspect -f {{range.Mounts}}{{.Name}}{{end}} ${name}-db-1`);
  };
  expect(await deploy('stack config -c compose.yaml', 'prod')).toBe('prod_data');
  expect(await deploy('stack config --skip-interpolation -c compose.yaml', 'staging')).toBe(
    'staging_data',
  );
  // 0.7.0 printed the same as `compose config`.
  expect(await deploy('compose config', 'former')).toBe('folder_data');
  expect(await deploy('stack config -c compose.yaml', 'former')).toBe('folder_data');
  // Without a daemon, the output may be meant for any server.
  const env = { COMPOSE_PROJECT_NAME: 'elsewhere', FLOTILLA_RUN: app.cwd, FLOTILLA_ROOT: app.cwd };
  expect(await world.ok('stack config -c compose.yaml'.split(' '), { cwd: app.cwd, env })).toMatchObject(
    {
      stdout: expect.stringContaining('name: elsewhere_data'),
      stderr: expect.stringContaining('two stacks would share them'),
    },
  );
}, 120_000);

test('`service update` of periodic work does not wait for its next run, and `stack rm` keeps it', async () => {
  const app = checkout('tick', { '.env': '' });
  await app.ok('service create --name tick --restart-delay 1h busybox true');
  await app.ok('service update --env-add A=1 tick');
  expect((await app.run('service update --args false tick')).code).toBe(1);
  expect(await app.ok('stack rm tick')).toContain('flotilla service rm tick');
  await app.ok('service rm tick');
}, 60_000);

test('a version that crashes after a second replaces only one replica of a stack', async () => {
  const file = (command: string) =>
    `services: {web: {image: busybox, stop_signal: KILL, command: sh -c '${command}', deploy: {replicas: 3}}}`;
  const app = checkout('late', { 'compose.yaml': file('exec sleep 1d') });
  await app.ok('stack deploy -c compose.yaml late');
  const ids = () => Promise.all([1, 2, 3].map((slot) => idOf(`late-web-${slot}`)));
  const before = await ids();
  app.write(file('sleep 1; exit 3'));
  expect(await app.run('stack deploy -c compose.yaml late')).toEqual({
    code: 1,
    output: expect.stringContaining('keeps exiting (3)'),
  });
  expect((await ids()).filter((one) => before.includes(one))).toHaveLength(2);
}, 120_000);

test('a container has the name that Swarm would give it, and output to a full disk is an error', async () => {
  const app = checkout('named', { 'compose.yaml': `services: {web: {${idle}}}` });
  await app.ok('stack deploy -c compose.yaml --detach=false named');
  const name = `named_web.1.${await app.ok('service ps -q --no-trunc named_web')}`;
  expect(await app.ok(`exec ${name} echo here`)).toBe('here');
  const full = openSync('/dev/full', 'w');
  onTestFinished(() => closeSync(full));
  const { status, stderr } = spawnSync(join(home, 'bin/flotilla'), ['exec', name, 'echo', 'lost'], {
    env: world.env,
    stdio: ['ignore', full, 'pipe'],
  });
  expect([status, String(stderr)]).toEqual([
    1,
    expect.stringMatching(/^error: the output is incomplete: ENOSPC.*\n$/),
  ]);
}, 60_000);
