import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseConfig } from '../../src/daemon/config.ts';
import { noProxies } from '../../src/os/outbound/proxy-rules.ts';
import { createOidc } from '../../src/server/web/oidc.ts';
import {
  entra,
  google,
  keycloak,
  type OidcProfile,
  oidcProvider,
  tenantId,
} from '../fakes/oidc-profiles.ts';

// The provider warns of its settings for development.
vi.spyOn(console, 'warn').mockReturnValue();

const origin = 'https://ops.test';

/** Signs in as a browser would. Out: `NAME ROLE`, or the hint of the refusal. All requests go to loopback. */
async function signIn(
  profile: OidcProfile,
  given: object,
  claims: Record<string, unknown>,
  secret = profile.clientSecret,
): Promise<string> {
  const callback = `${origin}/auth/oidc/callback`;
  const server = createServer(oidcProvider(profile, { callback, claimsOf: () => claims }));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const dir = mkdtempSync(`${tmpdir()}/oidc-`);
  onTestFinished(() => {
    server.close();
    rmSync(dir, { recursive: true });
  });
  writeFileSync(`${dir}/secret`, `${secret}\n`);
  const send = (url: string, init: RequestInit = {}) => {
    const { host, pathname, search } = new URL(url, profile.issuer);
    const headers = {
      ...(init.headers as object),
      'x-forwarded-host': host,
      'x-forwarded-proto': 'https',
    };
    const { port } = server.address() as AddressInfo;
    return fetch(`http://127.0.0.1:${port}${pathname}${search}`, {
      ...init,
      headers,
      redirect: 'manual',
    });
  };
  const client = {
    issuer: profile.issuer,
    clientId: profile.clientId,
    clientSecretFile: `${dir}/secret`,
  };
  const { ui } = parseConfig(JSON.stringify({ ui: { oidc: { ...client, ...given } } }), 'config.json');
  const oidc = createOidc(ui.oidc!, origin, noProxies, (_, url, init) => send(url, init));

  const cookies = new Map<string, string>();
  const browse = async (url: string, form?: string): Promise<string> => {
    const cookie = [...cookies.values()].join('; ');
    const post = form === undefined ? {} : { method: 'POST', body: new URLSearchParams(form) };
    const response = await send(url, { headers: { cookie }, ...post });
    for (const one of response.headers.getSetCookie()) cookies.set(one.split('=')[0], one.split(';')[0]);
    return response.headers.get('location') ?? expect.unreachable(await response.text());
  };
  const { url, pending } = await oidc.begin();
  let next = await browse(url);
  for (const form of ['prompt=login&login=u1', 'prompt=consent'])
    next = await browse(await browse(next, form));
  return oidc.finish(new URL(next).search, pending).then(
    (identity) => ('user' in identity ? `${identity.user.name} ${identity.user.role}` : ''),
    (error) => `${error.message}: ${error.hint}`,
  );
}

const emails = { '@shop.test': 'viewer', 'boss@shop.test': 'admin' };
const [ann, boss] = ['ann@shop.test', 'boss@shop.test'];

test.for<[string, Record<string, unknown>, string]>([
  [
    'an account of the Workspace',
    { email: ann, email_verified: true, hd: 'shop.test' },
    `oidc:${ann} viewer`,
  ],
  ['a listed address', { email: boss, email_verified: true, hd: 'shop.test' }, `oidc:${boss} admin`],
  [
    'a private account with an address at work',
    { email: ann, email_verified: true },
    'cluster: ui.oidc.emails does not list',
  ],
  ['an unverified address', { email: boss, email_verified: false }, 'has not verified'],
])('Google: %s', async ([, claims, expected]) => {
  expect(await signIn(google, { emails }, claims)).toContain(expected);
});

