import type { IncomingMessage, ServerResponse } from 'node:http';
import { isSameRights, type Rights, rightsOfUser } from '../../actions/access/access.ts';
import type { Audit } from '../../actions/access/audit.ts';
import { type Session, signIn } from '../../api/web.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { isRecord } from '../../base/record.ts';
import { Secret } from '../../base/secret.ts';
import { unnamed } from '../../model/audit.ts';
import { isLimited, type User } from '../../model/user.ts';
import { userTokenId } from '../../trust/access-token.ts';
import { atMost, readJsonBody } from '../../wire/request-body.ts';
import { Attempts } from './attempts.ts';
import { cookieHeader, cookiesOf } from './browser-rules.ts';
import type { Oidc } from './oidc.ts';
import { type Identity, localUser, sessionMs, type Sessions, type StoredSession } from './sessions.ts';

export type SignInOptions = {
  readonly sessions: Sessions;
  /** Resolves when the sessions would survive a restart of the daemon. */
  readonly save: () => Promise<void>;
  /** What an access token permits. null: it is not valid. */
  readonly rightsOf: (token: Secret) => Rights | null;
  readonly userOfTokenId: (id: string) => User | null;
  /** False on a single node without users. */
  readonly acceptsTokens: () => boolean;
  readonly audit: Pick<Audit, 'note'>;
  readonly cookieName: string;
  readonly isSecure: boolean;
  readonly oidc: Oidc | null;
  readonly clock: Clock;
  readonly log: Log;
};

/** Someone who has signed in. `session`: null for the bearer of a token. */
export type Visitor = Rights & {
  readonly name: string;
  readonly token: Secret | null;
  readonly session: StoredSession | null;
};

const pendingCookie = '__Host-flotilla-oidc';

/** Finds out who sends a request to one listener, and serves the requests that start and end sessions. */
export class SignIn {
  readonly #options: SignInOptions;
  readonly #attempts: Attempts;

  constructor(options: SignInOptions) {
    this.#options = options;
    this.#attempts = new Attempts(options.clock);
  }

