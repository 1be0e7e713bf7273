import { databaseOf } from '../../../model/data/database-server.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { factsOf } from '../locations/service-facts.ts';
import { workingRevision } from '../releases/begin-release.ts';
import { versionsOf } from '../revisions.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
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

/** Lists the accounts of a service whose passwords differ between its present version and the kept revisions. */
export function changedAccountsOf(view: View, service: ServiceObject): ChangedAccount[] {
  const database = databaseOf(factsOf(view, service));
  if (database?.login === undefined || !database.isServer) return [];
  const revisions = revisionsOfProject(view, service.projectName);
  const running = workingRevision(view, service.projectName) ?? revisions[0];
  const stored = (running && sourceOfRevision(view, running)?.stored) ?? {};
  return database.login.accounts.flatMap((account) => {
    const present = { ...loginOf(storedSettings(view, service), account), database: '' };
    const seen = new Set(['', present.password]);
    const former = revisions.flatMap((revision) => {
      const version = versionsOf(view, revision)[service.name];
      const { password = '' } = (version && loginOf(storedSettings(view, version), account)) ?? {};
      if (seen.has(password)) return [];
      seen.add(password);
      const command = commandToStoreAgain(view, revision, { password, stored });
      return { login: { ...present, password }, revisionNumber: revision.number, command };
    });
    return former.length === 0 || present.password === ''
      ? []
      : { family: database.family, present, former };
  });
}
