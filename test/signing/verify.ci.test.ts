import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { Secret } from '../../src/base/secret.ts';
import { cosign, type Signature, type Signer } from '../../src/model/supply-chain/signature.ts';
import { readPrivateKey, readPublicKey } from '../../src/signing/keys.ts';
import { signImage } from '../../src/signing/sign.ts';
import { checkSigner, verifyImage } from '../../src/signing/verify.ts';
import { fc } from '../property.ts';
import { asAttestation, privateSigstore } from './keyless.ts';

const digest = `sha256:${'a'.repeat(64)}`;
const image = { name: 'app', repository: 'registry.test/app', digest };
const newKeys = () => generateKeyPairSync('ec', { namedCurve: 'P-256' });
const signerOf = (key: KeyObject): Signer => ({
  kind: 'key',
  publicKey: String(key.export({ format: 'pem', type: 'spki' })),
});
const [ours, theirs] = [newKeys(), newKeys()];
const sigstore = await privateSigstore();

describe.for(['bundle', 'legacy'] as const)('in the format %s', (format) => {
  const signed = signImage(ours.privateKey, image, format);

  test.for([
    ['ECDSA', ours],
    ['P-384', generateKeyPairSync('ec', { namedCurve: 'P-384' })],
    ['P-521', generateKeyPairSync('ec', { namedCurve: 'P-521' })],
    ['Ed25519', generateKeyPairSync('ed25519')],
    ['RSA', generateKeyPairSync('rsa', { modulusLength: 2048 })],
  ] as const)('a signature with %s counts among those of others', ([, { privateKey, publicKey }]) => {
    const signatures = [
      signImage(theirs.privateKey, image, format),
      signImage(privateKey, image, format),
    ];
    const signers = [signerOf(newKeys().publicKey), signerOf(publicKey)];
    expect(verifyImage(image, signatures, signers)).toEqual({
      signer: signers[1],
      format,
      identity: null,
    });
  });

  test("another key's signature, or one of another image, does not count", () => {
    expect(() => verifyImage(image, [signed], [signerOf(theirs.publicKey)])).toThrow('expected key');
    const other = { ...image, digest: `sha256:${'b'.repeat(64)}` };
    expect(() => verifyImage(other, [signed], [signerOf(ours.publicKey)])).toThrow('for another image');
  });

  const identity = 'https://github.com/org/app/.github/workflows/ci.yml@refs/heads/main';
  const issuer = 'https://token.actions.githubusercontent.com';
  const trusted = { kind: 'identity', identity, issuer, trustedRoot: sigstore.trustedRoot } as const;
  const keyless = (who = {}) => sigstore.sign(digest, { identity, issuer, format, ...who });

  test('a keyless signature counts for its identity, and for a pattern of all of it', async () => {
    const signatures = [await keyless()];
    expect(verifyImage(image, signatures, [trusted]).identity).toBe(identity);
    const pattern = { ...trusted, isPattern: true, identity: 'https://github\\.com/org/app/.*' };
    expect(verifyImage(image, signatures, [pattern]).identity).toBe(identity);
  });

  test.for([
    ['a longer name', { identity: `${identity}-two` }, {}],
    ['a name that ends with it', { identity: `https://evil.test/${identity}` }, {}],
    ['a name with a letter in place of a dot', { identity: identity.replace('ci.yml', 'cixyml') }, {}],
    ['another issuer', { issuer: 'https://accounts.evil.test' }, {}],
    ['a pattern for a part of it', {}, { isPattern: true, identity: 'org/app' }],
    ['a pattern with alternatives for parts', {}, { isPattern: true, identity: 'https://github|main' }],
  ] as const)('a keyless signature does not count with %s', async ([, who, signer]) => {
    const signatures = [await keyless(who)];
    expect(() => verifyImage(image, signatures, [{ ...trusted, ...signer }])).toThrow('it was made by');
  });

  test('a keyless signature needs its log entry and a trusted authority', async () => {
    const [unlogged, logged] = [await keyless({ isLogged: false }), await keyless()];
    expect(() => verifyImage(image, [unlogged], [trusted])).toThrow('expected 1 timestamps');
    const withPublicRoot = { kind: 'identity', identity, issuer } as const;
    expect(() => verifyImage(image, [logged], [withPublicRoot])).toThrow('no valid one');
    expect(() => verifyImage(image, [signed], [trusted])).toThrow('made with a key');
  });
});

