import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createNodeKeys, removeNodeKeys } from '../../src/net/overlay/node-keys.ts';
import type { NodeKeys } from '../../src/net/overlay/node-keys.ts';
import { realClock } from '../../src/os/real-clock.ts';

const dayMs = 24 * 3600 * 1000;
let dir: string;
let days = 0;
/** Each call is a new daemon. */
const keys = (): NodeKeys =>
  createNodeKeys({
    keyFile: join(dir, 'keys', 'key'),
    clock: { ...realClock, nowMs: () => Date.now() + days * dayMs },
  });

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
  days = 0;
});
afterEach(() => rmSync(dir, { recursive: true }));

test('a node makes its key once, and only root can read it', async () => {
  const own = keys();
  const [announced, used] = await Promise.all([own.announce(), own.use(null)]);
  expect(used.publicKey).toBe(announced);
  expect(await keys().announce()).toBe(announced);
  expect(statSync(join(dir, 'keys', 'key')).mode & 0o777).toBe(0o600);
});

test('a renewed key is announced first, and used once the other nodes expect it', async () => {
  const first = await keys().announce();
  days = 29;
  expect(await keys().announce()).toBe(first);
  days = 31;
  const second = await keys().announce();
  expect(second).not.toBe(first);
  expect(await keys().announce()).toBe(second);
  expect((await keys().use(first)).publicKey).toBe(first);
  expect((await keys().use(second)).publicKey).toBe(second);
  expect((await keys().use(null)).publicKey).toBe(second);
  expect(readdirSync(join(dir, 'keys'))).toEqual(['key']);
});

test('simultaneous callers announce the same renewed key', async () => {
  const own = keys();
  await own.announce();
  days = 31;
  const announced = await Promise.all([own.announce(), own.announce(), own.announce()]);
  expect(new Set(announced)).toEqual(new Set([await keys().announce()]));
});

test('the old key is not announced while the node changes to the new one', async () => {
  const own = keys();
  await own.announce();
  days = 31;
  const renewed = await own.announce();
  days = 0;
  const [used, announced] = await Promise.all([
    own.use(renewed),
    (async () => {
      while (existsSync(join(dir, 'keys', 'key.next'))) await setImmediate();
      return own.announce();
    })(),
  ]);
  expect([used.publicKey, announced]).toEqual([renewed, renewed]);
});

test('a key that the node does not have is ignored', async () => {
  const first = await keys().announce();
  expect((await keys().use('somebody else')).publicKey).toBe(first);
});

test('a node that has left its cluster has another key in the next one', async () => {
  const first = await keys().announce();
  days = 31;
  const next = await keys().announce();
  await removeNodeKeys(join(dir, 'keys', 'key'));
  expect(readdirSync(join(dir, 'keys'))).toEqual([]);
  expect([first, next]).not.toContain(await keys().announce());
});
