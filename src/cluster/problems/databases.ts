import { addedDatabaseOf } from '../../model/data/added-database.ts';
import { databaseNamed } from '../../model/data/databases.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { changedAccountsOf, formerPasswordFix, passwordGuide } from '../decide/harms/former-logins.ts';
import { resetAdvice } from '../decide/releases/release-outcome.ts';
import { get, tasksOfService, type View } from '../state/view.ts';

/** Returns the fix for a database that fails because of its files: they are half made, or have another password. */
export function databaseFix(view: View, service: ServiceObject): string | undefined {
  const reset = resetAdvice(view, service);
  const isRejected = tasksOfService(view, service.id).some((task) => isLoginRejected(view, task));
  if (reset !== undefined || !isRejected) return reset;
  const [former] = changedAccountsOf(view, service).flatMap((one) => one.former);
  const fix =
    former === undefined
      ? `if its password has changed, ${passwordGuide}`
      : `if its files have the password of revision ${former.revisionNumber}, ${formerPasswordFix(service, former)}`;
  return `the database rejects its login; ${fix}`;
}

/** Whether a container is an added database whose health check says that it rejects the login. */
export function isLoginRejected(view: View, { serviceId, status }: TaskObject): boolean {
  const output = status.health === 'healthy' ? null : status.evidence?.health;
  const service = get(view, 'service', serviceId);
  if (output == null || status.state !== 'running' || service === undefined) return false;
  const added = addedDatabaseOf(service.name, service.spec);
  return databaseNamed(added?.kind ?? '')?.login?.rejection.test(output) === true;
}
