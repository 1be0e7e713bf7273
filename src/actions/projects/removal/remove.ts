import { cancelGitRuns, pauseGitSource } from '../../../api/git.ts';
import { downProject } from '../../../api/projects.ts';
import { AppError } from '../../../base/app-error.ts';
import { badRequest } from '../../../base/bad-request.ts';
import { lostDataRecords } from '../../../model/backups/records.ts';
import { keptMs } from '../../../model/data/data-hold.ts';
import { parentOfPreview } from '../../../model/git-previews.ts';
import { isFinished, runRecords } from '../../../model/git.ts';
import { clusterGap } from '../../../model/node-version.ts';
import { silenceKey, silenceRecords } from '../../../model/problems/silences.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { removalRecords } from '../../../model/removed-applications.ts';
import type { ManagerContext } from '../../context.ts';
import { removeOldImages } from '../../git/old-images.ts';
import { forgetRuns, sourceRecords } from '../../git/records.ts';
import { syncSavedData } from '../../own-data/find.ts';
import { keepVariables, removeVariables } from '../../revisions/variables.ts';
import {
  belongingsOf,
  copiesOf,
  schedulesOf,
  settingRecords,
  variablesDigestOf,
  volumesOf,
} from './belongings.ts';

/** Removes an application with all that it has left. Its settings go last, so a removal that fails loses none. */
export async function* removeWhole(
  context: ManagerContext,
  project: string,
  signal: AbortSignal,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { queries, records, clock } = context;
  await belongingsOf(context, project);
  checkRemoval(context, project);
  const volumes = volumesOf(queries, project);
  const earlier = queries.record(removalRecords, project)?.value.copies ?? [];
  const copies = [...new Set([...earlier, ...copiesOf(queries, project)])];
  const leader = context.leader();
  if (queries.record(sourceRecords, project) !== null)
    await leader.call(pauseGitSource, { project }, signal);
  if (queries.record(runRecords, project)?.value.every(isFinished) === false)
    await leader.call(cancelGitRuns, { project }, signal);
  await records.edit((table) => table.put(removalRecords, project, { copies }));
  const body = { volumes: true, removeOrphans: true, rmi: 'local' } as const;
  for await (const event of leader.events(downProject, { project, body }, signal))
    if (event.kind !== 'done') yield event;
  signal.throwIfAborted();
  await syncSavedData(context);
  // A volume that another application mounts has stayed, and still needs its backups.
  const staying = volumesOf(queries, project);
  const gone = volumes.filter((one) => !staying.includes(one));
  for (const name of schedulesOf(queries, project, gone))
    await (await context.schedules.backups()).remove(name);
  await removeOldImages({ ...context, manager: context }, project);
  await records.edit((table) => {
    // The kept data only opens with production's passwords and keys.
    keepVariables(table, project);
    forgetRuns(table, project);
    for (const one of [...Object.values(settingRecords), lostDataRecords]) table.remove(one, project);
    table.remove(silenceRecords, silenceKey({ type: 'application', name: project }));
    removeVariables(table, project, ['tests', 'previews']);
    table.put(removalRecords, project, {
      copies: [...new Set([...copies, ...copiesOf(queries, project)])],
      untilMs: clock.nowMs() + keptMs,
      variables: variablesDigestOf(table, project),
    });
  });
  yield { kind: 'done' };
}

function checkRemoval({ queries }: ManagerContext, project: string): void {
  const parent = parentOfPreview(queries, project);
  if (parent !== null) throw badRequest(`${project} is a preview of ${parent}`, 'delete its branch');
  const gap = clusterGap(queries.all('node'), 'applicationRemoval');
  if (gap !== null)
    throw new AppError({ code: 'DAEMON_NODE_OUTDATED', message: gap.message, hint: gap.hint });
}