test.for([
  ['P-384', 'sha384', true],
  ['P-384', 'sha256', true],
  ['P-521', 'sha512', true],
  ['P-256', 'sha1', false],
] as const)('a signature with %s and %s counts: %s', ([namedCurve, hash, counts]) => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve });
  const own = signImage(privateKey, image, 'legacy');
  if (own.format !== 'legacy') expect.unreachable();
  const signature = sign(hash, Buffer.from(own.payloadBase64, 'base64'), privateKey).toString('base64');
  const signed = { ...own, annotations: { [cosign.signatureAnnotation]: signature } };
  const verify = () => verifyImage(image, [signed], [signerOf(publicKey)]);
  if (counts) expect(verify().format).toBe('legacy');
  else expect(verify).toThrow('expected key');
});

test('a key of a type that cosign does not use is refused as such', () => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'secp256k1' });
  expect(() => checkSigner(signerOf(publicKey))).toThrow('has the type secp256k1');
  expect(() => signImage(privateKey, image, 'bundle')).toThrow('has the type secp256k1');
});

test('an attestation by the right key is no signature', () => {
  const signed = signImage(ours.privateKey, image, 'bundle');
  const attestation = asAttestation(signed.format === 'bundle' ? signed.bundle : '', ours.privateKey);
  expect(() => verifyImage(image, [attestation], [signerOf(ours.publicKey)])).toThrow('attestation');
});

test('whatever a registry returns as a signature is refused with the same code', async () => {
  const signatures: fc.Arbitrary<Signature> = fc.oneof(
    fc.record({ format: fc.constant('bundle' as const), bundle: fc.oneof(fc.json(), fc.string()) }),
    fc.record({
      format: fc.constant('legacy' as const),
      payloadBase64: fc.json().map((one) => Buffer.from(one).toString('base64')),
      annotations: fc.dictionary(fc.string(), fc.string()),
    }),
  );
  await fc.assert(
    fc.property(fc.array(signatures, { maxLength: 3 }), (some) => {
      expect(() => verifyImage(image, some, [signerOf(ours.publicKey)])).toThrow(
        expect.objectContaining({ code: 'SIGNING_NOT_VERIFIED' }),
      );
    }),
  );
});

test.for([
  { identity: 'a)|(b', isPattern: true },
  { identity: '' },
  { identity: 'a', issuer: '' },
  { identity: 'a', trustedRoot: '{}' },
  { identity: 'a', trustedRoot: 'no JSON' },
])('the signer %j is refused', (given) => {
  expect(() => checkSigner({ kind: 'identity', issuer: 'https://issuer.test', ...given })).toThrow(
    expect.objectContaining({ code: 'SIGNING_BAD_KEY' }),
  );
});

test('a key of OpenSSL opens with its password only, and is never taken for a public key', async () => {
  const how = { format: 'pem', type: 'pkcs8' } as const;
  const pem = String(ours.privateKey.export({ ...how, cipher: 'aes-256-cbc', passphrase: 'right' }));
  const open = (password: string) => readPrivateKey(pem, 'a.key', async () => new Secret(password));
  expect((await open('right')).equals(ours.privateKey)).toBe(true);
  await expect(open('wrong')).rejects.toThrow("a.key can't be decrypted");
  expect(() => readPublicKey(String(ours.privateKey.export(how)), 'a.key')).toThrow('not a public key');
});
