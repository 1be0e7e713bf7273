import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Clock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { OwnMembership, writeMembership } from '../../src/membership/membership.ts';
import { keepCertificate } from '../../src/membership/renewal.ts';
import { realRandom as random } from '../../src/os/real-random.ts';
import { createCa, createKeyPair, issueCertificate, validityOf } from '../../src/trust/certificate.ts';

const dayMs = 24 * 60 * 60 * 1000;
const identity = { clusterId: 'c', nodeId: 'n', role: 'worker' as const, memberId: null };
let dir = '';
let nowMs = 0;
let timers: { readonly atMs: number; readonly run: () => void }[] = [];
const clock: Clock = {
  nowMs: () => nowMs,
  monotonicMs: () => nowMs,
  sleep: () => new Promise(() => undefined),
  after: (ms, run) => {
    const timer = { atMs: nowMs + ms, run };
    timers.push(timer);
    return () => void (timers = timers.filter((one) => one !== timer));
  },
};

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'renewal-'));
  nowMs = Date.parse('2030-01-01');
  timers = [];
});
// A renewal that has begun still writes its files.
afterEach(() => rm(dir, { recursive: true, force: true, maxRetries: 10 }));

function elapse(ms: number): void {
  nowMs += ms;
  const due = timers.filter((one) => one.atMs <= nowMs);
  timers = timers.filter((one) => one.atMs > nowMs);
  for (const timer of due) timer.run();
}

async function member(): Promise<{
  readonly membership: OwnMembership;
  readonly renew: (publicKey: string) => Promise<string>;
}> {
  const ca = createCa({ clusterId: 'c', nowMs, random });
  const issue = (publicKey: string): string =>
    issueCertificate({ ca, identity, publicKey, nowMs, lifetimeMs: 7 * dayMs, random });
  const { publicKey, privateKey } = createKeyPair();
  await writeMembership(dir, {
    identity,
    credentials: { certificate: issue(publicKey), privateKey, ca: ca.certificate },
    listenAddress: '0.0.0.0:2377',
    advertiseAddress: '10.0.0.2:2377',
    managers: ['10.0.0.1:2377'],
    store: null,
  });
  const membership = await OwnMembership.open(dir, null);
  if (membership === null) throw new Error('there is no membership');
  return { membership, renew: async (key) => issue(key) };
}

function renewed(membership: OwnMembership): Promise<void> {
  return new Promise((resolve) => membership.onChange(() => resolve()));
}

test('a certificate and its key are renewed after half of the lifetime, and saved', async () => {
  const { membership, renew } = await member();
  const before = membership.now.credentials;
  const stop = keepCertificate({ membership, clock, log: silentLog, renew });
  elapse(3 * dayMs);
  expect(membership.now.credentials).toBe(before);
  const done = renewed(membership);
  elapse(dayMs);
  await done;
  const { certificate, privateKey } = membership.now.credentials;
  expect(validityOf(certificate).untilMs).toBe(nowMs + 7 * dayMs);
  expect(privateKey.reveal()).not.toBe(before.privateKey.reveal());
  await membership.update({});
  expect((await OwnMembership.open(dir, null))?.now.credentials.certificate).toBe(certificate);
  stop();
});

test.for([
  [4, 60_000],
  [30, 1_000],
] as const)('a renewal that fails after %i days is tried again after %i ms', async ([days, retryMs]) => {
  const { membership, renew } = await member();
  nowMs += days * dayMs;
  let tries = 0;
  const failed = Promise.withResolvers<void>();
  const log = { ...silentLog, warn: () => failed.resolve() };
  const stop = keepCertificate({
    membership,
    clock,
    log,
    renew: (key) => {
      tries += 1;
      return tries === 1 ? Promise.reject(new Error('nobody is there')) : renew(key);
    },
  });
  await failed.promise;
  const done = renewed(membership);
  elapse(retryMs - 1);
  expect(tries).toBe(1);
  elapse(1_000);
  await done;
  expect(tries).toBe(2);
  stop();
});

test('a certificate that expired while the machine was suspended is renewed within a second', async () => {
  const { membership, renew } = await member();
  let suspendedMs = 0;
  const suspending = { ...clock, nowMs: () => nowMs + suspendedMs };
  const asked: string[] = [];
  const stop = keepCertificate({
    membership,
    clock: suspending,
    log: silentLog,
    renew: (key) => {
      asked.push(key);
      return renew(key);
    },
  });
  suspendedMs = 10 * dayMs;
  elapse(1_000);
  expect(asked).toHaveLength(1);
  stop();
  await renewed(membership);
  await membership.update({});
});

test('nothing is written after the node has left the cluster', async () => {
  const { membership } = await member();
  await membership.remove({ withStore: false });
  await membership.update({ managers: ['10.0.0.3:2377'] });
  expect(await OwnMembership.open(dir, null)).toBe(null);
});
