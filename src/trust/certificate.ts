import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  sign,
  X509Certificate,
} from 'node:crypto';
import { AppError } from '../base/app-error.ts';
import type { Random } from '../base/random.ts';
import { Secret } from '../base/secret.ts';
import { bits, boolean, element, integer, objectId, octets, sequence, set, time, utf8 } from './der.ts';

/**
 * The identity in a node's certificate. As in Swarm, it is the organization, organizational unit and common
 * name of the subject.
 */
export type NodeIdentity = {
  readonly clusterId: string;
  readonly role: NodeRole;
  readonly nodeId: string;
  /** The manager's member ID in the replicated store; null for workers. */
  readonly memberId: string | null;
};
export type NodeRole = 'manager' | 'worker';

/** Everything is PEM. */
export type KeyPair = { readonly publicKey: string; readonly privateKey: Secret };
export type CertificateAuthority = { readonly certificate: string; readonly privateKey: Secret };

type Validity = { readonly fromMs: number; readonly untilMs: number };

const dayMs = 24 * 60 * 60 * 1000;
const caMs = 20 * 365 * dayMs;
/** So that a node whose clock is behind can use its certificate immediately. */
export const backdatedMs = 60 * 60 * 1000;

/** Keys of nodes and CAs use the P-256 curve. */
export function createKeyPair(): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync('ec', {
    namedCurve: 'prime256v1',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  return { publicKey, privateKey: new Secret(privateKey) };
}

/** Creates a certificate authority (CA) for a cluster: a self-signed certificate, valid for 20 years. */
export function createCa(options: {
  readonly clusterId: string;
  readonly nowMs: number;
  readonly random: Random;
}): CertificateAuthority {
  const { publicKey, privateKey } = createKeyPair();
  const signer = { caKey: publicKey, signingKey: privateKey };
  return { certificate: signedCa({ ...options, publicKey, ...signer }), privateKey };
}

/**
 * The certificate of a new CA, signed by the old one: nodes that only know the old one accept certificates that
 * come with it.
 */
export function crossSign(options: {
  readonly clusterId: string;
  readonly old: CertificateAuthority;
  /** The new CA's own certificate. */
  readonly certificate: string;
  readonly nowMs: number;
  readonly random: Random;
}): string {
  const { old, certificate, ...rest } = options;
  return signedCa({
    ...rest,
    publicKey: publicKeyOf(certificate),
    caKey: publicKeyOf(old.certificate),
    signingKey: old.privateKey,
  });
}

function signedCa({
  clusterId,
  nowMs,
  ...rest
}: Pick<CertificateFields, 'publicKey' | 'caKey' | 'signingKey' | 'random'> & {
  readonly clusterId: string;
  readonly nowMs: number;
}): string {
  const name = nameOf([
    [organization, clusterId],
    [commonName, 'flotilla-ca'],
  ]);
  return signedAsCa({ ...rest, name, nowMs });
}

/** The certificate of a CA with this name, valid for 20 years. */
export function signedAsCa({
  name,
  nowMs,
  ...rest
}: Pick<CertificateFields, 'publicKey' | 'caKey' | 'signingKey' | 'random'> & {
  readonly name: Buffer;
  readonly nowMs: number;
}): string {
  return signed({
    ...rest,
    issuer: name,
    subject: name,
    validity: { fromMs: nowMs - backdatedMs, untilMs: nowMs + caMs },
    extensions: [
      extension('2.5.29.19', true, sequence(boolean(true))),
      // keyCertSign and cRLSign: bits 5 and 6.
      extension('2.5.29.15', true, bits(Buffer.from([0b0000_0110]), 1)),
    ],
  });
}

/** Errors: TRUST_BAD_KEY for keys other than those of `createKeyPair`. */
export function checkPublicKey(publicKey: string): void {
  try {
    const { asymmetricKeyDetails } = createPublicKey(publicKey);
    if (asymmetricKeyDetails?.namedCurve === 'prime256v1') return;
  } catch {
    // It is not a valid key.
  }
  throw new AppError({
    code: 'TRUST_BAD_KEY',
    message: 'the public key of the node must be an elliptic one on the curve P-256',
  });
}

type IssueOptions = {
  readonly ca: CertificateAuthority;
  readonly identity: NodeIdentity;
  readonly publicKey: string;
  readonly nowMs: number;
  readonly lifetimeMs: number;
  readonly random: Random;
};

/**
 * The certificate of a node, for both ends of a TLS connection. It is valid from an hour ago. Errors:
 * TRUST_BAD_KEY.
 */
export function issueCertificate(options: IssueOptions): string {
  const { ca, identity, nowMs } = options;
  checkPublicKey(options.publicKey);
  return signed({
    issuer: nameOf([
      [organization, identity.clusterId],
      [commonName, 'flotilla-ca'],
    ]),
    subject: nameOf([
      [organization, identity.clusterId],
      [organizationalUnit, identity.role],
      [commonName, identity.nodeId],
      ...(identity.memberId === null ? [] : ([[userId, identity.memberId]] as const)),
    ]),
    publicKey: options.publicKey,
    caKey: publicKeyOf(ca.certificate),
    signingKey: ca.privateKey,
    validity: { fromMs: nowMs - backdatedMs, untilMs: nowMs + options.lifetimeMs },
    extensions: [
      extension('2.5.29.19', true, sequence()),
      // digitalSignature: bit 0.
      extension('2.5.29.15', true, bits(Buffer.from([0b1000_0000]), 7)),
      // serverAuth, clientAuth
      extension(
        '2.5.29.37',
        false,
        sequence(objectId('1.3.6.1.5.5.7.3.1'), objectId('1.3.6.1.5.5.7.3.2')),
      ),
    ],
    random: options.random,
  });
}

/** The identity in a certificate's subject; null if it has another format. TLS checks the signature. */
export function identityOf(subject: {
  readonly O?: unknown;
  readonly OU?: unknown;
  readonly CN?: unknown;
  readonly UID?: unknown;
}): NodeIdentity | null {
  const { O: clusterId, OU: role, CN: nodeId, UID: memberId = null } = subject;
  if (typeof clusterId !== 'string' || typeof nodeId !== 'string' || nodeId === '') return null;
  if (memberId !== null && typeof memberId !== 'string') return null;
  return role === 'manager' || role === 'worker' ? { clusterId, role, nodeId, memberId } : null;
}

export function validityOf(certificate: string): Validity {
  const { validFromDate, validToDate } = new X509Certificate(certificate);
  return { fromMs: validFromDate.getTime(), untilMs: validToDate.getTime() };
}

/** SHA-256 of the CA certificates that a node trusts, hex. */
export function trustDigestOf(certificates: string): string {
  return createHash('sha256').update(certificates).digest('hex');
}

/** SHA-256 of the public key in a certificate: 50 base-36 digits. */
export function keyDigestOf(certificate: string): string {
  const hash = createHash('sha256')
    .update(spkiOf(publicKeyOf(certificate)))
    .digest('hex');
  return BigInt(`0x${hash}`).toString(36).padStart(50, '0');
}

/**
 * Checks a CA certificate from another machine. `null`: it doesn't have this key. NOTE: only `certificate` of the
 * result may be trusted: the given text could contain further certificates, which TLS would trust, too.
 */
export function caOf(
  given: string,
  keyDigest: string,
): { readonly clusterId: string; readonly certificate: string } | null {
  try {
    const first = new X509Certificate(given);
    const certificate = first.toString();
    if (keyDigestOf(certificate) !== keyDigest) return null;
    const clusterId = clusterIdOf(certificate);
    return clusterId === null ? null : { clusterId, certificate };
  } catch {
    // It is not a certificate.
    return null;
  }
}

/** The cluster that a certificate is for; null if it names none. */
export function clusterIdOf(certificate: string): string | null {
  return /^O=(\w+)$/m.exec(new X509Certificate(certificate).subject)?.[1] ?? null;
}

export function publicKeyOf(certificate: string): string {
  return new X509Certificate(certificate).publicKey.export({ type: 'spki', format: 'pem' }).toString();
}

function spkiOf(publicKey: string): Buffer {
  return createPublicKey(publicKey).export({ type: 'spki', format: 'der' });
}

export const organization = '2.5.4.10';
export const commonName = '2.5.4.3';
const organizationalUnit = '2.5.4.11';
const userId = '0.9.2342.19200300.100.1.1';

export function nameOf(parts: readonly (readonly [type: string, value: string])[]): Buffer {
  return sequence(...parts.map(([type, value]) => set(sequence(objectId(type), utf8(value)))));
}

export function extension(id: string, isCritical: boolean, value: Uint8Array): Buffer {
  return sequence(objectId(id), ...(isCritical ? [boolean(true)] : []), octets(value));
}

type CertificateFields = {
  readonly issuer: Buffer;
  readonly subject: Buffer;
  readonly publicKey: string;
  readonly caKey: string;
  readonly signingKey: Secret;
  readonly validity: Validity;
  readonly extensions: readonly Buffer[];
  readonly random: Random;
};

/**
 * X.509 version 3 (RFC 5280, 4.1), signed with ECDSA and SHA-256. `caKey`: public, to find the right one of
 * several CAs.
 */
export function signed(options: CertificateFields): string {
  const algorithm = sequence(objectId('1.2.840.10045.4.3.2'));
  const spki = spkiOf(options.publicKey);
  const { fromMs, untilMs } = options.validity;
  const content = sequence(
    element(0xa0, integer(Buffer.from([2]))),
    integer(options.random.bytes(16)),
    algorithm,
    options.issuer,
    sequence(time(fromMs), time(untilMs)),
    options.subject,
    spki,
    element(
      0xa3,
      sequence(
        ...options.extensions,
        extension('2.5.29.14', false, octets(keyIdOf(spki))),
        extension('2.5.29.35', false, sequence(element(0x80, keyIdOf(spkiOf(options.caKey))))),
      ),
    ),
  );
  const signature = sign('sha256', content, createPrivateKey(options.signingKey.reveal()));
  const base64 = sequence(content, algorithm, bits(signature)).toString('base64');
  return `-----BEGIN CERTIFICATE-----\n${base64.replace(/.{1,64}/g, '$&\n')}-----END CERTIFICATE-----\n`;
}

function keyIdOf(spki: Uint8Array): Buffer {
  return createHash('sha256').update(spki).digest().subarray(0, 20);
}
