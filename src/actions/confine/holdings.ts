import { listOf, object, text } from '../../base/shape.ts';
import { guestOf } from '../../model/services/compose-labels.ts';
import { homeProjectOf, permitHolderOf } from '../../model/confine/names.ts';
import { parsePermit, type Permit } from '../../model/confine/permits.ts';
import type { ResourceObject, ServiceObject } from '../../model/objects.ts';
import { parentOfPreview, previewRecords } from '../../model/git-previews.ts';
import { type Collection, collection } from '../../model/record.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { User } from '../../model/access/user.ts';
import type { Context } from '../context.ts';
import { usersOf } from '../../manager/users.ts';
import { sourceRecords, uploadRecords } from '../git/records.ts';
import { recordedOwner } from '../../model/access/ownership.ts';

export type Holdings = Pick<Context, 'queries' | 'manager'>;

/** By project. */
export const permitRecords: Collection<{ readonly permits: readonly string[] }> = collection(
  'permits',
  object({ permits: listOf(text) }),
);

/** A worker knows none. Kinds of a newer version permit nothing. */
export function permitsOf({ queries }: Holdings, projectName: string): Permit[] {
  const isPreview = parentOfPreview(queries, projectName) !== null;
  const holders = [homeProjectOf(projectName), ...(isPreview ? [permitHolderOf(projectName)] : [])];
  return holders
    .flatMap((holder) => queries.record(permitRecords, holder)?.value.permits ?? [])
    .map(parsePermit)
    .flatMap((permit) => (permit.ok ? [permit.value] : []));
}

export function allResources({ queries }: Pick<Holdings, 'queries'>): ResourceObject[] {
  return [
    ...queries.all('volume'),
    ...queries.all('network'),
    ...queries.all('secret'),
    ...queries.all('config'),
  ];
}

/** The projects that reserve names: those that are deployed, were given to somebody, or have left something behind. */
export function knownProjects({ queries, manager }: Holdings): string[] {
  return [
    ...queries.all('project').map((one) => one.name),
    ...new Set(allResources({ queries }).flatMap((one) => recordedOwner(one) ?? [])),
    ...[permitRecords, sourceRecords, uploadRecords, previewRecords].flatMap((of: Collection<unknown>) =>
      queries.records(of).map((one) => one.key),
    ),
    ...(manager === null ? [] : usersOf(manager.records.read()).flatMap((one) => one.projects ?? [])),
  ];
}

/** null: a standalone container without the labels of an application. */
export function projectOfService(service: ServiceObject): string | null {
  return isStandalone(service.projectName)
    ? (guestOf(service)?.projectName ?? null)
    : service.projectName;
}

/** Those that a request without a project can be for. */
export function projectsOf(holdings: Holdings, { projects }: User): readonly string[] {
  return projects ?? knownProjects(holdings);
}
