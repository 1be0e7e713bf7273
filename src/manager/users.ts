import { AppError } from '../base/app-error.ts';
import { badRequest } from '../base/bad-request.ts';
import { listOf, nullable, number, object, oneOf, optional, text, type ValueOf } from '../base/shape.ts';
import { putRecord, recordOf, recordsOf, removeRecord } from '../cluster/state/records.ts';
import { allOf, type View } from '../cluster/state/view.ts';
import { collection } from '../model/record.ts';
import type { Change } from '../model/transaction.ts';
import { type Principal, type Role, roles, unnamedUser, type User } from '../model/access/user.ts';
import type { KnownToken } from '../trust/access-token.ts';

// Users and their tokens in the store. The functions that return changes are decisions for `Records.write`.

type Stored = ValueOf<typeof storedShape>;
const storedShape = object({
  role: oneOf(...roles),
  projects: nullable(listOf(text)),
  tokens: listOf(object({ id: text, secretHash: text, createdMs: number, expiresMs: number })),
  invitation: optional(object({ secretHash: text, expiresMs: number })),
});
const users = collection('users', storedShape);

export const usersMax = 1000;
export const tokensMax = 20;
export const projectsMax = 100;

export type KnownUserToken = KnownToken & { readonly createdMs: number };

/** A link that gives a user a token, once. */
export type Invitation = Omit<KnownToken, 'id'>;

export type StoredUser = User & {
  readonly createdMs: number;
  readonly tokens: readonly KnownUserToken[];
  readonly invitation?: Invitation | undefined;
};

export function usersOf(view: View): readonly StoredUser[] {
  return recordsOf(view, users).map(({ key, createdMs, value }) => ({ name: key, createdMs, ...value }));
}

export function hasUsers(view: View): boolean {
  return recordsOf(view, users).length > 0;
}

export type Holder = { readonly user: Principal; readonly known: KnownToken };

/** Who has the access token with this ID; null if it has expired or was revoked. */
export function holderOf(view: View, id: string, nowMs: number): Holder | null {
  const isIt = (one: KnownToken): boolean => one.id === id && one.expiresMs > nowMs;
  for (const { key, value } of recordsOf(view, users)) {
    const known = value.tokens.find(isIt);
    if (known !== undefined)
      return { user: { name: key, role: value.role, projects: value.projects }, known };
  }
  const known = allOf(view, 'cluster')
    .flatMap((one) => one.trust?.access ?? [])
    .find(isIt);
  return known === undefined ? null : { user: unnamedUser(known.permission), known };
}

/** Errors: MANAGER_USER_EXISTS, DAEMON_BAD_REQUEST, BASE_LIMIT. */
export function addUser(
  view: View,
  { name, role, projects }: User,
  first: KnownUserToken | Invitation,
): Change {
  if (!/^[a-zA-Z0-9][\w.@+-]{0,63}$/.test(name))
    throw badRequest(
      `${JSON.stringify(name)} is not a valid name for a user`,
      'use up to 64 letters, digits and _ . @ + -, and begin with a letter or digit',
    );
  if (recordOf(view, users, name) !== null)
    throw new AppError({
      code: 'MANAGER_USER_EXISTS',
      message: `user ${name} already exists`,
      hint: `for another token: flotilla user token create ${name}`,
    });
  if (recordsOf(view, users).length >= usersMax)
    throw tooMany(`there are already ${usersMax} users`, 'flotilla user rm');
  const proofs = 'id' in first ? { tokens: [first] } : { tokens: [], invitation: first };
  return putRecord(users, name, { role, projects: checked(role, projects), ...proofs });
}

type Wanted = {
  readonly role?: Role | undefined;
  readonly projects?: readonly string[] | null | undefined;
  readonly addedProjects?: readonly string[] | undefined;
  readonly removedProjects?: readonly string[] | undefined;
};

