import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually, makeWorld, type World } from './world.ts';

// A store that knows less than the node must never cause the loss of a container or its data.
let world: World;
let cwd: string;
const port = 20_000;

const compose = `
name: kept
services:
  web:
    image: busybox
    init: true
    command: [sh, -c, "cat /run/secrets/token > /tmp/index.html; exec httpd -f -p 80 -h /tmp"]
    ports: ["${port}:80"]
    secrets: [token]
    volumes: [/scratch, "data:/data"]
    restart: always
  peer: {image: busybox, init: true, command: [sleep, infinity], restart: always}
volumes: {data: {}}
secrets: {token: {file: ./token.txt}}
`;

type Row = { readonly ID: string; readonly Name: string; readonly State: string };

beforeAll(async () => {
  world = await makeWorld();
  cwd = world.project({ 'compose.yaml': compose, 'token.txt': 'hidden\n' });
}, 60_000);
afterAll(async () => {
  expect(await world.close()).toEqual([]);
}, 60_000);

const compose_ = async (...args: string[]): Promise<string> =>
  (await world.ok(['compose', ...args], { cwd })).stdout;

async function rows(): Promise<Row[]> {
  const text = (await compose_('ps', '-a', '--format', 'json')).trim();
  return text === ''
    ? []
    : text
        .split('\n')
        .map((line): Row => JSON.parse(line))
        .sort((a, b) => (a.Name < b.Name ? -1 : 1));
}

async function answer(): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}/`);
  return (await response.text()).trim();
}

/** Everything still exists, and can be managed. */
async function isWhole(before: readonly Row[]): Promise<void> {
  expect((await rows()).map((one) => `${one.ID} ${one.State}`)).toEqual(
    before.map((one) => `${one.ID} running`),
  );
  expect(await compose_('exec', '-T', 'web', 'cat', '/scratch/file', '/data/file')).toBe(
    'precious\nprecious\n',
  );
  expect(await compose_('exec', '-T', 'peer', 'wget', '-qO-', 'http://web')).toBe('hidden\n');
  expect(await answer()).toBe('hidden');
  await compose_('up', '-d');
  expect(
    (await rows()).map((one) => one.ID),
    '`up` of the same file recreates nothing',
  ).toEqual(before.map((one) => one.ID));
}

describe('the store is lost while containers are running', () => {
  test(
    '`store recover --rejoin`: they keep running with their network, and can be managed again',
    { timeout: 60_000 },
    async () => {
      await compose_('up', '-d');
      await compose_('exec', '-T', 'web', 'sh', '-c', 'echo precious | tee /scratch/file > /data/file');
      const before = await rows();
      await world.killDaemon();
      expect((await world.ok(['store', 'recover', '--rejoin'])).stderr).toContain('store restore FILE');
      await isWhole(before);
    },
  );

  test(
    'with an older copy of the store, newer containers keep running',
    { timeout: 60_000 },
    async () => {
      const store = join(world.dir, 'root', 'store');
      await world.killDaemon();
      cpSync(store, `${store}-older`, { recursive: true });
      await compose_('up', '-d', '--force-recreate');
      await compose_('exec', '-T', 'web', 'sh', '-c', 'echo precious | tee /scratch/file > /data/file');
      const before = await rows();
      await world.killDaemon();
      rmSync(store, { recursive: true });
      renameSync(`${store}-older`, store);
      await isWhole(before);
    },
  );

  test(
    'with a reboot in between: anonymous volumes are kept, and `up` restores everything',
    { timeout: 60_000 },
    async () => {
      await world.reboot();
      await world.ok(['store', 'recover', '--rejoin']);
      await eventually(rows, (found) =>
        found.some((one) => one.Name === 'kept-peer-1' && one.State === 'running'),
      );
      await compose_('up', '-d');
      expect(await compose_('exec', '-T', 'web', 'cat', '/scratch/file', '/data/file')).toBe(
        'precious\nprecious\n',
      );
      expect(await answer()).toBe('hidden');
    },
  );
});
