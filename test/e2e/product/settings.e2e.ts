import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => void (world = made));

const emptyDir = (): string => mkdtempSync(join(world.dir, 'empty-'));
const ok = (line: string, options = {}) => world.ok(line.split(' '), { cwd: emptyDir(), ...options });
const seen = async (app: string, script: string): Promise<string> =>
  (await world.ok(['compose', '-p', app, 'exec', '-T', 'web', 'sh', '-c', script])).stdout.trim();

test('a rollback brings back the image and the variables of the shell, and keeps the settings', async () => {
  const dir = world.project({
    'compose.yaml': `name: notes
services:
  web:
    build: {context: ., args: {COLOR: $COLOR}}
    command: [httpd, -f, -h, /etc]
    expose: ["80"]
    stop_grace_period: 0s
    environment: [V, PASSWORD]
`,
    Dockerfile: 'FROM busybox\nRUN echo one > /version',
  });
  await ok('env set notes PASSWORD=old COLOR=red');
  await ok('compose up -d', { cwd: dir, env: { V: '1' } });
  writeFileSync(join(dir, 'Dockerfile'), 'FROM busybox\nRUN echo two > /version');
  await ok('env set notes COLOR=blue');
  await ok('compose up -d --build', { cwd: dir, env: { V: '2' } });
  await ok('env set notes PASSWORD=new');
  await ok('env apply notes');
  const override = world.project({ 'o.yaml': 'services: {web: {environment: {EXTRA: kept}}}' });
  await ok(`override set notes ${override}/o.yaml`);
  const state = () => seen('notes', 'echo $(cat /version) $V $PASSWORD $EXTRA');

  expect((await ok('compose -p notes rollback --dry-run 1')).stderr).toMatch(
    /without the override file, which changes service web.*flotilla rollback -p notes 1/,
  );
  await ok('rollback -p notes --dry-run');
  expect(await state()).toBe('two 2 new kept');
  const { stderr } = await ok('rollback', { cwd: dir });
  expect(await state()).toBe('one 1 new kept');
  expect(stderr).toContain('the image of web was built with the values of revision 1: COLOR');
  expect(stderr).toContain('their values of revision 1 back: V');
  const history = JSON.parse((await ok('compose -p notes history --format json')).stdout);
  expect(history[0]).toMatchObject({ number: 5, restores: 1, isPresent: true, result: 'succeeded' });
}, 120_000);

test('stored variables and the override file take the place of files that are not committed', async () => {
  const dir = world.project({
    'compose.yaml': `name: keys
services:
  web:
    build: .
    image: sail-8.4/app
    command: [sleep, "600"]
    stop_grace_period: 0s
    env_file: [./.envs/production]
    volumes: ["./certs/site.key:/etc/ssl/site.key:ro"]
`,
    Dockerfile: 'FROM busybox',
    'o.yaml': `services:
  web:
    env_file: !override [.env]
    volumes: !override []
    secrets: [{source: tls-key, target: /etc/ssl/site.key}]
secrets:
  tls-key: !override {environment: TLS_KEY}
`,
  });
  await world.ok(['env', 'set', 'keys', '--secret', 'TLS_KEY=first\nsecond', 'MODE=production']);
  await ok('override set keys o.yaml', { cwd: dir });
  await ok('compose up -d', { cwd: dir });
  expect(await seen('keys', 'echo $MODE; cat /etc/ssl/site.key')).toBe('production\nfirst\nsecond');
}, 120_000);

test('an update is rolled back if PostgreSQL only sets the mode of its directory, and refuses the files', async () => {
  const dir = world.project({
    'compose.yaml': `name: pg
services:
  web:
    image: busybox
    command: [sh, -c, "chmod 700 /db; test -e /db/PG_VERSION || echo $V >/db/PG_VERSION; grep $V /db/PG_VERSION && sleep 600"]
    stop_grace_period: 0s
    volumes: ["data:/db"]
volumes: {data: {}}
`,
  });
  await ok('compose up --atomic', { cwd: dir, env: { V: '15' } });
  const { stderr } = await world.run(['compose', 'up', '--atomic'], { cwd: dir, env: { V: '17' } });
  expect(stderr).toContain('revision 1 is running again');
  expect(await seen('pg', 'cat /db/PG_VERSION')).toBe('15');
}, 120_000);
