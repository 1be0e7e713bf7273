import type { Permission } from '../../api/operation.ts';
import { inspectAccess } from '../../api/swarm.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { Secret } from '../../base/secret.ts';
import type { Manager } from '../../manager/manager.ts';
import { userOfToken } from '../../manager/users.ts';
import type { Links } from '../../membership/links.ts';
import { permissionOfRole, type User } from '../../model/user.ts';
import { createUserSecret, userTokenId } from '../../trust/access-token.ts';
import { hashOf } from '../../trust/join-token.ts';

/** What a token stands for. A token of `swarm access-token` has no user. */
export type Rights = { readonly permission: Permission; readonly user?: User | undefined };

type Parts = {
  readonly manager: Pick<Manager, 'records' | 'admission'> | null;
  readonly links: Links | null;
  readonly clock: Clock;
  readonly random: Random;
};

/** A token with open calls. `confirmedMs`: when the leader last confirmed it to a worker. */
type Watched = {
  readonly token: Secret;
  readonly calls: Map<AbortController, Rights>;
  confirmedMs: number;
  isAsking: boolean;
};

const recheckMs = 500;
const leaderMsMax = 3_000;
/** How long a worker's streams outlast its contact with the leader: longer than an election. */
const unconfirmedMsMax = 10_000;

/** On a manager. null if the token is invalid, has expired or was revoked. */
export function storedRights(
  { manager, links, clock }: Omit<Parts, 'random'>,
  token: Secret,
): Rights | null {
  if (manager === null) return null;
  if (userTokenId(token) !== undefined) {
    const user = userOfToken(manager.records.read(), token, clock.nowMs());
    return user && rightsOfUser(user);
  }
  const permission = links === null ? null : manager.admission.permissionOf(token);
  return permission && { permission };
}

export function rightsOfUser(user: User): Rights {
  return { permission: permissionOfRole[user.role], user };
}

export function isSameRights(a: Rights | null, b: Rights): boolean {
  const textOf = ({ permission, user }: Rights): string =>
    JSON.stringify([permission, user?.name, user?.projects]);
  return a !== null && textOf(a) === textOf(b);
}

/** Finds out what tokens permit on this node, and ends the calls of those that no longer do. */
export class Access {
  readonly #parts: Parts;
  /** Both by the hash of the token. */
  readonly #lent = new Map<string, User>();
  readonly #watched = new Map<string, Watched>();
  #isTicking = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** A token for a child process that works with the rights of a user. Only this manager's sockets accept it. */
  lend(user: User): { readonly token: Secret; readonly end: () => void } {
    const { text: token } = createUserSecret(this.#parts.random, { nowMs: 0, lifetimeMs: 0 });
    this.#lent.set(hashOf(token.reveal()), user);
    return { token, end: () => void this.#lent.delete(hashOf(token.reveal())) };
  }

  /** A worker asks the leader. null: the token is not valid. Errors: DAEMON_TOKEN_UNCHECKED. */
  async rightsOf(token: Secret): Promise<Rights | null> {
    const { manager, links } = this.#parts;
    if (manager !== null || links === null) {
      const lent = this.#lent.get(hashOf(token.reveal()));
      return lent === undefined ? storedRights(this.#parts, token) : rightsOfUser(lent);
    }
    const call = { token, signal: AbortSignal.timeout(leaderMsMax), warn: () => undefined };
    try {
      // NOTE: a worker always gets a way to send, and the response was checked against the declaration.
      return (await links.toLeader(inspectAccess, async (send) =>
        send?.(inspectAccess, {}, call),
      )) as Rights;
    } catch (cause) {
      if (isAppError(cause, 'DAEMON_NOT_PERMITTED')) return null;
      throw unchecked(cause);
    }
  }

  /** `revoked` is aborted, with an error for the user, once the token no longer has these rights. */
  watch(token: Secret, rights: Rights): { readonly revoked: AbortSignal; readonly release: () => void } {
    const key = hashOf(token.reveal());
    const watched = this.#watched.get(key) ?? {
      token,
      calls: new Map(),
      confirmedMs: 0,
      isAsking: false,
    };
    const call = new AbortController();
    watched.confirmedMs = this.#parts.clock.monotonicMs();
    watched.calls.set(call, rights);
    this.#watched.set(key, watched);
    if (!this.#isTicking) this.#tickLater();
    return { revoked: call.signal, release: () => void watched.calls.delete(call) };
  }

  #tickLater(): void {
    this.#isTicking = this.#watched.size > 0;
    const tick = (): void => {
      for (const [key, watched] of this.#watched)
        if (watched.calls.size === 0) this.#watched.delete(key);
        else if (!watched.isAsking) void this.#recheck(watched);
      this.#tickLater();
    };
    if (this.#isTicking) this.#parts.clock.after(recheckMs, tick, true);
  }

  async #recheck(watched: Watched): Promise<void> {
    const { clock } = this.#parts;
    // NOTE: a call that begins meanwhile may have newer rights than the answer.
    const calls = [...watched.calls];
    const end = (call: AbortController, reason: unknown): void => {
      watched.calls.delete(call);
      call.abort(reason);
    };
    watched.isAsking = true;
    try {
      const now = await this.rightsOf(watched.token);
      watched.confirmedMs = clock.monotonicMs();
      for (const [call, rights] of calls)
        if (!isSameRights(now, rights)) end(call, now === null ? invalidToken() : changedRights());
    } catch (error) {
      if (clock.monotonicMs() - watched.confirmedMs > unconfirmedMsMax)
        for (const [call] of calls) end(call, error);
    } finally {
      watched.isAsking = false;
    }
  }
}

export function invalidToken(): AppError {
  return new AppError({
    code: 'DAEMON_NOT_PERMITTED',
    message: 'the access token is invalid, has expired or was revoked',
    hint:
      'an admin creates another one: flotilla user token create NAME, or flotilla swarm access-token; ' +
      'to work without one, unset FLOTILLA_ACCESS_TOKEN',
  });
}

function changedRights(): AppError {
  return new AppError({
    code: 'DAEMON_NOT_PERMITTED',
    message: 'your role or your projects have changed',
    hint: 'run the command again',
  });
}

function unchecked(cause: unknown): AppError {
  const reason = isAppError(cause) ? cause.message : 'the leader does not respond';
  return new AppError({
    code: 'DAEMON_TOKEN_UNCHECKED',
    message: `this worker can't check the access token: ${reason}`,
    hint: 'to repair the node, work without a token: unset FLOTILLA_ACCESS_TOKEN',
    cause,
  });
}
