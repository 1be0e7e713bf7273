import { expect, test } from 'vitest';
import {
  hostAt,
  isRefusedBy,
  nextOrderMs,
  renewalMs,
  withFailure,
  withIssued,
  withNewOrder,
} from '../../src/cluster/certificates/order-times.ts';
import { type AcmeHost, letsEncrypt } from '../../src/model/ingress/certificate.ts';
import { fc } from '../property.ts';

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
const startMs = 100 * dayMs;
const privateCa = 'https://ca.test/directory';
const alone = (directory: string) => ({ directory, accountOrdersMs: [] });
const problem = (kind: string, notBeforeMs: number | null = null) => ({ kind, detail: '', notBeforeMs });
const certificate = (nowMs: number, lifetimeMs: number) => ({
  chain: '',
  privateKey: '',
  untilMs: nowMs + lifetimeMs,
  renewMs: renewalMs(nowMs + lifetimeMs, nowMs),
});

function mostWithin(timesMs: readonly number[], windowMs: number): number {
  let first = 0;
  return timesMs.reduce((most, ms, index) => {
    while ((timesMs[first] ?? ms) <= ms - windowMs) first += 1;
    return Math.max(most, index - first + 1);
  }, 0);
}

const step = fc.record({
  outcome: fc.constantFrom('issued', 'dns', 'unreachable', 'rateLimited', 'leader lost'),
  isRequested: fc.boolean(),
  lifetimeMs: fc.constantFrom(minuteMs, 6 * dayMs, 90 * dayMs),
  retryAfterMs: fc.integer({ min: 1, max: 7 * dayMs }),
});

test("whatever fails, and however often users ask, a host stays within Let's Encrypt's limits", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 80 }), (steps) => {
      let [host, nowMs, notBeforeMs] = [hostAt(undefined, letsEncrypt), startMs, 0];
      const [orders, certificates]: [number[], number[]] = [[], []];
      for (const { outcome, isRequested, lifetimeMs, retryAfterMs } of steps) {
        host = { ...host, isRequested };
        const dueMs = nextOrderMs(host, alone(letsEncrypt));
        expect(dueMs).toBeGreaterThanOrEqual(notBeforeMs);
        // It never gives up.
        expect(dueMs).toBeLessThanOrEqual(Math.max(nowMs + 7 * dayMs, host.issued?.renewMs ?? 0));
        nowMs = Math.max(nowMs, dueMs);
        if (host.order === null) {
          orders.push(nowMs);
          host = { ...withNewOrder(host, nowMs), order: { url: '', privateKey: '' } };
        }
        notBeforeMs = outcome === 'rateLimited' ? nowMs + retryAfterMs : 0;
        if (outcome === 'issued') {
          certificates.push(nowMs);
          host = withIssued(host, certificate(nowMs, lifetimeMs), nowMs);
        } else if (outcome !== 'leader lost')
          host = withFailure(host, problem(outcome, notBeforeMs), nowMs);
      }
      expect(mostWithin(orders, hourMs)).toBeLessThanOrEqual(4);
      expect(mostWithin(certificates, 7 * dayMs)).toBeLessThanOrEqual(5);
      expect(host.ordersMs.length + host.issuedMs.length).toBeLessThanOrEqual(17);
    }),
  );
});

test('a thousand hosts make at most 300 orders in three hours', () => {
  const accountOrdersMs: number[] = [];
  for (let count = 0; count < 1000; count += 1) {
    const dueMs = nextOrderMs(undefined, { directory: letsEncrypt, accountOrdersMs });
    accountOrdersMs.push(Math.max((accountOrdersMs.at(-1) ?? startMs) + 1000, dueMs));
  }
  expect(mostWithin(accountOrdersMs, 3 * hourMs)).toBe(300);
});

test.for([
  ['dns', [1, 5, 54, 60, 180, 360, 720, 1440, 1440]],
  ['unreachable', [1, 5, 54, 60, 60, 60, 60, 60, 60]],
] as const)('after failures of the kind %s, the waits are %j minutes', ([kind, minutes]) => {
  let [host, nowMs] = [hostAt(undefined, letsEncrypt), startMs];
  const waits = minutes.map(() => {
    host = withFailure(withNewOrder(host, nowMs), problem(kind), nowMs);
    const waitMs = nextOrderMs(host, alone(letsEncrypt)) - nowMs;
    nowMs += waitMs;
    return waitMs / minuteMs;
  });
  expect(waits).toEqual(minutes);
});

test.for([
  [90, 60],
  [45, 30],
  [6, 3],
] as const)('a certificate for %i days is renewed after %i', ([days, after]) => {
  const host = withIssued(hostAt(undefined, letsEncrypt), certificate(startMs, days * dayMs), startMs);
  expect(nextOrderMs(host, alone(letsEncrypt))).toBe(startMs + after * dayMs);
});

test('a private CA with certificates for an hour is asked every half hour', () => {
  let [host, nowMs] = [hostAt(undefined, privateCa), startMs];
  for (let count = 0; count < 20; count += 1) {
    host = withIssued(withNewOrder(host, nowMs), certificate(nowMs, hourMs), nowMs);
    nowMs = nextOrderMs(host, alone(privateCa));
  }
  expect(nowMs).toBe(startMs + 10 * hourMs);
});

test('another directory is asked at once, and the certificate stays until it has issued one', () => {
  const issued = certificate(startMs, 90 * dayMs);
  const known: AcmeHost = withIssued(hostAt(undefined, privateCa), issued, startMs);
  const failed = withFailure(known, problem('rateLimited', startMs + dayMs), startMs);
  expect(nextOrderMs(failed, alone(letsEncrypt))).toBe(0);
  expect(hostAt(failed, letsEncrypt)).toMatchObject({ issued, failure: null });
});

test("only Let's Encrypt is known to refuse reserved names", () => {
  const reserved = [
    'shop.test',
    'example.com',
    'shop.example.org',
    'nas.home.arpa',
    'db.internal',
    'intranet',
  ];
  expect(reserved.filter((host) => !isRefusedBy(letsEncrypt, host))).toEqual([]);
  expect(reserved.filter((host) => isRefusedBy(privateCa, host))).toEqual([]);
  expect(['contest.org', 'test.myexample.com'].filter((host) => isRefusedBy(letsEncrypt, host))).toEqual(
    [],
  );
});
