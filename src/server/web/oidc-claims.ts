import { AppError } from '../../base/app-error.ts';
import { isRecord } from '../../base/record.ts';
import { ranks } from '../../model/access/user.ts';
import { accountOf, type Identity } from './sessions.ts';
import type { Grant, OidcSettings } from './settings.ts';

type Claims = Readonly<Record<string, unknown>>;
type Rules = Pick<OidcSettings, 'groups' | 'groupsClaim' | 'emails'> & {
  /** Entra ID's `common` or `organizations`. The admin of any tenant can give its accounts any groups and roles. */
  readonly isAnyTenant?: boolean;
};

/**
 * The user gets the highest role of their groups and their address, in the projects of those that have it. Errors:
 * DAEMON_NOT_SIGNED_IN without any.
 */
export function identityOf(given: Claims, rules: Rules): Identity {
  const isVerified = verificationOf(given);
  const { email, preferred_username: username, sub } = given;
  // An address that the provider says nothing about can name an account, but grants nothing.
  // Keycloak calls the address of each new account unverified. Its username is a name, unless it may be that address.
  const plainName = String(username).includes('@') ? undefined : username;
  const names =
    isVerified === null
      ? [username, email, sub]
      : isVerified
        ? [email, username, sub]
        : [plainName, sub];
  const name = names.find((one) => typeof one === 'string') ?? '';
  const claims = {
    ...given,
    email: isVerified === true ? email : undefined,
    preferred_username: isVerified === false ? undefined : username,
  };
  const own = rules.isAnyTenant === true ? [] : groupsIn(claims, rules);
  const granted = [
    ...Object.entries(rules.groups).flatMap(([group, grant]) => (own.includes(group) ? [grant] : [])),
    ...grantsOfAddress(claims, rules),
  ].map((grant) => (typeof grant === 'string' ? { role: grant, projects: null } : grant));
  const role = ranks.findLast((rank) => granted.some((one) => one.role === rank));
  if (role === undefined)
    throw new AppError({
      code: 'DAEMON_NOT_SIGNED_IN',
      message: `${name} is in no group that may use this cluster`,
      hint: refusalHint(given, own, rules),
    });
  const lists = granted.filter((one) => one.role === role).map((one) => one.projects);
  const projects = lists.includes(null) ? null : [...new Set(lists.flatMap((one) => one ?? []))].sort();
  return accountOf({ name, role, projects }, String(sub));
}

/** null: the provider does not say. Entra ID only says it in its optional claim `xms_edov`. */
function verificationOf({ email_verified: standard, xms_edov: entra }: Claims): boolean | null {
  const said = standard ?? entra;
  return said === undefined ? null : said === true || said === 'true';
}

/** Whether an ID token has all that the rules ask about. */
export function isComplete(claims: Claims, { groups, groupsClaim, emails }: Rules): boolean {
  const needsAddress = emails !== undefined || groupsClaim === 'email';
  return (
    (Object.keys(groups).length === 0 || claimAt(claims, groupsClaim) !== undefined) &&
    (!needsAddress || (claims['email'] !== undefined && verificationOf(claims) !== null))
  );
}

/** The ID token takes precedence. An address and its verification always come from the same source. */
export function mergedClaims(token: Claims, userinfo: Claims): Claims {
  const isOfToken =
    token['email'] !== undefined && (verificationOf(token) !== null || userinfo['email'] === undefined);
  const { email, email_verified, xms_edov } = isOfToken ? token : userinfo;
  return { ...userinfo, ...token, email, email_verified, xms_edov };
}

/** A name with dots can also lead into nested objects, as Keycloak's `realm_access.roles` does. */
function claimAt(claims: Claims, name: string): unknown {
  if (Object.hasOwn(claims, name)) return claims[name];
  return name
    .split('.')
    .reduce<unknown>((found, key) => (isRecord(found) ? found[key] : undefined), claims);
}

/** Keycloak's full path `/ops` is also the group `ops`; `/berlin/ops` is not. */
function groupsIn(claims: Claims, { groupsClaim }: Rules): string[] {
  const groups = [claimAt(claims, groupsClaim)].flat().filter((one) => typeof one === 'string');
  return [...new Set(groups.flatMap((one) => [one, one.replace(/^\/(?=[^/]+$)/, '')]))];
}

function grantsOfAddress({ email, iss, hd }: Claims, { emails = {} }: Rules): Grant[] {
  if (typeof email !== 'string') return [];
  const address = email.toLowerCase();
  // Anybody can keep a private Google account under a former address at work. Only `hd` says that the company owns it.
  const domain = /^(https:\/\/)?accounts\.google\.com$/.test(String(iss))
    ? hd
    : address.split('@').at(-1);
  const keys = [address, ...(typeof domain === 'string' ? [`@${domain}`] : [])];
  return Object.entries(emails).flatMap(([key, grant]) =>
    keys.includes(key.toLowerCase()) ? [grant] : [],
  );
}

function refusalHint(
  claims: Claims,
  own: readonly string[],
  { groups, groupsClaim, emails, isAnyTenant }: Rules,
): string {
  const ofAddress =
    verificationOf(claims) === true
      ? 'ui.oidc.emails does not list the address'
      : `the provider has not verified the address${'tid' in claims ? ' with the optional claim xms_edov' : ''}`;
  if (emails !== undefined && Object.keys(groups).length === 0) return ofAddress;
  const more = emails !== undefined || groupsClaim === 'email' ? `; ${ofAddress}` : '';
  if (isAnyTenant === true)
    return `groups only count if ui.oidc.issuer has your tenant's ID, because any tenant can give them${more}`;
  if (own.length > 0)
    return `ui.oidc.groups has none of the groups of the account: ${own.slice(0, 20).join(', ')}${more}`;
  if (claimAt(claims, `_claim_names.${groupsClaim}`) !== undefined)
    return (
      'Entra ID sends no groups if an account has more than ' +
      '200; let it send only those assigned to the application'
    );
  return (
    `the provider has sent no groups in the claim ${groupsClaim}; ` +
    `let it add that claim to the ID token, or check ui.oidc.scopes and ui.oidc.groupsClaim${more}`
  );
}
