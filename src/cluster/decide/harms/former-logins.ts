import { databaseOf } from '../../../model/data/database-server.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { factsOf } from '../locations/service-facts.ts';
import { workingRevision } from '../releases/begin-release.ts';
import { versionsOf } from '../revisions.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import { differingLogins } from './login-changes.ts';
import { commandToStoreAgain, type Login, loginOf, storedSettings } from './logins.ts';

/** An account of a database server that has had other passwords. Older files of that server still have one of them. */
export type ChangedAccount = {
  readonly family: string;
  readonly present: Login;
  /** The newest first. `command` stores that password again, unless it was written in a compose file. */
  readonly former: readonly {
    readonly login: Login;
    readonly revisionNumber: number;
    readonly command: string | null;
  }[];
};

export const passwordGuide = 'see "Change the password" in docs/guide/databases.md';

/** Says how an application gets the password back that the files of its database have. */
export function formerPasswordFix(
  { projectName }: ServiceObject,
  { command }: ChangedAccount['former'][number],
): string {
  return command === null
    ? 'change the password in the database, or deploy the former one'
    : `use that password again: ${command} && flotilla env apply -p ${projectName}`;
}

/**
 * Lists the accounts of a database server whose passwords differ between the present versions and the kept revisions:
 * first those of its own variables, and then those of its clients. `withGuesses` adds each changed value that may be a
 * password, so it is only for a caller that tries the logins.
 */
export function changedAccountsOf(
  view: View,
  service: ServiceObject,
  { withGuesses = false }: { readonly withGuesses?: boolean } = {},
): ChangedAccount[] {
  const database = databaseOf(factsOf(view, service));
  if (database?.login === undefined || !database.isServer) return [];
  const { accounts } = database.login;
  const revisions = revisionsOfProject(view, service.projectName);
  const running = workingRevision(view, service.projectName) ?? revisions[0];
  const stored = (running && sourceOfRevision(view, running)?.stored) ?? {};
  const clients = servicesOfProject(view, service.projectName).filter((one) => one.id !== service.id);
  const pairs = [service, ...clients].flatMap((one) =>
    revisions.flatMap((revision) => {
      const version = versionsOf(view, revision)[one.name];
      if (version === undefined) return [];
      const [now, then] = [storedSettings(view, one), storedSettings(view, version)];
      const logins =
        one === service
          ? accounts.map((account) => ({ before: loginOf(now, account), after: loginOf(then, account) }))
          : differingLogins(now, then, { host: service.name, withGuesses });
      return logins.map(({ before, after }) => ({
        present: { ...before, database: '' },
        password: after.password,
        revision,
      }));
    }),
  );
  const changed = pairs.filter(
    ({ present, password }) =>
      password !== present.password && ![password, present.password].includes(''),
  );
  return [...Map.groupBy(changed, (one) => JSON.stringify(one.present)).values()].flatMap((same) => {
    const former = same
      .filter((one, index) => same.findIndex((other) => other.password === one.password) === index)
      .map(({ present, password, revision }) => ({
        login: { ...present, password },
        revisionNumber: revision.number,
        command: commandToStoreAgain(view, revision, { password, stored }),
      }));
    return same[0] === undefined ? [] : { family: database.family, present: same[0].present, former };
  });
}
