import { expect, test } from 'vitest';
import { identityOf, mergedClaims } from '../../src/server/web/oidc-claims.ts';

const google = 'https://accounts.google.com';
const verified = { email: 'Ann@shop.test', email_verified: true };
const userOf = (claims: object, groupsClaim = 'groups') =>
  identityOf(
    { sub: 'u1', ...claims },
    {
      groupsClaim,
      groups: { ops: 'deployer', 'boss@shop.test': 'admin' },
      emails: { '@shop.test': 'viewer', 'eve@shop.test': 'admin' },
    },
  );

test.for<[object, string, string, string?]>([
  [verified, 'viewer', 'oidc:Ann@shop.test'],
  [{ ...verified, email: 'EVE@shop.test' }, 'admin', 'oidc:EVE@shop.test'],
  [{ ...verified, iss: google, hd: 'shop.test' }, 'viewer', 'oidc:Ann@shop.test'],
  [{ groups: ['/ops'] }, 'deployer', 'oidc:u1'],
  [{ realm_access: { roles: ['ops'] } }, 'deployer', 'oidc:u1', 'realm_access.roles'],
  [{ 'https://a.test/roles': ['ops'] }, 'deployer', 'oidc:u1', 'https://a.test/roles'],
  [{ email: 'eve@shop.test', email_verified: false, groups: ['ops'] }, 'deployer', 'oidc:u1'],
])('the claims %j give the role %s to %s', ([claims, role, name, groupsClaim]) => {
  expect(userOf(claims, groupsClaim)).toMatchObject({ user: { name, role }, subject: 'u1' });
});

test.for<[object, string, string?]>([
  [{ email: 'eve@shop.test' }, 'has not verified'],
  [{ email: 'boss@shop.test', email_verified: false }, 'has not verified', 'email'],
  [{ ...verified, iss: google }, 'does not list the address'],
  [{ ...verified, email: 'ann@not-shop.test' }, 'does not list the address'],
  [{ groups: ['/berlin/ops'] }, 'groups of the account: /berlin/ops'],
  [{ _claim_names: { groups: 'src1' } }, 'more than 200'],
  [{}, 'ui.oidc.scopes'],
])('the claims %j are refused with the hint "%s"', ([claims, hint, groupsClaim]) => {
  expect(() => userOf(claims, groupsClaim)).toThrow(
    expect.objectContaining({ hint: expect.stringContaining(hint) }),
  );
});

test('an address is not verified by what the provider says about another one', () => {
  const [token, userinfo] = [{ email: 'eve@shop.test' }, verified];
  expect(userOf(mergedClaims(token, userinfo))).toMatchObject({ user: { role: 'viewer' } });
  expect(() => userOf(mergedClaims({ email_verified: true }, token))).toThrow('no group');
});
