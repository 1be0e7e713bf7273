import { AppError } from '../base/app-error.ts';
import type { Secret } from '../base/secret.ts';
import { listOf, nullable, number, object, oneOf, text, type ValueOf } from '../base/shape.ts';
import { putRecord, recordOf, recordsOf, removeRecord } from '../cluster/state/records.ts';
import type { View } from '../cluster/state/view.ts';
import { collection } from '../model/record.ts';
import type { Change } from '../model/transaction.ts';
import { type Role, roles, type User } from '../model/user.ts';
import { isUserToken, type KnownUserToken, userTokenId } from '../trust/access-token.ts';

// Users and their tokens in the store. The functions that return changes are decisions for `Records.write`.

type Stored = ValueOf<typeof storedShape>;
const storedShape = object({
  role: oneOf(...roles),
  projects: nullable(listOf(text)),
  tokens: listOf(object({ id: text, secretHash: text, createdMs: number, expiresMs: number })),
});
const users = collection('users', storedShape);

export const usersMax = 1000;
export const tokensMax = 20;
export const projectsMax = 100;

export type StoredUser = User & {
  readonly createdMs: number;
  readonly tokens: readonly KnownUserToken[];
};

export function usersOf(view: View): readonly StoredUser[] {
  return recordsOf(view, users).map(({ key, createdMs, value }) => ({ name: key, createdMs, ...value }));
}

export function hasUsers(view: View): boolean {
  return recordsOf(view, users).length > 0;
}

/** null if the token is invalid, has expired or was revoked. */
export function userOfToken(view: View, token: Secret, nowMs: number): User | null {
  const found = holderOf(view, userTokenId(token) ?? '', nowMs);
  return found !== null && isUserToken(found.known, token) ? found.user : null;
}

/** The token with this ID, unless it has expired or was revoked. */
export function holderOf(
  view: View,
  id: string,
  nowMs: number,
): { readonly user: User; readonly known: KnownUserToken } | null {
  for (const { key, value } of recordsOf(view, users)) {
    const known = value.tokens.find((one) => one.id === id);
    if (known !== undefined && known.expiresMs > nowMs)
      return { user: { name: key, role: value.role, projects: value.projects }, known };
  }
  return null;
}

/** Errors: MANAGER_USER_EXISTS, DAEMON_BAD_REQUEST, BASE_LIMIT. */
export function addUser(view: View, { name, role, projects }: User, token: KnownUserToken): Change {
  if (!/^[a-zA-Z0-9][\w.@+-]{0,63}$/.test(name))
    throw invalid(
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
  return putRecord(users, name, { role, projects: checked(role, projects), tokens: [token] });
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
    throw invalid(`user ${name} has all projects`, 'name those that they keep with --project');
  const unknown = removedProjects.find((one) => base?.includes(one) !== true);
  if (unknown !== undefined) throw invalid(`user ${name} has no project ${unknown}`, 'flotilla user ls');
  const kept = [...(base ?? []), ...addedProjects].filter((one) => !removedProjects.includes(one));
  const projects = checked(role, base === null && kept.length === 0 ? null : kept);
  return putRecord(users, name, { ...before, role, projects });
}

/** Errors: MANAGER_USER_NOT_FOUND. */
export function dropUser(view: View, name: string): Change {
  userNamed(view, name);
  return removeRecord(users, name);
}

/** Also forgets the tokens that have expired. Errors: MANAGER_USER_NOT_FOUND, BASE_LIMIT. */
export function addToken(
  view: View,
  name: string,
  { token, isRotation }: { readonly token: KnownUserToken; readonly isRotation: boolean },
): Change {
  const before = userNamed(view, name);
  const kept = isRotation ? [] : before.tokens.filter((one) => one.expiresMs > token.createdMs);
  if (kept.length >= tokensMax)
    throw tooMany(`user ${name} already has ${tokensMax} tokens`, 'flotilla user token rm');
  return putRecord(users, name, { ...before, tokens: [...kept, token] });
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
    throw invalid(
      "an admin can't be limited to projects",
      'choose the role deployer, or name no project',
    );
  const wrong = projects.find((one) => !/^[a-z0-9][a-z0-9_-]{0,127}$/.test(one));
  if (wrong !== undefined)
    throw invalid(
      `${JSON.stringify(wrong)} is not a valid name for a project`,
      'use lowercase letters, digits, hyphens and underscores, and begin with a letter or digit',
    );
  const unique = [...new Set(projects)].sort();
  if (unique.length > projectsMax)
    throw tooMany(`a user can have at most ${projectsMax} projects`, 'give them all: name no project');
  return unique;
}

function invalid(message: string, hint: string): AppError {
  return new AppError({ code: 'DAEMON_BAD_REQUEST', message, hint });
}

function tooMany(message: string, hint: string): AppError {
  return new AppError({ code: 'BASE_LIMIT', message, hint });
}
