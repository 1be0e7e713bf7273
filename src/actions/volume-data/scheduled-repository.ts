import type { Queries } from '../../manager/queries.ts';
import { scheduledRepositoryOf } from '../../cluster/decide/locations/rescue.ts';

type Variables = Readonly<Record<string, string>>;

/** A restore that names no repository uses that of the schedule which backs up the volume, with its password. */
export function repositoryToRestore(
  queries: Pick<Queries, 'view'>,
  name: string,
  given: Variables,
): Variables {
  if ((given['RESTIC_REPOSITORY'] ?? '') !== '') return given;
  return scheduledRepositoryOf(queries.view(), name) ?? given;
}
