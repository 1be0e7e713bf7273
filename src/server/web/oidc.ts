import * as client from 'openid-client';
import { signIn } from '../../api/web.ts';
import { AppError } from '../../base/app-error.ts';
import { readTextIfThere } from '../../os/files.ts';
import type { Identity } from './sessions.ts';
import type { OidcSettings } from './settings.ts';

/** Signing in with an OpenID provider: the authorization code flow with PKCE. Errors: DAEMON_NOT_SIGNED_IN. */
export type Oidc = {
  /** `pending`: the browser keeps it until it returns. */
  readonly begin: () => Promise<{ readonly url: string; readonly pending: string }>;
  readonly finish: (query: string, pending: string) => Promise<Identity>;
};

export function createOidc(settings: OidcSettings, origin: string): Oidc {
  const callback = `${origin}${signIn.oidcCallbackPath}`;
  let discovered: Promise<client.Configuration> | null = null;
  const withProvider = async <T>(step: (provider: client.Configuration) => Promise<T>): Promise<T> => {
    discovered ??= discover(settings).catch((error: unknown) => {
      discovered = null;
      throw error;
    });
    try {
      return await step(await discovered);
    } catch (cause) {
      throw cause instanceof AppError ? cause : failed(settings, cause);
    }
  };
  return {
    begin: () =>
      withProvider(async (provider) => {
        const [state, nonce, verifier] = [
          client.randomState(),
          client.randomNonce(),
          client.randomPKCECodeVerifier(),
        ];
        const url = client.buildAuthorizationUrl(provider, {
          redirect_uri: callback,
          scope: settings.scopes.join(' '),
          state,
          nonce,
          code_challenge: await client.calculatePKCECodeChallenge(verifier),
          code_challenge_method: 'S256',
        });
        return { url: url.href, pending: [state, nonce, verifier].join('.') };
      }),
    finish: (query, pending) =>
      withProvider(async (provider) => {
        const [expectedState = '', expectedNonce = '', pkceCodeVerifier = ''] = pending.split('.');
        const checks = { expectedState, expectedNonce, pkceCodeVerifier, idTokenExpected: true };
        const tokens = await client.authorizationCodeGrant(
          provider,
          new URL(`${callback}${query}`),
          checks,
        );
        const claims = tokens.claims() ?? { sub: '' };
        // Some providers only tell the groups when they are asked.
        const isComplete =
          settings.groupsClaim in claims || !provider.serverMetadata().userinfo_endpoint;
        const more = isComplete
          ? {}
          : await client.fetchUserInfo(provider, tokens.access_token, claims.sub);
        return identityOf({ ...more, ...claims }, settings);
      }),
  };
}

/** From the least to the most. */
const ranks = ['viewer', 'read', 'deployer', 'change', 'admin'] as const;

/**
 * The user gets the highest role of their groups, in the projects of the groups that have it. Errors:
 * DAEMON_NOT_SIGNED_IN without any.
 */
export function identityOf(
  claims: Readonly<Record<string, unknown>>,
  { groups, groupsClaim }: Pick<OidcSettings, 'groups' | 'groupsClaim'>,
): Identity {
  const own = new Set([claims[groupsClaim]].flat());
  const granted = Object.entries(groups)
    .filter(([group]) => own.has(group))
    .map(([, grant]) => (typeof grant === 'string' ? { role: grant, projects: null } : grant));
  const role = ranks.findLast((rank) => granted.some((one) => one.role === rank));
  const names = [claims['email'], claims['preferred_username'], claims['sub']];
  const name = names.find((one) => typeof one === 'string') ?? '';
  if (role === 'viewer' || role === 'deployer') {
    const lists = granted.filter((one) => one.role === role).map((one) => one.projects);
    const projects = lists.includes(null)
      ? null
      : [...new Set(lists.flatMap((one) => one ?? []))].sort();
    return { kind: 'account', user: { name, role, projects } };
  }
  if (role !== undefined) return { kind: 'user', name, permission: role };
  throw new AppError({
    code: 'DAEMON_NOT_SIGNED_IN',
    message: `${name} is in no group that may use this cluster`,
    hint: `the setting ui.oidc.groups lists them; they are read from the claim ${groupsClaim}`,
  });
}

async function discover({
  issuer,
  clientId,
  clientSecretFile,
}: OidcSettings): Promise<client.Configuration> {
  const secret = clientSecretFile === null ? undefined : await readTextIfThere(clientSecretFile);
  if (secret === null) throw new Error(`${clientSecretFile} does not exist`);
  const authentication = secret === undefined ? client.None() : client.ClientSecretBasic(secret.trim());
  // The settings only accept plain HTTP on loopback.
  const execute = issuer.startsWith('http:') ? [client.allowInsecureRequests] : [];
  return client.discovery(new URL(issuer), clientId, undefined, authentication, {
    execute,
    timeout: 10,
  });
}

function failed({ issuer }: OidcSettings, cause: unknown): AppError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  const code = cause instanceof Error && 'error' in cause ? ` (${String(cause.error)})` : '';
  return new AppError({
    code: 'DAEMON_NOT_SIGNED_IN',
    message: `signing in with ${issuer} has failed: ${reason}${code}`,
    hint: 'try again; if it keeps failing, compare the setting ui.oidc with the client at the provider',
    cause,
  });
}
