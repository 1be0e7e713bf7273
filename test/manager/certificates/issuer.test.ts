import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { ingressCertificates } from '../../../src/cluster/view/ingress-certificates.ts';
import { recordsOf } from '../../../src/cluster/state/records.ts';
import { allOf, type View } from '../../../src/cluster/state/view.ts';
import { internalRoot, renewNow } from '../../../src/manager/certificates/commands.ts';
import { acmeHosts, internalHosts, letsEncrypt } from '../../../src/model/ingress/certificate.ts';
import { dayMs } from '../../fakes/host-certificates.ts';
import { leader } from './leader.ts';

const host = 'shop.test';
const served = (view: View): string => ingressCertificates(view).certificates[0]?.pem ?? '';
const isInternal = (view: View): boolean =>
  new X509Certificate(served(view)).verify(new X509Certificate(internalRoot(view)).publicKey);
const never = new Promise<void>(() => undefined);
const dns = { kind: 'dns', detail: 'no A record', notBeforeMs: null };

test('routes without TLS write no record', async () => {
  const { route, store } = leader();
  await route({ host, tls: 'off' });
  expect(allOf(store.view(), 'record')).toEqual([]);
});

test.for([{ host: 'shop.localhost' }, { host: '*.shop.localhost' }, { host, tls: 'internal' }])(
  'the internal CA serves and renews %j',
  async (entry) => {
    const { route, store, ca, advance } = leader();
    await route(entry);
    const first = served(store.view());
    await advance(59 * dayMs);
    expect(served(store.view())).toBe(first);
    await advance(2 * dayMs);
    expect(served(store.view())).not.toBe(first);
    expect(isInternal(store.view())).toBe(true);
    expect([ca.orders, ingressCertificates(store.view()).acmeThumbprint]).toEqual([[], null]);
  },
);

test('a host has a certificate of the internal CA while its order is pending', async () => {
  const { route, store, ca, status } = leader();
  ca.at = () => never;
  await route({ host });
  expect(status(host)).toMatchObject({ source: 'acme', state: 'pending', problem: null });
  expect(isInternal(store.view())).toBe(true);
  expect(ingressCertificates(store.view()).acmeThumbprint).toHaveLength(43);
});

test.for(['before the order', 'after the order', 'before the validation', 'after the certificate'])(
  'a leader that is lost %s causes no second certificate',
  async (step) => {
    const { route, store, ca, advance } = leader();
    ca.at = async (now) => (now === step ? never : undefined);
    await route({ host });
    ca.at = async () => undefined;
    store.setLeader(false);
    store.setLeader(true);
    await advance();
    expect(ca.issued).toHaveLength(1);
    expect(ca.orders).toHaveLength(step === 'after the order' ? 2 : 1);
    expect(served(store.view())).toContain(ca.issued[0]);
  },
);

test('the back-off outlasts the leader, and a request skips it', async () => {
  const one = leader();
  const { route, store, ca, advance, status } = one;
  ca.problem = dns;
  await route({ host });
  expect(status(host)).toMatchObject({ state: 'failed', renewsMs: one.clock.nowMs() + 60_000 });
  expect(status(host)?.problem?.hint).toMatch(
    /DNS records of shop.test.*flotilla domain renew shop.test/,
  );
  store.setLeader(false);
  store.setLeader(true);
  await advance(59_000);
  expect(ca.orders).toHaveLength(1);
  await advance(1_000);
  expect(ca.orders).toHaveLength(2);
  await expect(renewNow(host, one)).rejects.toMatchObject({ code: 'TRUST_NOT_RENEWED' });
  ca.problem = null;
  expect(await renewNow(host, one)).toMatchObject({ state: 'valid', problem: null });
});

test("a request does not skip the CA's Retry-After", async () => {
  const one = leader();
  one.ca.problem = { kind: 'rateLimited', detail: '', notBeforeMs: one.clock.nowMs() + dayMs };
  await one.route({ host });
  one.ca.problem = null;
  await expect(renewNow(host, one)).rejects.toThrow('allows no order before');
  await one.advance(dayMs - 1);
  expect(one.ca.issued).toEqual([]);
  await one.advance(1);
  expect(one.ca.issued).toHaveLength(1);
});

test('a certificate is served on while its renewal fails', async () => {
  const { route, store, ca, advance, status } = leader();
  await route({ host });
  ca.problem = dns;
  await advance(61 * dayMs);
  expect(status(host)).toMatchObject({
    state: 'valid',
    problem: { message: expect.stringContaining('no A') },
  });
  await advance(30 * dayMs);
  expect(status(host)?.state).toBe('expired');
  expect(served(store.view())).toContain(ca.issued[0]);
  ca.problem = null;
  await advance(dayMs);
  expect(served(store.view())).toContain(ca.issued[1]);
});

