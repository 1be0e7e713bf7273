import { randomId } from '../base/ids.ts';
import type { Random } from '../base/random.ts';
import { Secret } from '../base/secret.ts';
import { hashOf, isSecretOf } from './join-token.ts';

/** `read` includes nothing else, `change` includes `read`, and `admin` everything. */
export const permissions = ['read', 'change', 'admin'] as const;
export type Permission = (typeof permissions)[number];

/** What the cluster stores of a token: nobody can use it. */
export type KnownAccess = {
  readonly id: string;
  readonly permission: Permission;
  /** SHA-256 of the secret, hex. */
  readonly secretHash: string;
  readonly expiresMs: number;
};

const pattern = /^FLTKA-1-([0-9a-z]{8})-([0-9a-z]{25})$/;

/**
 * Lets a user manage the cluster from a worker: `FLTKA-1-<id>-<secret>`. The worker's own certificate is not enough
 * for that. The secret has 129 bits.
 */
export function createAccess(options: {
  readonly permission: Permission;
  readonly expiresMs: number;
  readonly random: Random;
}): { readonly text: Secret; readonly known: KnownAccess } {
  const { permission, expiresMs, random } = options;
  const [id, secret] = [randomId(random).slice(0, 8), randomId(random)];
  return {
    text: new Secret(`FLTKA-1-${id}-${secret}`),
    known: { id, permission, secretHash: hashOf(secret), expiresMs },
  };
}

/** The valid token with this text; null if there is none. Compares in constant time. */
export function findAccess(
  known: readonly KnownAccess[],
  given: Secret,
  nowMs: number,
): KnownAccess | null {
  const [, id, secret = ''] = pattern.exec(given.reveal().trim()) ?? [];
  const found = known.find((one) => one.id === id && one.expiresMs > nowMs);
  return found !== undefined && isSecretOf(found, new Secret(secret)) ? found : null;
}

export function includesPermission(given: Permission, needed: Permission): boolean {
  return permissions.indexOf(given) >= permissions.indexOf(needed);
}

/** What the cluster stores of a user's token. */
export type KnownUserToken = {
  readonly id: string;
  readonly secretHash: string;
  readonly createdMs: number;
  readonly expiresMs: number;
};

const userPattern = /^FLTKU-1-([0-9a-z]{10})-([0-9a-z]{25})$/;

/** `FLTKU-1-<id>-<secret>`. The ID is no secret: lists and the audit log show it. */
export function createUserSecret(
  random: Random,
  { nowMs, lifetimeMs }: { readonly nowMs: number; readonly lifetimeMs: number },
): { readonly text: Secret; readonly known: KnownUserToken } {
  const [id, secret] = [randomId(random).slice(-10), randomId(random)];
  return {
    text: new Secret(`FLTKU-1-${id}-${secret}`),
    known: { id, secretHash: hashOf(secret), createdMs: nowMs, expiresMs: nowMs + lifetimeMs },
  };
}

/** undefined if this is not the token of a user. */
export function userTokenId(token: Secret): string | undefined {
  return userPattern.exec(token.reveal().trim())?.[1];
}

/** Compares in constant time. */
export function isUserToken(known: KnownUserToken, given: Secret): boolean {
  return isSecretOf(known, new Secret(userPattern.exec(given.reveal().trim())?.[2] ?? ''));
}