/** Removing the last project leaves the user with none. Errors: MANAGER_USER_NOT_FOUND, DAEMON_BAD_REQUEST. */
export function changeUser(view: View, name: string, wanted: Wanted): Change {
  const before = userNamed(view, name);
  const { role = before.role, addedProjects = [], removedProjects = [] } = wanted;
  const { projects: base = role === 'admin' ? null : before.projects } = wanted;
  if (base === null && role !== 'admin' && addedProjects.length + removedProjects.length > 0)
    throw badRequest(`user ${name} has all projects`, 'name those that they keep with --project');
  const unknown = removedProjects.find((one) => base?.includes(one) !== true);
  if (unknown !== undefined)
    throw badRequest(`user ${name} has no project ${unknown}`, 'flotilla user ls');
  const kept = [...(base ?? []), ...addedProjects].filter((one) => !removedProjects.includes(one));
  const projects = checked(role, base === null && kept.length === 0 ? null : kept);
  return putRecord(users, name, { ...before, role, projects });
}

/** Errors: MANAGER_USER_NOT_FOUND. */
export function dropUser(view: View, name: string): Change {
  userNamed(view, name);
  return removeRecord(users, name);
}

/** Also forgets the tokens that have expired, and the invitation. Errors: MANAGER_USER_NOT_FOUND, BASE_LIMIT. */
export function addToken(
  view: View,
  name: string,
  { token, isRotation }: { readonly token: KnownUserToken; readonly isRotation: boolean },
): Change {
  const { invitation: _, ...before } = userNamed(view, name);
  const kept = isRotation ? [] : before.tokens.filter((one) => one.expiresMs > token.createdMs);
  if (kept.length >= tokensMax)
    throw tooMany(`user ${name} already has ${tokensMax} tokens`, 'flotilla user token rm');
  return putRecord(users, name, { ...before, tokens: [...kept, token] });
}

/** Replaces the user's earlier invitation. Errors: MANAGER_USER_NOT_FOUND. */
export function addInvitation(view: View, name: string, invitation: Invitation): Change {
  if (recordOf(view, users, name) === null)
    throw new AppError({
      code: 'MANAGER_USER_NOT_FOUND',
      message: `no such user: ${name}`,
      hint: `to create the user, name a role: flotilla user invite ${name} --role viewer`,
    });
  return putRecord(users, name, { ...userNamed(view, name), invitation });
}

/** Exchanges an invitation for a token. No changes: the invitation is unknown, has expired or was used. */
export function acceptInvitation(view: View, secretHash: string, token: KnownUserToken): Change[] {
  return usersOf(view)
    .filter(({ invitation: one }) => one?.secretHash === secretHash && one.expiresMs > token.createdMs)
    .map(({ name }) => addToken(view, name, { token, isRotation: false }));
}

/** Errors: MANAGER_TOKEN_NOT_FOUND. */
export function dropToken(view: View, id: string): Change {
  const owner = recordsOf(view, users).find(({ value }) => value.tokens.some((one) => one.id === id));
  if (owner === undefined)
    throw new AppError({
      code: 'MANAGER_TOKEN_NOT_FOUND',
      message: 'no user has a token with this ID',
      hint: 'flotilla user token ls',
    });
  const tokens = owner.value.tokens.filter((one) => one.id !== id);
  return putRecord(users, owner.key, { ...owner.value, tokens });
}

function userNamed(view: View, name: string): Stored {
  const found = recordOf(view, users, name);
  if (found !== null) return found.value;
  throw new AppError({
    code: 'MANAGER_USER_NOT_FOUND',
    message: `no such user: ${name}`,
    hint: 'flotilla user ls',
  });
}

function checked(role: Role, projects: readonly string[] | null): readonly string[] | null {
  if (projects === null) return null;
  if (role === 'admin')
    throw badRequest(
      "an admin can't be limited to projects",
      'choose the role deployer, or name no project',
    );
  const wrong = projects.find((one) => !/^[a-z0-9][a-z0-9_-]{0,127}$/.test(one));
  if (wrong !== undefined)
    throw badRequest(
      `${JSON.stringify(wrong)} is not a valid name for a project`,
      'use lowercase letters, digits, hyphens and underscores, and begin with a letter or digit',
    );
  const unique = [...new Set(projects)].sort();
  if (unique.length > projectsMax)
    throw tooMany(`a user can have at most ${projectsMax} projects`, 'give them all: name no project');
  return unique;
}

function tooMany(message: string, hint: string): AppError {
  return new AppError({ code: 'BASE_LIMIT', message, hint });
}