test('an unused certificate is not renewed, returns with its route, and is removed after 30 days', async () => {
  const { route, store, ca, advance } = leader();
  await route({ host });
  await route();
  await advance(29 * dayMs);
  expect(ingressCertificates(store.view())).toEqual({ acmeThumbprint: null, certificates: [] });
  await route({ host });
  await advance(29 * dayMs);
  expect(served(store.view())).toContain(ca.issued[0]);
  await route();
  await advance(29 * dayMs);
  expect(recordsOf(store.view(), acmeHosts)).toHaveLength(1);
  await advance(dayMs);
  expect([...recordsOf(store.view(), acmeHosts), ...recordsOf(store.view(), internalHosts)]).toEqual([]);
  expect(ca.orders).toHaveLength(1);
});

test('each of many hosts is ordered once', async () => {
  const { route, ca, advance } = leader();
  const hosts = Array.from({ length: 30 }, (_, index) => `shop${index}.test`).sort();
  await route(...hosts.map((one) => ({ host: one })));
  await advance();
  expect(ca.orders.map((one) => one.host).sort()).toEqual(hosts);
  expect(ca.issued).toHaveLength(30);
  expect(ca.closed).toBeGreaterThan(0);
});

// The CA of these tests is in memory, whatever the directory is.
test("Let's Encrypt is not asked for a reserved name", async () => {
  const one = leader(letsEncrypt);
  await one.route({ host });
  expect(one.status(host)).toMatchObject({ state: 'failed', renewsMs: null });
  await expect(renewNow(host, one)).rejects.toMatchObject({
    hint: expect.stringContaining('tls: internal'),
  });
  expect(one.ca.orders).toEqual([]);
  expect(isInternal(one.store.view())).toBe(true);
});

test('a deployer only renews the certificates of their own projects', async () => {
  const one = leader();
  await one.route({ host, tls: 'internal' });
  const before = served(one.store.view());
  const as = (project: string) =>
    renewNow(host, one, { name: 'ann', role: 'deployer', projects: [project] });
  await expect(as('bank')).rejects.toMatchObject({ code: 'DAEMON_NOT_PERMITTED' });
  expect(served(one.store.view())).toBe(before);
  await as('shop');
  expect(served(one.store.view())).not.toBe(before);
});

test.for([
  [true, 0],
  [false, 1],
] as const)(
  'a name that leads elsewhere (certainly: %s) costs %i orders, and is ordered soon after it has moved',
  async ([isCertain, spent]) => {
    const { route, ca, advance, status } = leader(letsEncrypt);
    [ca.miss, ca.problem] = [{ detail: 'another server answers', isCertain }, dns];
    await route({ host: 'shop.acme.org' });
    for (let minute = 0; minute < 25; minute += 1) await advance(60_000);
    expect(ca.orders).toHaveLength(spent);
    expect(status('shop.acme.org')?.problem?.hint).toContain('point the DNS records');
    [ca.miss, ca.problem] = [null, null];
    await advance(30_000);
    expect(status('shop.acme.org')).toMatchObject({ state: 'valid', problem: null });
  },
);

test.for([1, 70])(
  "a leader that can't reach its own address tries one order when the name moves after %i minutes",
  async (minutes) => {
    const { route, ca, advance } = leader();
    [ca.miss, ca.problem] = [{ detail: 'it has no DNS record', isCertain: true }, dns];
    await route({ host });
    await advance(minutes * 60_000);
    const spent = ca.orders.length;
    ca.miss = { detail: 'port 80 does not answer', isCertain: false };
    for (let check = 0; check < 10; check += 1) {
      await advance(30_000);
      expect(ca.orders).toHaveLength(spent + 1);
    }
  },
);

test('a name that only the CA can reach is ordered on request, or after an hour', async () => {
  const one = leader();
  one.ca.miss = { detail: 'it has no DNS record', isCertain: true };
  await one.route({ host }, { host: 'other.test' });
  expect(await renewNow(host, one)).toMatchObject({ state: 'valid' });
  expect(one.ca.orders).toHaveLength(1);
  await one.advance(3_600_000);
  expect(one.status('other.test')?.state).toBe('valid');
});

test.for([
  [false, 1],
  [true, 2],
] as const)(
  'after an error of the CA that is final: %s, there are %i orders',
  async ([isFinal, count]) => {
    const { route, ca, advance } = leader();
    ca.problem = { kind: 'serverInternal', detail: '', notBeforeMs: null, isFinal };
    await route({ host });
    ca.problem = null;
    await advance(60_000);
    expect([ca.orders.length, ca.issued.length]).toEqual([count, 1]);
  },
);

test('retries leave an order for a request', async () => {
  const one = leader(letsEncrypt);
  one.ca.problem = dns;
  await one.route({ host: 'shop.acme.org' });
  for (let minute = 0; minute < 30; minute += 1) await one.advance(60_000);
  one.ca.problem = null;
  expect(await renewNow('shop.acme.org', one)).toMatchObject({ state: 'valid' });
});
