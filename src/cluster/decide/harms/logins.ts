import { bytesFromBase64 } from '../../../base/base64.ts';
import type { DatabaseAccount } from '../../../model/data/databases.ts';
import type { RevisionObject, ServiceObject } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { get, type View } from '../../state/view.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import { filePathOf } from '../../../model/services/references.ts';

/** An empty `database` means any. */
export type Login = Readonly<Record<'user' | 'password' | 'database', string>>;

/** A version of a service. `read` returns a secret in base64, by its key in the compose file. */
export type Settings = { readonly spec: Service; readonly read: (key: string) => string | undefined };

export function storedSettings(
  view: View,
  { spec, refs }: Pick<ServiceObject, 'spec' | 'refs'>,
): Settings {
  return { spec, read: (key) => get(view, 'secret', refs.secrets[key] ?? '')?.dataBase64 };
}

/** Returns the login that a server with these settings gives to an account when it is created. */
export function loginOf(
  settings: Settings,
  { users, passwords, databases = [], defaultUser = '' }: DatabaseAccount,
): Login {
  return {
    user: valueOf(settings, users) ?? defaultUser,
    password: valueOf(settings, passwords) ?? '',
    database: valueOf(settings, databases) ?? '',
  };
}

/**
 * Returns the command that stores a password of a revision again.
 * null: no variable that differs from `stored` had that password.
 */
export function commandToStoreAgain(
  view: View,
  revision: RevisionObject,
  { password, stored }: { readonly password: string; readonly stored: Readonly<Record<string, string>> },
): string | null {
  const names = Object.entries(sourceOfRevision(view, revision)?.stored ?? {}).flatMap(([name, value]) =>
    (value === password || value.includes(`:${password}@`)) && stored[name] !== value ? name : [],
  );
  if (names.length === 0) return null;
  return `flotilla env set -p ${revision.projectName} --from-revision ${revision.number} ${names.join(' ')}`;
}

/** Returns the first of these variables that is set, also through `NAME_FILE` and a secret. */
function valueOf(
  { spec: { environment = {}, secrets = [] }, read }: Settings,
  names: readonly string[],
): string | undefined {
  const fromFile = (name: string): string | undefined => {
    const path = environment[`${name}_FILE`];
    const secret = secrets.find((one) => path === filePathOf('secret', one));
    return secret && decoded(read(secret.source ?? ''));
  };
  return names.map((name) => environment[name] || fromFile(name)).find(Boolean);
}

export function decoded(base64 = ''): string {
  return new TextDecoder().decode(bytesFromBase64(base64)).replace(/\n+$/, '');
}
