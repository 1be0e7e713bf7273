import { removeNode } from '../../api/nodes.ts';
import { isAppError } from '../../base/app-error.ts';
import { awaitsRestore, isOldCopy } from '../../model/data/data-hold.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { BackupPlan } from '../../model/schedules/schedules.ts';
import type { Caller } from '../caller.ts';
import { type Command, lockFor } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { restore } from '../volume-data/restore.ts';
import { awaitEarlier, waitWhile } from '../app-backups/preconditions.ts';
import type { Recovering } from '../app-backups/choose.ts';
import { restoreApplication } from '../app-backups/restore-backup.ts';
import { warn } from '../data-steps/backup-steps.ts';
import { storeNewerSettings, warnOfOtherBackups } from './older-store.ts';
import { inRecoveryOrder } from './order.ts';
import { recoverReadOnlyFiles } from './read-only-files.ts';
import { applicationData } from '../../cluster/decide/locations/application-data.ts';
import { applicationScheduleOf, rescuesOf } from '../../cluster/decide/locations/rescue.ts';
import { currentData } from '../../cluster/decide/locations/node-data.ts';

/** `backup recover`. A schedule is resumed once its data is back, so the command can be repeated after a failure. */
export async function recover(command: Command, caller: Caller): Promise<void> {
  using _lock = await lockFor(command, { operation: 'recovery', subject: 'the cluster' });
  const { context, signal, report } = command;
  const backups = await context.schedules.backups();
  const paused = backups.list().filter((one) => one.pausedMs !== undefined);
  if (paused.length === 0)
    throw backupFailure(
      'no backup schedule waits for its data',
      'this command follows flotilla store restore',
    );
  const lost = await lostNodes(command);
  await recoverReadOnlyFiles(command, { lost, nodeId: caller.nodeId });
  await giveUp(command, lost);
  const failed: string[] = [];
  const waiting = new Set(await inRecoveryOrder(command, paused));
  for (const {
    name,
    plan: { source },
  } of waiting)
    try {
      signal.throwIfAborted();
      const resume = async (): Promise<void> => {
        for (const one of waiting) {
          if (one.name !== name && !isSameApplication(one.plan.source, source)) continue;
          await backups.resume(one.name);
          waiting.delete(one);
          report({ kind: 'progress', id: `Schedule ${one.name}`, status: 'done', text: 'Resumed' });
        }
      };
      await bringBack(command, source, { caller, close: resume });
      await resume();
    } catch (error) {
      if (!isAppError(error) || signal.aborted) throw error;
      warn(
        command,
        `schedule ${name}: ${error.message}${error.hint === undefined ? '' : ` (${error.hint})`}`,
      );
      failed.push(name);
    }
  await warnOfOtherBackups(command, paused);
  if (waiting.size > 0)
    throw backupFailure(
      `these schedules stay paused: ${Array.from(waiting, (one) => one.name).join(', ')}`,
      'remove the causes, and run the command again; or restore that data by hand, and use flotilla backup resume',
    );
  if (failed.length > 0)
    throw backupFailure(
      `all data is back, but there were errors with these schedules: ${failed.join(', ')}`,
      'flotilla status',
    );
}

function isSameApplication(a: BackupPlan['source'], b: BackupPlan['source']): boolean {
  return a.kind === 'application' && b.kind === 'application' && a.name === b.name;
}

/** The nodes of the restored store. Errors: ENGINE_VOLUME_BACKUP if one has connected since, even if it is down now. */
async function lostNodes(command: Command): Promise<NodeObject[]> {
  const { queries } = command.context;
  const ids = queries.all('cluster')[0]?.restore?.nodeIds ?? [];
  const former = (): NodeObject[] => queries.all('node').filter(({ id }) => ids.includes(id));
  const hasSurvived = (one: NodeObject): boolean => one.isAwaited !== true || one.role === 'manager';
  await waitWhile(
    command,
    'Time for former nodes to connect',
    () => !former().some(hasSurvived) && former().some((one) => one.status === 'unknown'),
  );
  const survivor = former().find(hasSurvived);
  if (survivor === undefined) return former();
  throw backupFailure(
    `${survivor.hostname} has survived, and may have newer data than the backups`,
    'restore only what is lost, as flotilla status shows' +
      (survivor.status === 'down' ? `; if it has been lost since: flotilla node rm ${survivor.id}` : ''),
  );
}

/** Services wait for a lost volume that has a backup of its files. Others are stopped, or they would start empty. */
async function giveUp(command: Command, nodes: readonly NodeObject[]): Promise<void> {
  const { context, signal, report } = command;
  const { queries, control } = context;
  const owners = nodes.flatMap((node) => {
    const awaited = rescuesOf(queries.view(), node).flatMap((one) =>
      one.needsContainer || one.standby !== undefined ? [] : one.data.name,
    );
    const lost = queries
      .all('volume')
      .flatMap((one) =>
        one.nodeId === node.id && !isOldCopy(one) && !awaited.includes(one.name) ? one.id : [],
      );
    const users = queries
      .all('service')
      .filter(({ refs }) => Object.values(refs.volumes).some((id) => lost.includes(id)));
    const others = currentData(queries.view(), node).flatMap((one) => one.services);
    const writers = queries
      .all('service')
      .filter(
        (one) => others.includes(`${one.projectName}_${one.name}`) || others.includes(one.projectName),
      );
    return [...users, ...writers].flatMap((one) => (one.run === undefined ? one.projectName : []));
  });
  for (const projectName of new Set(owners)) {
    await control.stop({ projectName, services: [], stopGraceMs: null });
    if (applicationScheduleOf(queries.view(), projectName) === undefined)
      warn(
        command,
        `${projectName} is stopped, because not all its data can be restored ` +
          `(to start it without that data: flotilla app start -p ${projectName})`,
      );
  }
  for (const { id, hostname } of nodes) {
    signal.throwIfAborted();
    await context.node(null).call(removeNode, { node: id, force: true }, signal);
    report({ kind: 'progress', id: `Lost node ${hostname}`, status: 'done', text: 'Removed' });
  }
}

async function bringBack(
  command: Command,
  source: BackupPlan['source'],
  { caller, close }: { readonly caller: Caller; readonly close: () => Promise<void> },
): Promise<void> {
  const { queries } = command.context;
  if (source.kind === 'application') {
    const { name: project, repository } = source;
    await awaitEarlier(command, project);
    const isAtWork = applicationData(queries.view(), project).pieces.some(({ volumeId, owner }) =>
      queries
        .tasks(project)
        .some(
          ({ desired, status, serviceName, serviceId }) =>
            desired === 'running' &&
            status.state === 'running' &&
            (serviceName === owner?.serviceName ||
              Object.values(queries.get('service', serviceId)?.refs.volumes ?? {}).includes(
                volumeId ?? '',
              )),
        ),
    );
    if (isAtWork) throw backupFailure(`${project} already runs with data, which is left alone`);
    const settle: Recovering['settle'] = (saved, savedMs) =>
      storeNewerSettings(command, { project, saved, savedMs });
    await restoreApplication(command, { project, repository, close, settle }, caller);
  } else if (source.kind === 'volume') {
    const { name, repository } = source;
    const volume = command.holds.volume(name);
    if (awaitsRestore(volume)) await restore(command, name, { repository });
    else if (source.command !== undefined)
      throw backupFailure(
        'a dump needs a command that loads it',
        `flotilla volume restore --load COMMAND ${name}`,
      );
  }
}
