import { afterAll, expect, test } from 'vitest';
import { laptopOf } from './laptop.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// Changes that look like harm, and are none. Each is judged by what runs afterwards.
let world: World;
useWorld((made) => void (world = made), 180_000);
const names = ['files', 'proxy', 'roles', 'owner', 'pgdata', 'swarm'];
afterAll(async () => {
  for (const name of names) await world.run(`compose -p ${name} down -v -t 0`.split(' '));
}, 90_000);

const inService = async (app: string, name: string, script: string) =>
  (await world.ok(['compose', '-p', app, 'exec', '-T', name, 'sh', '-c', script])).stdout.trim();
const postgres = `environment: {POSTGRES_PASSWORD: root}
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, start_period: 1m}`;

test('a rollback brings the former code to the newer uploads, and to a fresh cache', async () => {
  const file = (V: string) => ({
    'compose.yaml': `services:
  web:
    image: busybox
    stop_signal: KILL
    command: sleep 1d
    environment: {V: ${V}, MORE: '\${MORE:-}'}
    volumes: ['uploads-${V}:/uploads', 'cache-${V}:/cache']
volumes: {uploads-${V}: {}, cache-${V}: {x-backup: false}}`,
  });
  const app = laptopOf(world, 'files', file('one'));
  const state = () => inService('files', 'web', 'echo $V$MORE $(ls /uploads) - $(ls /cache)');
  await app.ok('deploy');
  app.write(file('two'));
  await app.ok('deploy');
  await inService('files', 'web', 'date >/uploads/photo; date >/cache/page');
  expect((await app.ok('rollback -p files')).trim()).toMatch(
    /the mount of web at \/uploads stays.*Restored$/s,
  );
  expect(await state()).toBe('one photo -');
  await app.ok('env set -p files MORE=x');
  await app.ok('env apply -p files');
  expect(await state()).toBe('onex photo -');
  app.write(file('one'));
  expect((await app.ok('deploy')).match(/hides the data in volume files_uploads-two/g)).toHaveLength(1);
  expect(await state()).toBe('onex -');
}, 180_000);

test('a rollback removes an added proxy, and its last line names the database that stays', async () => {
  const proxy = (name: string, more = '') => `services:
  ${name}: {image: busybox, stop_signal: KILL, command: httpd -f, ports: ['18461:80']${more}}`;
  const app = laptopOf(world, 'proxy', { 'compose.yaml': proxy('first') }, { seenAt: '/media' });
  await app.ok('deploy --grant');
  app.write({
    'compose.yaml': `${proxy('second', ", volumes: ['state:/state']")}
  db:
    image: postgres:17
    ${postgres}
volumes: {state: {}, data: {}}`,
  });
  await app.ok('deploy');
  await inService('proxy', 'second', 'date >/state/id');
  for (const line of ['rollback -p proxy --dry-run', 'rollback -p proxy'])
    expect((await app.ok(line)).trim().split('\n').at(-1)).toMatch(
      /Partly restored.*db stays on the newer code/,
    );
  expect((await world.ok('compose -p proxy ps --services'.split(' '))).stdout).toBe('db\nfirst\n');
  expect((await world.ok('volume ls -q'.split(' '))).stdout).toContain('proxy_state');
}, 180_000);

test('a one-off service sets the password that its client gets', async () => {
  const files = {
    'compose.yaml': `services:
  db:
    image: postgres:17
    ${postgres}
  grant:
    image: postgres:17
    depends_on: {db: {condition: service_healthy}}
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: root}
    command: [psql, -c, create role shop login, -c, "alter role shop password '\${PASSWORD:?}'"]
  web:
    image: postgres:17
    stop_signal: KILL
    command: sleep 1d
    depends_on: {grant: {condition: service_completed_successfully}}
    environment: {URL: 'postgres://shop:\${PASSWORD:?}@db/postgres'}
volumes: {data: {}}`,
  };
  const app = laptopOf(world, 'roles', files, { seenAt: '/srv' });
  await app.ok('env set -p roles PASSWORD=first');
  await app.ok('deploy');
  await app.ok('env set -p roles PASSWORD=second');
  expect(await app.ok('env apply -p roles')).toContain(
    "doesn't accept the new password of the user shop yet",
  );
  expect(await inService('roles', 'web', `echo $URL $(psql $URL -Atc 'select 1')`)).toMatch(
    /:second@.* 1$/,
  );
}, 180_000);

test('a deployment that fails after a step has set the password says how to let the former code in', async () => {
  const file = (command: string) => ({
    'compose.yaml': `services:
  db:
    image: postgres:17
    ${postgres.replace('root', () => "'${PASSWORD:?}'")}
  change:
    image: postgres:17
    depends_on: {db: {condition: service_healthy}}
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: '\${OLD:?}', NEW: '\${PASSWORD}'}
    command: [sh, -c, "PGPASSWORD=$$NEW psql -l || psql -c \\"alter role postgres password '$$NEW'\\""]
  web:
    image: postgres:17
    stop_signal: KILL
    command: '${command}'
    depends_on: {change: {condition: service_completed_successfully}}
    environment: {URL: 'postgres://postgres:\${PASSWORD}@db/postgres'}
volumes: {data: {}}`,
  });
  const app = laptopOf(world, 'owner', file('sleep 1d'));
  await app.ok('env set -p owner OLD=first PASSWORD=first');
  await app.ok('deploy');
  await app.ok('env set -p owner PASSWORD=second');
  app.write(file('false'));
  const { output: printed } = await app.run('deploy');
  const [, fix = ''] = /rejects the password of postgres.*: (flotilla .*)/.exec(printed) ?? [];
  for (const line of fix.split(' && ')) await app.ok(line.replace('flotilla ', ''));
  expect(await inService('owner', 'web', `psql $URL -Atc 'select 1'`)).toBe('1');
}, 180_000);

test("writing down the image's own PGDATA moves nothing", async () => {
  const file = (variable: string) => ({
    Dockerfile: 'FROM postgres:17\nENV PGDATA=/var/lib/postgresql/data/own',
    'compose.yaml': `services:\n  db:\n    build: .\n    ${postgres.replace('{', `{${variable}`)}\nvolumes: {data: {}}`,
  });
  const app = laptopOf(world, 'pgdata', file(''), { seenAt: '/opt' });
  await app.ok('deploy');
  await inService('pgdata', 'db', `psql -U postgres -c 'create table kept as select 7'`);
  for (const variable of ['PGDATA: /var/lib/postgresql/data/own, ', '']) {
    app.write(file(variable));
    expect(await app.ok('deploy')).not.toContain('hides');
    expect(await inService('pgdata', 'db', `psql -U postgres -Atc 'table kept'`)).toBe('7');
  }
}, 180_000);

test('a plan and `service rollback` warn of the same changes as a deployment', async () => {
  const file = (key: string) => `services:
  web: {image: busybox, stop_signal: KILL, command: sleep 1d, volumes: ['${key}:/files']}
volumes: {${key}: {}}`;
  const inProject = async (key: string, line: string) => {
    const { stdout, stderr } = await world.run(line.split(' '), {
      cwd: world.project({ 'compose.yaml': file(key) }),
    });
    return stdout + stderr;
  };
  await inProject('old', 'compose -p swarm up -d');
  expect(await inProject('new', 'compose -p swarm up --plan')).toContain('gets a new, empty volume');
  await inProject('new', 'compose -p swarm up -d');
  await inService('swarm', 'web', 'date >/files/note');
  expect(await inProject('new', 'service rollback swarm_web')).toContain(
    'hides the data in volume swarm_new',
  );
}, 120_000);