  /** `key`: that of a session. Errors: DAEMON_NOT_SIGNED_IN, DAEMON_TOO_MANY_ATTEMPTS. */
  require(request: IncomingMessage, key: unknown): Visitor {
    const { authorization } = request.headers;
    if (authorization !== undefined)
      return this.#attempt(request, () => ({
        kind: 'token',
        token: authorization.replace(/^Bearer /i, ''),
      })).visitor;
    const visitor = this.find(request, key);
    if (visitor === null) throw notSignedIn('you are not signed in, or your session has ended');
    return visitor;
  }

  find(request: IncomingMessage, key: unknown): Visitor | null {
    const { sessions, cookieName } = this.#options;
    if (typeof key !== 'string') return null;
    const [session] = cookiesOf(request, cookieName).flatMap(
      (cookie) => sessions.find({ cookie, key }) ?? [],
    );
    return session === undefined ? null : this.#visitorOf(session.identity, session);
  }

  /** Whether a visitor of an earlier request could still make it. */
  isValid(visitor: Visitor): boolean {
    const { session, token } = visitor;
    const { sessions, rightsOf } = this.#options;
    if (session !== null && !sessions.all().includes(session)) return false;
    if (session !== null) return isSameRights(this.#visitorOf(session.identity, session), visitor);
    return token === null || isSameRights(rightsOf(token), visitor);
  }

  /** GET, POST and DELETE of the session. */
  async serveSession(request: IncomingMessage, response: ServerResponse): Promise<Session> {
    const { sessions, save, log } = this.#options;
    const present = this.find(request, request.headers[signIn.keyHeader]);
    if (request.method === 'GET') return this.#describe(present);
    if (request.method === 'DELETE') {
      if (present?.session == null) return this.#describe(null);
      sessions.end(present.session.id);
      await save();
      response.setHeader('set-cookie', this.#cookie('', 0));
      return this.#describe(null);
    }
    const body = await readJsonBody(atMost(request, 4096));
    const { code, token } = isRecord(body) ? body : {};
    const { identity, visitor } = this.#attempt(request, () =>
      typeof token === 'string'
        ? { kind: 'token', token }
        : sessions.redeem(typeof code === 'string' ? code : ''),
    );
    if (present?.session != null) sessions.end(present.session.id);
    const id = visitor.token === null ? undefined : userTokenId(visitor.token);
    const { cookie, key } = sessions.start(id === undefined ? identity : { kind: 'tokenId', id });
    await save();
    log.info('ui.signed-in', {
      name: visitor.name,
      permission: visitor.permission,
      from: addressOf(request),
    });
    const user = visitor.user?.name ?? (visitor.token === null ? unnamed.socket : unnamed.swarmToken);
    this.#options.audit.note({ user, from: addressOf(request), action: 'sign in', outcome: 'done' });
    response.setHeader('set-cookie', this.#cookie(cookie, sessionMs));
    return { ...this.#describe(visitor), key };
  }

  /** Redirects to the provider, and from there back to the page, with the code of a link or with an error. */
  async serveOidc(request: IncomingMessage, response: ServerResponse, url: URL): Promise<void> {
    const { oidc, sessions } = this.#options;
    const redirect = (location: string, pending: string): void => {
      const lifetimeMs = pending === '' ? 0 : 10 * 60_000;
      // The provider's site sends the browser back, so a strict cookie would be left out.
      const cookie = cookieHeader(pendingCookie, pending, {
        lifetimeMs,
        isSecure: true,
        sameSite: 'Lax',
      });
      response.writeHead(303, { location, 'set-cookie': cookie }).end();
    };
    try {
      if (oidc === null) throw notSignedIn('no OpenID provider is configured');
      this.#attempts.check(addressOf(request));
      if (url.pathname === signIn.oidcPath) {
        const { url: location, pending } = await oidc.begin();
        return redirect(location, pending);
      }
      const identity = await oidc.finish(url.search, cookiesOf(request, pendingCookie)[0] ?? '');
      redirect(`/#code=${sessions.createCode(identity).code}`, '');
    } catch (error) {
      if (!isAppError(error)) throw error;
      this.#noteFailure(request, error.message);
      redirect(
        `/#${new URLSearchParams({ error: error.message, hint: error.hint ?? '' }).toString()}`,
        '',
      );
    }
  }

  #attempt(
    request: IncomingMessage,
    identify: () => Identity | null,
  ): { readonly identity: Identity; readonly visitor: Visitor } {
    this.#attempts.check(addressOf(request));
    const identity = identify();
    const visitor = identity && this.#visitorOf(identity, null);
    if (identity !== null && visitor !== null) return { identity, visitor };
    const message =
      identity === null
        ? 'this link has expired or was already used'
        : 'the access token is invalid, has expired or was revoked';
    this.#noteFailure(request, message);
    throw notSignedIn(message);
  }

  #noteFailure(request: IncomingMessage, reason: string): void {
    const { log, audit } = this.#options;
    const from = addressOf(request);
    if (!this.#attempts.noteFailure(from)) return;
    log.warn('ui.sign-in-failed', { from, reason });
    audit.note({ user: unnamed.unknown, from, action: 'sign in', outcome: 'refused', detail: reason });
  }

  #visitorOf(identity: Identity, session: StoredSession | null): Visitor | null {
    if (identity.kind === 'token') {
      const token = new Secret(identity.token);
      const rights = this.#options.rightsOf(token);
      return rights && { ...rights, name: rights.user?.name ?? 'Access token', token, session };
    }
    if (identity.kind === 'tokenId') {
      const user = this.#options.userOfTokenId(identity.id);
      return user && { ...rightsOfUser(user), name: user.name, token: null, session };
    }
    if (identity.kind === 'account')
      return {
        ...rightsOfUser(ofProvider(identity.user)),
        name: identity.user.name,
        token: null,
        session,
      };
    const { name, permission } = identity;
    // No rules apply to it: `permission` alone limits the session.
    const user = name === localUser ? undefined : ofProvider({ name, role: 'admin', projects: null });
    return { name, permission, user, token: null, session };
  }

  #describe(visitor: Visitor | null): Session {
    const { acceptsTokens, oidc } = this.#options;
    const limits = isLimited(visitor?.user)
      ? { role: visitor.user.role, projects: visitor.user.projects }
      : {};
    const user = visitor && { name: visitor.name, permission: visitor.permission, ...limits };
    return { user, acceptsTokens: acceptsTokens(), hasOidc: oidc !== null };
  }

  #cookie(value: string, lifetimeMs: number): string {
    const { cookieName, isSecure } = this.#options;
    return cookieHeader(cookieName, value, { lifetimeMs, isSecure, sameSite: 'Strict' });
  }
}

/** In the audit log, an account of the provider can't pass for a stored user. */
function ofProvider(user: User): User {
  return { ...user, name: `oidc:${user.name}` };
}

export function addressOf({ socket }: IncomingMessage): string {
  return (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '');
}

function notSignedIn(message: string): AppError {
  return new AppError({
    code: 'DAEMON_NOT_SIGNED_IN',
    message,
    hint: 'set FLOTILLA_ACCESS_TOKEN to a token from `flotilla user token create USER`; `flotilla ui` prints a new link',
  });
}
