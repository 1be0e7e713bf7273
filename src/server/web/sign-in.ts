import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Access } from '../../actions/access/access.ts';
import type { Audit } from '../../actions/access/audit.ts';
import { type Session, signIn } from '../../api/web.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { isRecord } from '../../base/record.ts';
import { Secret } from '../../base/secret.ts';
import { unnamed } from '../../model/access/audit.ts';
import { hasSameRights, isLimited, permissionOf, type Principal } from '../../model/access/user.ts';
import { checkAccessToken } from '../../trust/access-token.ts';
import { authorizationOf } from '../../wire/http-server.ts';
import { atMost, readJsonBody } from '../../wire/request-body.ts';
import { Attempts } from './attempts.ts';
import { cookieHeader, cookiesOf } from './browser-rules.ts';
import type { Oidc } from './oidc.ts';
import {
  type Identity,
  identityOfToken,
  localUser,
  sessionMs,
  type Sessions,
  type StoredSession,
} from './sessions.ts';

export type SignInOptions = {
  readonly sessions: Sessions;
  /** Resolves when the sessions would survive a restart of the daemon. */
  readonly save: () => Promise<void>;
  readonly holderOf: Access['holderOf'];
  /** Where other machines sign in, if they can. */
  readonly networkUrl: () => string | undefined;
  /** False on a single node without users. */
  readonly acceptsTokens: () => boolean;
  /** Only on the published web UI. Out: a new token; null if the invitation is not valid. */
  readonly redeemInvitation?: (code: string) => Promise<Secret | null>;
  readonly audit: Pick<Audit, 'note'>;
  readonly cookieName: string;
  readonly isSecure: boolean;
  readonly oidc: Oidc | null;
  readonly clock: Clock;
  readonly log: Log;
};

/** Someone who has signed in. `session`: null for the bearer of a token. */
export type Visitor = {
  readonly user: Principal;
  readonly identity: Identity;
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
    const token = authorizationOf(request);
    if (token !== null) return this.#attempt(request, token);
    const visitor = this.find(request, key);
    if (visitor === null) throw notSignedIn(request, 'you are not signed in, or your session has ended');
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
  isValid({ user, identity, session }: Visitor): boolean {
    if (session !== null && !this.#options.sessions.all().includes(session)) return false;
    return hasSameRights(this.#visitorOf(identity, session)?.user, user);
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
    const { code, token, invitation } = isRecord(body) ? body : {};
    // People also paste the whole line that sets FLOTILLA_ACCESS_TOKEN.
    const proof = typeof token === 'string' ? new Secret(/FLTK[\w-]+/.exec(token)?.[0] ?? '') : code;
    const issued = typeof invitation === 'string' ? await this.#redeem(request, invitation) : undefined;
    const visitor = this.#attempt(request, issued ?? proof);
    if (present?.session != null) sessions.end(present.session.id);
    const { cookie, key } = sessions.start(visitor.identity);
    await save();
    const [{ user, identity }, from] = [visitor, addressOf(request)];
    log.info('ui.signed-in', { name: shownName(user), permission: permissionOf(user), from });
    this.#options.audit.note({
      user: user.name,
      from,
      action: issued === undefined ? 'sign in' : 'accept invitation',
      ...(identity.kind === 'fixed' && identity.subject !== undefined
        ? { detail: `sub ${identity.subject}` }
        : {}),
      outcome: 'done',
    });
    response.setHeader('set-cookie', this.#cookie(cookie, sessionMs));
    return { ...this.#describe(visitor), key, token: issued?.reveal() };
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
      if (oidc === null) throw notSignedIn(request, 'no OpenID provider is configured');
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

  async #redeem(request: IncomingMessage, invitation: string): Promise<Secret> {
    this.#attempts.check(addressOf(request));
    const token = (await this.#options.redeemInvitation?.(invitation)) ?? null;
    if (token !== null) return token;
    const message = 'this invitation has expired or was already used';
    this.#noteFailure(request, message);
    throw new AppError({
      code: 'DAEMON_NOT_SIGNED_IN',
      message,
      hint: 'ask an admin for a new invitation',
    });
  }

  /** `proof`: a token, or else the code of a link. */
  #attempt(request: IncomingMessage, proof: unknown): Visitor {
    const { sessions, holderOf } = this.#options;
    this.#attempts.check(addressOf(request));
    const isToken = proof instanceof Secret;
    const identity = isToken
      ? checkAccessToken(proof, holderOf) && identityOfToken(proof)
      : sessions.redeem(typeof proof === 'string' ? proof : '');
    const visitor = identity && this.#visitorOf(identity, null);
    if (visitor !== null) return visitor;
    const message =
      identity === null && !isToken
        ? 'this link has expired or was already used'
        : 'the access token is invalid, has expired or was revoked';
    this.#noteFailure(request, message);
    throw notSignedIn(request, message);
  }

  #noteFailure(request: IncomingMessage, reason: string): void {
    const { log, audit } = this.#options;
    const from = addressOf(request);
    if (!this.#attempts.noteFailure(from)) return;
    log.warn('ui.sign-in-failed', { from, reason });
    audit.note({ user: unnamed.unknown, from, action: 'sign in', outcome: 'refused', detail: reason });
  }

  #visitorOf(identity: Identity, session: StoredSession | null): Visitor | null {
    const user = identity.kind === 'fixed' ? identity.user : this.#options.holderOf(identity.id)?.user;
    return user === undefined ? null : { user, identity, session };
  }

  #describe(visitor: Visitor | null): Session {
    const { acceptsTokens, oidc, networkUrl } = this.#options;
    const methods = { acceptsTokens: acceptsTokens(), hasOidc: oidc !== null };
    if (visitor === null) return { user: null, ...methods };
    const { user } = visitor;
    const limits = isLimited(user) ? { role: user.role, projects: user.projects } : {};
    const shown = { name: shownName(user), permission: permissionOf(user), ...limits };
    return { user: shown, ...methods, networkUrl: networkUrl() };
  }

  #cookie(value: string, lifetimeMs: number): string {
    const { cookieName, isSecure } = this.#options;
    return cookieHeader(cookieName, value, { lifetimeMs, isSecure, sameSite: 'Strict' });
  }
}

function shownName({ name }: Principal): string {
  if (name === unnamed.socket) return localUser;
  return name === unnamed.swarmToken ? 'Access token' : name.replace(/^oidc:/, '');
}

export function addressOf({ socket }: IncomingMessage): string {
  return (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '');
}

function notSignedIn({ url }: IncomingMessage, message: string): AppError {
  const hint =
    url === signIn.sessionPath
      ? 'ask an admin for a new token, or run `sudo flotilla ui` on the server for a new link'
      : 'set FLOTILLA_ACCESS_TOKEN to a token from `flotilla user token create USER`; `flotilla ui` prints a new link';
  return new AppError({ code: 'DAEMON_NOT_SIGNED_IN', message, hint });
}
