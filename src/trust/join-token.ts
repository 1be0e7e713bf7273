import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { AppError } from '../base/app-error.ts';
import { randomId } from '../base/ids.ts';
import type { Random } from '../base/random.ts';
import { Secret } from '../base/secret.ts';
import type { NodeRole } from './certificate.ts';

/**
 * Admits a machine to the cluster: `FLTKN-1-worker-<id>-<secret>-<digest>`. The secret has 129 bits. The
 * digest is that of the CA's public key, so that the machine can authenticate the manager before it sends the
 * secret.
 */
export type JoinToken = {
  readonly role: NodeRole;
  readonly id: string;
  readonly secret: Secret;
  readonly caDigest: string;
};

/** What the cluster stores of a token: nobody can join with it. */
export type KnownToken = {
  readonly id: string;
  readonly role: NodeRole;
  /** SHA-256 of the secret, hex. */
  readonly secretHash: string;
  readonly expiresMs: number;
};

const pattern = /^FLTKN-1-(manager|worker)-([0-9a-z]{8})-([0-9a-z]{25})-([0-9a-z]{50})$/;

export function createToken(options: {
  readonly role: NodeRole;
  readonly caDigest: string;
  readonly expiresMs: number;
  readonly random: Random;
}): { readonly text: Secret; readonly known: KnownToken } {
  const { role, caDigest, expiresMs, random } = options;
  const [id, secret] = [randomId(random).slice(0, 8), randomId(random)];
  return {
    text: new Secret(`FLTKN-1-${role}-${id}-${secret}-${caDigest}`),
    known: { id, role, secretHash: hashOf(secret), expiresMs },
  };
}

/** A token that can be shown again, because its secret follows from its ID and the key of the CA. */
export function derivedToken(
  { id, role, expiresMs }: Omit<KnownToken, 'secretHash'>,
  ca: { readonly digest: string; readonly key: Secret },
): ReturnType<typeof createToken> {
  const mac = createHmac('sha256', ca.key.reveal()).update(`join ${role} ${id} ${expiresMs}`);
  const secret = BigInt(`0x${mac.digest('hex')}`)
    .toString(36)
    .padStart(25, '0')
    .slice(-25);
  return {
    text: new Secret(`FLTKN-1-${role}-${id}-${secret}-${ca.digest}`),
    known: { id, role, secretHash: hashOf(secret), expiresMs },
  };
}

/** Errors: TRUST_BAD_TOKEN; the message doesn't contain the token. */
export function parseToken(text: string): JoinToken {
  const [, role, id = '', secret = '', caDigest = ''] = pattern.exec(text.trim()) ?? [];
  if (role === 'manager' || role === 'worker') return { role, id, secret: new Secret(secret), caDigest };
  const isNewer = /^FLTKN-(?!1-)\d+-/.test(text);
  throw new AppError({
    code: 'TRUST_BAD_TOKEN',
    message: isNewer
      ? 'the join token is from a newer version of Flotilla'
      : 'this is not a valid join token',
    hint: isNewer
      ? 'install the version that the managers have'
      : 'copy all of it: `flotilla swarm join-token worker` (or `manager`) on a manager prints the command',
  });
}

/** Compares in constant time. */
export function isSecretOf(known: Pick<KnownToken, 'secretHash'>, secret: Secret): boolean {
  return timingSafeEqual(Buffer.from(known.secretHash), Buffer.from(hashOf(secret.reveal())));
}

/** SHA-256, hex: enough for random secrets. */
export function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}