const group = '93e8f556-8661-4955-87b6-890bc043c30f';
const member = { tid: tenantId, preferred_username: ann };
const groups = { [group]: 'deployer' };
const roles = { groupsClaim: 'roles', groups: { Admin: 'admin' } };
const shared = { issuer: 'https://login.microsoftonline.com/organizations/v2.0' };
const overage = {
  _claim_names: { groups: 'src1' },
  _claim_sources: { src1: { endpoint: 'https://graph.test' } },
};

test.for<[string, object, Record<string, unknown>, string]>([
  ['a group by its ID', { groups }, { groups: [group] }, `oidc:${ann} deployer`],
  ['a role of the application', roles, { roles: ['Admin'] }, `oidc:${ann} admin`],
  ['more than 200 groups', { groups }, overage, 'more than 200'],
  ['an address in a verified domain', { emails }, { email: boss, xms_edov: true }, `oidc:${boss} admin`],
  [
    'an address that somebody has typed',
    { emails },
    { email: boss, xms_edov: false },
    'has not verified',
  ],
  ['an address without xms_edov', { emails }, { email: boss }, 'optional claim xms_edov'],
  ['such an address as a name', { groups }, { email: boss, groups: [group] }, `oidc:${ann} deployer`],
  [
    'such an address as a group',
    { groupsClaim: 'email', groups: { [boss]: 'admin' } },
    { email: boss },
    'has not verified',
  ],
  ['a role that any tenant can give', { ...shared, ...roles }, { roles: ['Admin'] }, "your tenant's ID"],
  [
    'a verified address in any tenant',
    { ...shared, emails },
    { email: ann, xms_edov: true },
    `oidc:${ann} viewer`,
  ],
])('Entra ID: %s', async ([, settings, claims, expected]) => {
  expect(await signIn(entra, settings, { ...member, ...claims })).toContain(expected);
});

const ops = { groups: { ops: 'deployer' } };

test.for<[string, object, Record<string, unknown>, string]>([
  ['a group with its full path', ops, { groups: ['/ops'] }, `oidc:${ann} deployer`],
  [
    'a subgroup of the same name',
    ops,
    { groups: ['/berlin/ops'] },
    'groups of the account: /berlin/ops',
  ],
  [
    'a realm role',
    { ...ops, groupsClaim: 'realm_access.roles' },
    { realm_access: { roles: ['ops'] } },
    'deployer',
  ],
  [
    'a new account, whose address is not verified',
    ops,
    { groups: ['/ops'], preferred_username: 'ann', email_verified: false },
    'oidc:ann deployer',
  ],
  [
    'such an account whose username is an address',
    ops,
    { groups: ['/ops'], preferred_username: boss, email_verified: false },
    'oidc:u1 deployer',
  ],
  [
    'realm roles that are only in the access token',
    { ...ops, groupsClaim: 'realm_access.roles' },
    {},
    'add that claim to the ID token',
  ],
  ['no mapper for groups', ops, {}, 'has sent no groups in the claim groups'],
  [
    'an address that the user has changed',
    { emails },
    { email: boss, email_verified: false },
    'has not verified',
  ],
])('Keycloak: %s', async ([, settings, claims, expected]) => {
  expect(await signIn(keycloak, settings, { email: ann, email_verified: true, ...claims })).toContain(
    expected,
  );
});

test('another provider that does not decode Basic credentials accepts usual IDs and secrets', async () => {
  const profile = { ...keycloak, clientSecret: 'open-sesame_1.~', isBasicLiteral: true };
  expect(await signIn(profile, ops, { groups: ['ops'] })).toBe('oidc:u1 deployer');
});

test('a provider that only takes the secret in the body gets it there', async () => {
  expect(await signIn({ ...keycloak, isPostOnly: true }, ops, { groups: ['ops'] })).toBe(
    'oidc:u1 deployer',
  );
});

test.for([google, keycloak])('a wrong secret is reported in the words of $issuer', async (profile) => {
  expect(await signIn(profile, ops, {}, 'wrong')).toContain(
    '(invalid_client: client authentication failed)',
  );
});
