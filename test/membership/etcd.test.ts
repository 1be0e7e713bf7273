import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { Secret } from '../../src/base/secret.ts';
import { firstIdentity } from '../../src/manager/store/identity.ts';
import { encodeAccess, EtcdDir } from '../../src/membership/etcd-dir.ts';
import { etcdQuorum } from '../../src/membership/etcd-quorum.ts';
import { accessOf, expiryMsOf, parseEtcdUrl, urlOf } from '../../src/membership/etcd-settings.ts';
import { realRandom } from '../../src/os/real-random.ts';
import { createCa, createKeyPair, validityOf } from '../../src/trust/certificate.ts';
import { steppedClock } from '../fakes/stepped-clock.ts';

describe('the URL of etcd', () => {
  test.for([
    ['etcd://one', 'etcd://one:2379/flotilla'],
    ['etcd://10.0.0.1:1,[2001:db8::1],10.0.0.1:1/', 'etcd://10.0.0.1:1,[2001:db8::1]:2379/flotilla'],
    ['etcd://a.example:12379/teams/shop-1/', 'etcd://a.example:12379/teams/shop-1'],
  ] as const)('%s is %s', ([given, whole]) => {
    expect(urlOf(parseEtcdUrl(given))).toBe(whole);
  });

  test.for([
    ['https://one:2379', 'begins with etcd://'],
    ['etcd://', '"" in etcd:// is not of the form HOST:PORT'],
    ['etcd://one,,two', '"" in'],
    ['etcd://one:70000', '"one:70000" in'],
    ['etcd://one,etcd://two', 'once for all endpoints'],
    ['etcd://one/a//b', 'the prefix "/a//b"'],
    ['etcd://one/a b', 'the prefix "/a b"'],
    [`etcd://${Array.from({ length: 17 }, (_, index) => `h${index}`).join()}`, 'more than 16'],
  ] as const)('%s is refused', ([given, reason]) => {
    expect(() => parseEtcdUrl(given)).toThrow(reason);
  });

  test.for(['etcd://root:hunter2@one', 'http://root:hunter2@one', 'etcd://one/a?password=hunter2'])(
    'the error does not repeat the password in %s',
    (given) => {
      expect(() => parseEtcdUrl(given)).toThrow(/^the URL of the store must not contain [a-z ,]+$/);
    },
  );

  test('every text is refused, or means the same as its normal form', () => {
    const parts = ['a', 'b.c', ':', '7', '2379', ',', '/', '[', ']', '::1', '-', ' ', 'é'];
    let [seed, accepted] = [1, 0];
    const next = (count: number): number => (seed = (seed * 48_271) % 0x7fff_ffff) % count;
    for (let round = 0; round < 3_000; round += 1) {
      const url = `etcd://${Array.from({ length: next(7) }, () => parts[next(parts.length)]).join('')}`;
      let parsed: ReturnType<typeof parseEtcdUrl>;
      try {
        parsed = parseEtcdUrl(url);
      } catch (error) {
        expect(error, url).toMatchObject({ code: 'DAEMON_BAD_REQUEST' });
        continue;
      }
      accepted += 1;
      expect(parseEtcdUrl(urlOf(parsed)), url).toEqual(parsed);
    }
    expect(accepted).toBeGreaterThan(200);
  });
});

describe('certificates for etcd', () => {
  const url = 'etcd://one';
  const made = createCa({ clusterId: 'c', nowMs: Date.now(), random: realRandom });
  const [certificate, privateKey] = [made.certificate, made.privateKey.reveal()];

  test('a certificate with its key is accepted, and its end is known', () => {
    const access = accessOf({ url, tls: { certificate, privateKey } });
    expect(expiryMsOf(access)).toBe(validityOf(certificate).untilMs);
    expect(JSON.stringify(access)).not.toContain('PRIVATE');
  });

  test.for([
    ['a CA that is a key', { ca: privateKey }, '(--store-ca) is no certificate'],
    ['a certificate alone', { certificate }, 'belong together'],
    ['swapped files', { certificate: privateKey, privateKey: certificate }, 'is no certificate'],
    ['a key that is none', { certificate, privateKey: 'key' }, 'is no unencrypted private key'],
    ['another key', { certificate, privateKey: createKeyPair().privateKey.reveal() }, 'does not belong'],
  ] as const)('refuses %s', ([, tls, reason]) => {
    expect(() => accessOf({ url, tls })).toThrow(reason);
  });
});

describe("the store's directory of a manager on etcd", () => {
  const settings = { url: 'etcd://one', login: { user: 'shop', password: 'hunter2' } };
  function created(): string {
    const dir = mkdtempSync(join(tmpdir(), 'etcd-dir-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const access = encodeAccess({ settings, key: new Secret('the data key') });
    EtcdDir.create(dir, { identity: firstIdentity(realRandom), access, unlockKey: null });
    return dir;
  }

  test('has no secret in plain text, and keeps its key when the settings change', () => {
    const dir = created();
    new EtcdDir(dir, null).saveSettings({ ...settings, url: 'etcd://two' });
    for (const name of readdirSync(dir))
      expect(readFileSync(join(dir, name), 'utf8')).not.toMatch(/hunter2|the data key/);
    const { access } = new EtcdDir(dir, null);
    expect([access.settings.url, access.key.reveal()]).toEqual(['etcd://two', 'the data key']);
  });

  test('only opens with the unlock key while it is locked', async () => {
    const dir = created();
    const key = await new EtcdDir(dir, null).lockKeys();
    expect(() => new EtcdDir(dir, null)).toThrow('is locked');
    new EtcdDir(dir, key).unlockKeys();
    expect(new EtcdDir(dir, null).access.settings).toEqual(settings);
  });

  test('names a damaged file', () => {
    const dir = created();
    writeFileSync(join(dir, 'etcd.json'), '{"format": 1, "sealed": "AAAA"}');
    expect(() => new EtcdDir(dir, null)).toThrow(`${dir}/etcd.json can't be read`);
  });
});

describe('a call that needs etcd', () => {
  const clock = steppedClock(10, 1);
  afterAll(() => clock[Symbol.dispose]());
  const down = new AppError({ code: 'MANAGER_STORE_UNAVAILABLE', message: 'etcd is down' });

  test('is not made while etcd is down', async () => {
    const during = etcdQuorum(() => down, clock).during(() => expect.unreachable());
    await expect(during).rejects.toBe(down);
  });

  test('waits for an election in etcd', async () => {
    const untilMs = clock.monotonicMs() + 1_000;
    const quorum = etcdQuorum(() => (clock.monotonicMs() < untilMs ? down : null), clock);
    expect(await quorum.during(async () => 'done')).toBe('done');
  });

  test('has an unknown outcome if etcd fails meanwhile', async () => {
    let problem: AppError | null = null;
    const during = etcdQuorum(() => problem, clock).during(() => new Promise(() => (problem = down)));
    await expect(during).rejects.toThrow('etcd is down. This change may still be made');
  });
});
