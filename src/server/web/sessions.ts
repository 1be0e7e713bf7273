import { createHash } from 'node:crypto';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import { Secret } from '../../base/secret.ts';
import { type Permission, type Principal, root } from '../../model/access/user.ts';
import { parseAccessToken } from '../../trust/access-token.ts';

/** Who has signed in. Sessions are saved, so they only keep the ID of a token, which decides at each request. */
export type Identity =
  /** `subject`: OpenID's `sub`. Unlike a name or an address, it never passes to another account. */
  | { readonly kind: 'fixed'; readonly user: Principal; readonly subject?: string }
  | { readonly kind: 'tokenId'; readonly id: string };

/** What version 0.2.0 has also saved. */
type FormerIdentity =
  | { readonly kind: 'user'; readonly name: string; readonly permission: Permission }
  | { readonly kind: 'account'; readonly user: Principal }
  | { readonly kind: 'token'; readonly token: string };

/** `id`: a hash of the session's two secrets, so it can be stored. */
export type StoredSession = {
  readonly id: string;
  readonly identity: Identity;
  readonly expiresMs: number;
};

/**
 * Browsers send a cookie to every port of a host, and so to containers. The page keeps the key where only its own
 * origin can read it, and scripts can't read the cookie: a session needs both.
 */
export type SessionSecrets = { readonly cookie: string; readonly key: string };

/** What the page calls someone with a link from the socket. */
export const localUser = 'Local user';
export const sessionMs = 24 * 60 * 60_000;
const codeMs = 10 * 60_000;
/** Of sessions, and of codes. Beyond that, the oldest one ends. */
const countMax = 1000;

/** The sessions of browsers, and the codes of links that start one. */
export class Sessions {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #random: Pick<Random, 'bytes'>;
  readonly #sessions: Map<string, StoredSession>;
  readonly #codes = new Map<string, StoredSession>();

  constructor(
    clock: Pick<Clock, 'nowMs'>,
    random: Pick<Random, 'bytes'>,
    stored: readonly StoredSession[],
  ) {
    this.#clock = clock;
    this.#random = random;
    this.#sessions = new Map(
      stored.map((one) => [one.id, { ...one, identity: upgraded(one.identity) }]),
    );
  }

  createCode(identity: Identity): { readonly code: string; readonly expiresMs: number } {
    const code = this.#secret();
    return { code, expiresMs: this.#add(this.#codes, hashOf(code), identity, codeMs) };
  }

  /** A code works once. */
  redeem(code: string): Identity | null {
    const found = this.#valid(this.#codes.get(hashOf(code)));
    this.#codes.delete(hashOf(code));
    return found?.identity ?? null;
  }

  start(identity: Identity): SessionSecrets {
    const secrets = { cookie: this.#secret(), key: this.#secret() };
    this.#add(this.#sessions, hashOf(secrets.cookie, secrets.key), identity, sessionMs);
    return secrets;
  }

  find({ cookie, key }: SessionSecrets): StoredSession | null {
    return this.#valid(this.#sessions.get(hashOf(cookie, key)));
  }

  end(id: string): void {
    this.#sessions.delete(id);
  }

  all(): StoredSession[] {
    return [...this.#sessions.values()].filter((one) => this.#valid(one) !== null);
  }

  #add(known: Map<string, StoredSession>, id: string, identity: Identity, lifetimeMs: number): number {
    for (const one of known.values())
      if (this.#valid(one) === null || known.size >= countMax) known.delete(one.id);
    const expiresMs = this.#clock.nowMs() + lifetimeMs;
    known.set(id, { id, identity, expiresMs });
    return expiresMs;
  }

  #valid(found: StoredSession | undefined): StoredSession | null {
    return found !== undefined && found.expiresMs > this.#clock.nowMs() ? found : null;
  }

  #secret(): string {
    return Buffer.from(this.#random.bytes(32)).toString('base64url');
  }
}

/** In the audit log, an account of the OpenID provider can't pass for a stored user. */
export function accountOf(user: Principal, subject?: string): Identity {
  return {
    kind: 'fixed',
    user: { ...user, name: `oidc:${user.name}` },
    ...(subject === undefined ? {} : { subject }),
  };
}

/** null stands for root. */
export function identityOfToken(token: Secret | null): Identity {
  if (token === null) return { kind: 'fixed', user: root };
  return { kind: 'tokenId', id: parseAccessToken(token)?.id ?? '' };
}

function upgraded(saved: Identity | FormerIdentity): Identity {
  if (saved.kind === 'token') return identityOfToken(new Secret(saved.token));
  if (saved.kind === 'account') return accountOf(saved.user);
  if (saved.kind !== 'user') return saved;
  const { name, permission: role } = saved;
  return name === localUser
    ? { kind: 'fixed', user: { ...root, role } }
    : accountOf({ name, role, projects: null });
}

function hashOf(...secrets: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(secrets)).digest('hex');
}
