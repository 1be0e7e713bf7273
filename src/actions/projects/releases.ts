import type { PreparedDeployment } from '../../model/deployment.ts';
import type { RevisionObject, ServiceObject } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { ManagerContext } from '../context.ts';
import { changedSince } from '../../cluster/decide/releases/begin-release.ts';
import { runningMigrations } from '../../cluster/decide/releases/release-outcome.ts';
import { undoAction } from '../../cluster/decide/revisions/code-and-settings.ts';

const lookEveryMs = 250;

/** A release takes over from one that only waits, but does not interrupt a migration. */
export async function* awaitMigrations(
  { queries, clock }: ManagerContext,
  { project }: PreparedDeployment,
  signal: AbortSignal,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const names = runningMigrations(queries.view(), project.name).join(', ');
  if (names === '') return;
  const id = 'Previous deployment';
  yield { kind: 'progress', id, status: 'working', text: 'Waiting', details: `for ${names} to finish` };
  while (runningMigrations(queries.view(), project.name).length > 0)
    await clock.sleep(lookEveryMs, signal);
  yield { kind: 'progress', id, status: 'done', text: 'Finished', details: names };
}

/** What a failed deployment that is not atomic has left. In: the revision that worked before it. */
export function leftOnNewVersion({ queries }: ManagerContext, before: RevisionObject): ChangeEvent[] {
  const { projectName, number, id } = before;
  const tasks = queries.tasks(projectName);
  // The former version still serves while all new containers wait.
  const hasBegun = (service: ServiceObject): boolean =>
    tasks.some(
      (one) =>
        one.serviceId === service.id && one.specHash === service.specHash && one.desired !== 'fetched',
    );
  const deployed = queries
    .services(projectName)
    .filter((one) => one.desired !== 'removed' && hasBegun(one));
  const names = changedSince(queries.view(), before).filter((name) =>
    deployed.some((one) => one.name === name),
  );
  if (names.length === 0 || queries.get('revision', id)?.number !== number) return [];
  const message =
    `these services stay on the new version: ${names.join(', ')} ` +
    `(to undo the deployment: ${undoAction(queries.view(), projectName, number).command})`;
  return [{ kind: 'warning', code: 'CLUSTER_PARTLY_DEPLOYED', message }];
}
