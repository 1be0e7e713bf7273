import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { pemContentsOf } from '../../src/base/pem.ts';
import { faultOf } from '../../src/trust/check-certificate.ts';
import { hostCertificate } from '../fakes/host-certificates.ts';
import { fc } from '../property.ts';

const { root, certificate, key, pem } = hostCertificate('shop.test');
const faultIn = (text: string, host = 'shop.test') =>
  faultOf(pemContentsOf(text), [host])?.message ?? null;

test.for([
  ['shop.localhost', 'shop.localhost'],
  ['*.shop.localhost', 'a.shop.localhost'],
  [`${'a'.repeat(63)}.shop.localhost`, `${'a'.repeat(63)}.shop.localhost`],
] as const)('OpenSSL accepts the internal certificate of %s', ([host, name]) => {
  const dir = mkdtempSync(join(tmpdir(), 'host-certificates-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const made = hostCertificate(host);
  writeFileSync(join(dir, 'root.pem'), made.root);
  const options = [
    '-x509_strict',
    '-purpose',
    'sslserver',
    '-verify_hostname',
    name,
    '-CAfile',
    'root.pem',
  ];
  const output = execFileSync('openssl', ['verify', ...options], { cwd: dir, input: made.certificate });
  expect(String(output)).toContain('OK');
});

test.for([
  ['chain, then key', pem],
  ['key first', key + certificate + root],
  [
    'a key in the older format',
    certificate + createPrivateKey(key).export({ type: 'sec1', format: 'pem' }),
  ],
  ["Windows' line ends and a byte order mark", `\uFEFF${pem.replaceAll('\n', '\r\n')}`],
  ['files joined without a line end', certificate.trimEnd() + key.trimEnd()],
  ['indentation and comments', `Bag Attributes\n${pem.replaceAll(/^/gm, '  ')}`],
] as const)('a secret may have %s', ([, text]) => {
  expect(faultIn(text)).toBeNull();
});

const locked = (type: 'pkcs8' | 'sec1') =>
  String(createPrivateKey(key).export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'x' }));
const short = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey;

test.for([
  ['has no certificate', key],
  ['has no certificate', ''],
  ['has no private key', certificate],
  ['has a damaged certificate', certificate + root.replace(/\n.*\n/, '\n') + key],
  ['has a damaged private key', certificate + key.replace(/\n.*\n/, '\n')],
  ['has several private keys', pem + key],
  ['has a private key that needs a passphrase', certificate + locked('pkcs8')],
  ['has a private key that needs a passphrase', certificate + locked('sec1')],
  ['has a key that is too short', certificate + String(short.export({ type: 'pkcs8', format: 'pem' }))],
  ['has its chain in the wrong order', root + certificate + key],
  [
    'has a private key that does not belong to its certificate',
    certificate + hostCertificate('shop.test').key,
  ],
  ['has a certificate for blog.test, which does not cover shop.test', hostCertificate('blog.test').pem],
] as const)('a secret that %s is refused', ([message, text]) => {
  expect(faultIn(text)).toBe(message);
});

test('a wildcard covers exactly one label', () => {
  const wildcard = hostCertificate('*.shop.test').pem;
  const hosts = ['a.shop.test', '*.shop.test', 'shop.test', 'a.b.shop.test'];
  expect(hosts.filter((host) => faultIn(wildcard, host) === null)).toEqual([
    'a.shop.test',
    '*.shop.test',
  ]);
});

test('no damage to a secret makes the check throw, or quote the key', async () => {
  await fc.assert(
    fc.property(fc.nat(pem.length), fc.nat(80), fc.string(), (at, length, inserted) => {
      const message = faultIn(pem.slice(0, at) + inserted + pem.slice(at + length));
      expect(message ?? '').not.toContain(key.split('\n')[2]);
    }),
  );
});
