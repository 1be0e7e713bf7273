import { removeNode } from '../../api/nodes.ts';
import { isAppError } from '../../base/app-error.ts';
import { awaitsRestore, isOldCopy } from '../../model/data/data-hold.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { BackupPlan } from '../../model/schedules/schedules.ts';
import type { Caller } from '../caller.ts';
import type { Command } from '../volume-data/command.ts';
import { backupFailure } from '../volume-data/container-command.ts';
import { restore } from '../volume-data/restore.ts';
import { restoreApplication } from './restore-backup.ts';
import { warn } from './steps.ts';

/** `backup recover`. A schedule is resumed once its data is back, so the command can be repeated after a failure. */
export async function recover(command: Command, caller: Caller): Promise<void> {
  const { context, signal, report } = command;
  const backups = await context.schedules.backups();
  const paused = backups.list().filter((one) => one.pausedMs !== undefined);
  if (paused.length === 0)
    throw backupFailure(
      'no backup schedule waits for its data',
      'this command follows flotilla store restore',
    );
  const formerIds = context.queries.all('cluster')[0]?.restore?.nodeIds ?? [];
  const former = context.queries.all('node').filter(({ id }) => formerIds.includes(id));
  const survivor = former.find((one) => one.status === 'ready' && one.isAwaited !== true);
  if (survivor !== undefined)
    throw backupFailure(
      `${survivor.hostname} has survived, and may have newer data than the backups`,
      'restore only what is lost, as flotilla status shows',
    );
  await giveUp(command, former);
  const failed: string[] = [];
  // The backup of an application also brings the volumes that have schedules of their own.
  const order = paused.toSorted(
    (a, b) =>
      Number(b.plan.source.kind === 'application') - Number(a.plan.source.kind === 'application'),
  );
  const restored = new Set<string>();
  for (const {
    name,
    plan: { source },
  } of order)
    try {
      if (source.kind !== 'application' || !restored.has(source.name))
        await bringBack(command, source, caller);
      if (source.kind === 'application') restored.add(source.name);
      await backups.resume(name);
      report({ kind: 'progress', id: `Schedule ${name}`, status: 'done', text: 'Resumed' });
    } catch (error) {
      if (!isAppError(error) || signal.aborted) throw error;
      warn(
        command,
        `schedule ${name}: ${error.message}${error.hint === undefined ? '' : ` (${error.hint})`}`,
      );
      failed.push(name);
    }
  if (failed.length > 0)
    throw backupFailure(
      `these schedules stay paused: ${failed.join(', ')}`,
      'remove the causes, and run the command again; or restore that data by hand, and use flotilla backup resume',
    );
}

/** Services wait for a lost volume that has a backup of its files. Others are stopped, or they would start empty. */
async function giveUp(command: Command, nodes: readonly NodeObject[]): Promise<void> {
  const { context, signal, report } = command;
  const { queries, control } = context;
  const owners = nodes.flatMap((node) => {
    const awaited = queries
      .rescues(node)
      .flatMap((one) => (one.needsContainer || one.standby !== undefined ? [] : one.data.name));
    const lost = queries
      .all('volume')
      .flatMap((one) =>
        one.nodeId === node.id && !isOldCopy(one) && !awaited.includes(one.name) ? one.id : [],
      );
    const users = queries
      .all('service')
      .filter(({ refs }) => Object.values(refs.volumes).some((id) => lost.includes(id)));
    const others = queries.currentData(node).flatMap((one) => one.services);
    const writers = queries
      .all('service')
      .filter(
        (one) => others.includes(`${one.projectName}_${one.name}`) || others.includes(one.projectName),
      );
    return [...users, ...writers].flatMap((one) => (one.run === undefined ? one.projectName : []));
  });
  for (const projectName of new Set(owners)) {
    await control.stop({ projectName, services: [], stopGraceMs: null });
    if (queries.applicationScheduleOf(projectName) === undefined)
      warn(
        command,
        `${projectName} is stopped, because not all its data can be restored ` +
          `(to start it without that data: flotilla compose -p ${projectName} start)`,
      );
  }
  for (const { id, hostname } of nodes) {
    await context.node(null).call(removeNode, { node: id, force: true }, signal);
    report({ kind: 'progress', id: `Lost node ${hostname}`, status: 'done', text: 'Removed' });
  }
}

async function bringBack(command: Command, source: BackupPlan['source'], caller: Caller): Promise<void> {
  const { queries } = command.context;
  if (source.kind === 'application') {
    const { name: project, repository } = source;
    const isAtWork = queries
      .applicationData(project)
      .pieces.some(({ volumeId, owner }) =>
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
    await restoreApplication(command, { project, repository }, caller);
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
