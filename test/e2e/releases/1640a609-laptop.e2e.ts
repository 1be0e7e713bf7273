import { chmodSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { laptopOf } from '../product/laptop.ts';
import { useWorld } from '../product/use-world.ts';
import type { World } from '../product/world.ts';
import { builtRelease, skipWithout } from './release.ts';

// The command of 0.5.0 sends a laptop's files to the node, and its revision doesn't have them.
let world: World;
useWorld((made) => (world = made), 180_000);
skipWithout('1640a609');

test('the first change after that command is checked, and can be rolled back', async () => {
  const released = builtRelease('1640a609');
  const app = {
    image: 'busybox',
    command: 'sleep 1d',
    stop_signal: 'KILL',
    volumes: ['./conf:/conf'],
    healthcheck: { test: '! grep bad /conf/a', interval: '200ms', retries: 2 },
    deploy: { update_config: { failure_action: 'rollback' } },
  };
  const files = {
    'compose.yaml': JSON.stringify({ name: 'mini', services: { app } }),
    'conf/a': 'one',
    'conf/b': '',
    'conf/run': '',
  };
  // That command uses the laptop's path on the server, so it has to lie in the world.
  const ann = laptopOf(world, 'ann', files, { seenAt: world.project({ empty: '' }) });
  chmodSync(join(ann.dir, 'conf/run'), 0o755);
  const seen = async () =>
    (await world.ok(['exec', 'mini-app-1', 'sh', '-c', 'cat /conf/a /conf/b && test -x /conf/run']))
      .stdout;
  await ann.ok('compose up -d --wait', released);
  // After this, the node's receipts no longer say which files are under version control.
  await ann.ok('compose send conf', released);
  ann.write({ 'conf/a': 'bad', 'conf/run': null });
  expect((await ann.run('compose up --atomic')).code).toBe(1);
  expect(await seen()).toBe('one');
  ann.write({ 'conf/a': 'two' });
  await ann.ok('compose up --atomic');
  await ann.ok('rollback');
  expect(await seen()).toBe('one');
  await ann.ok('compose down -t 0');
}, 600_000);

test('without Git, the running revision gets all its files, and an earlier one says that it lacks them', async () => {
  const released = builtRelease('1640a609');
  const idle = { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL' };
  const fileOf = (version: string) =>
    JSON.stringify({
      name: 'plain',
      services: {
        app: { ...idle, volumes: ['./conf:/conf', './more:/more'] },
        other: { ...idle, environment: { version } },
      },
    });
  const files = { 'compose.yaml': fileOf('1'), 'conf/a': '1', 'conf/b': '1', 'more/c': '1' };
  const ann = laptopOf(world, 'ann', files, { seenAt: world.project({ empty: '' }) });
  const deploy = (changed: Record<string, string>, release?: typeof released) => {
    for (const [name, text] of Object.entries(changed)) writeFileSync(join(ann.dir, name), text);
    return ann.ok('compose up -d', release);
  };
  const seen = async () =>
    (await world.ok(['exec', 'plain-app-1', 'sh', '-c', 'cat /conf/* /more/*'])).stdout;
  const lacking = /has not kept its files in \.\/conf.*\.\/more[^]*Restored +without some/;
  rmSync(join(ann.dir, '.git'), { recursive: true });
  await deploy({}, released);
  await deploy({ 'compose.yaml': fileOf('2') }, released);
  expect(await ann.ok('rollback --dry-run 1')).toMatch(lacking);
  await deploy({ 'conf/a': '3' });
  await deploy({ 'conf/b': '4', 'more/c': '4' });
  expect(await seen()).toBe('344');
  expect(await ann.ok('rollback 2')).not.toContain('without some');
  expect(await seen()).toBe('111');
  for (const line of ['rollback 1', 'compose rollback 1'])
    expect(await ann.ok(line), line).toMatch(lacking);
  await ann.ok('compose down -t 0');
}, 600_000);

test('the same files replace no container', async () => {
  const volumes = ['./pages:/pages', './app.conf:/app.conf'];
  const app = { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL', volumes };
  const file = JSON.stringify({ name: 'same', services: { app } });
  const files = { 'compose.yaml': file, 'pages/given': 'given', 'app.conf': 'conf' };
  const ann = laptopOf(world, 'ann', files, { seenAt: world.project({ empty: '' }) });
  const container = async () => (await world.ok(['compose', '-p', 'same', 'ps', '-q'])).stdout;
  rmSync(join(ann.dir, '.git'), { recursive: true });
  await ann.ok('compose up -d', builtRelease('1640a609'));
  await world.ok(['exec', 'same-app-1', 'sh', '-c', 'touch /pages/written; echo changed >>/app.conf']);
  const before = await container();
  await ann.ok('compose up -d');
  expect(await container()).toBe(before);
  await ann.ok('compose down -t 0');
}, 600_000);
