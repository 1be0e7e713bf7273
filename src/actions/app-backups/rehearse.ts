import { isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { randomHexId } from '../../base/ids.ts';
import { humanSize } from '../../base/units.ts';
import { changesCollection } from '../../cluster/state/records.ts';
import type { Controller } from '../../manager/runner.ts';
import { hasSavedData, type Manifest } from '../../model/backups/manifest.ts';
import { copyRecords, restoreRecords } from '../../model/backups/records.ts';
import { rehearsalName } from '../../model/backups/rehearsal-name.ts';
import { backupRecords, type RehearsalPlan } from '../../model/schedules/schedules.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { credentialsOf } from '../images/image-transfers.ts';
import { survey } from '../problems/survey.ts';
import { loginsOfApplication } from '../revisions/logins.ts';
import { type Command, lockRepository } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { noteBackup } from '../data-steps/pause.ts';
import { clusterVolumes } from '../data-steps/cluster-volumes.ts';
import { checkRestore, sourceOf } from './restore-backup.ts';
import { restoreFrom } from './restore.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import { applicationData } from '../../cluster/decide/locations/application-data.ts';

type Wanted = RehearsalPlan & {
  readonly from: string;
  readonly schedule: string;
  readonly repository: Readonly<Record<string, string>>;
};

const checkMsMax = 60 * 60_000;
/** A copy may take this share of what is free on a node. */
const freeShareMax = 0.8;

/**
 * Restores the last backup into a copy without outgoing traffic, and checks it. `endedRehearsals` removes the copy.
 * Returns whether that has proved a restore of data.
 */
export async function rehearseRestore(
  command: Command,
  { from, schedule, repository, check }: Wanted,
  caller: Caller,
): Promise<boolean> {
  const { context } = command;
  const quiet = { ...command, report: () => undefined };
  const project = rehearsalName(from, randomHexId(context.random).slice(0, 6));
  using reading = await lockRepository(command, 'reading', repository);
  // The copy has volumes in the place of paths, so it can't show what the real restore would refuse.
  const real = await sourceOf(quiet, { project: from, repository }, caller);
  await checkRestore(quiet, real, { caller, repository });
  const source = await sourceOf(
    quiet,
    { project, from, repository, isIsolated: true, isRehearsal: true },
    caller,
  );
  await requireImages(command, from, source.backup);
  await requireRoom(context, { from, backup: source.backup }, caller);
  await context.records.edit((table) =>
    table.put(copyRecords, project, { from, schedule, isIsolated: true }),
  );
  await restoreFrom(
    quiet,
    {
      ...source,
      backup: {
        ...beside(context, from, source.backup),
        variables: {},
        override: undefined,
        options: undefined,
      },
    },
    caller,
  );
  reading[Symbol.dispose]();
  if (check !== undefined) {
    const task = context.queries
      .tasks(project)
      .find((one) => one.serviceName === check.service && one.status.state === 'running');
    if (task === undefined)
      throw backupFailure(`service ${check.service} has no running container for the check`);
    using late = timeout(context.clock, checkMsMax, () =>
      backupFailure('the check has not ended within an hour'),
    );
    const signal = AbortSignal.any([command.signal, late]);
    await ask({ ...quiet, signal }, context.node(task.nodeId), {
      kind: 'run',
      containerId: task.containerId,
      command: check.command,
    });
  }
  if (!hasSavedData(real.backup)) return false;
  await noteBackup(command, `proved/${from}`, []);
  return true;
}

/** The nodes still have the images, but an empty machine would need the registry. */
async function requireImages(command: Command, from: string, { images }: Manifest): Promise<void> {
  const { context, signal } = command;
  const credentials = credentialsOf(
    loginsOfApplication(context, applicationData(context.queries.view(), from).deployment.project),
  );
  for (const reference of new Set(Object.values(images).flatMap((one) => one.digest ?? [])))
    await context.engine.images.probe({ reference, credentials, signal }).catch((error: unknown) => {
      if (!isAppError(error) || signal.aborted) throw error;
      if (error.code === 'ENGINE_PULL_NOT_FOUND')
        throw backupFailure(`the registry no longer has the image ${reference}`);
      warn(command, `the image ${reference} could not be checked: ${error.message}`);
    });
}

/** On each node, the copy needs as much as the original uses there. */
export async function requireRoom(
  context: ManagerContext,
  { from, backup }: { readonly from: string; readonly backup: Manifest },
  caller: Caller,
): Promise<void> {
  const { queries } = context;
  const { reports } = await survey(context);
  const { nodes } = await context.samples({ usageOf: queries.services(from).map((one) => one.id) });
  const volumes = (await clusterVolumes(context, caller)).filter((one) => one.projectName === from);
  const sum = (sizes: readonly (number | null)[]): number =>
    sizes.reduce<number>((total, one) => total + (one ?? 0), 0);
  for (const [nodeId, tasks] of Map.groupBy(queries.tasks(from), (one) => one.nodeId)) {
    if (nodeId === null) continue;
    const [{ hostname }, usage] = [queries.node(nodeId), reports.get(nodeId)?.usage];
    if (usage == null) throw backupFailure(`${hostname} has not reported its free memory and space`);
    // Bind mounts have become volumes with an owner.
    const paths = backup.parts.filter(
      ({ kind, owner }) =>
        kind === 'volume' && tasks.some((one) => one.serviceName === owner?.serviceName),
    );
    const needs = [
      [
        'memory',
        usage.memoryFreeBytes,
        sum(nodes.get(nodeId)?.usage.map((one) => one.memoryBytes) ?? []),
      ],
      [
        'disk space',
        usage.diskFreeBytes,
        sum([...volumes.filter((one) => one.node === hostname), ...paths].map((one) => one.sizeBytes)),
      ],
    ] as const;
    for (const [what, freeBytes, neededBytes] of needs)
      if (neededBytes > freeBytes * freeShareMax)
        throw backupFailure(
          `the copy needs ${humanSize(neededBytes)} of ${what} on ${hostname}, ` +
            `which can spare ${humanSize(freeBytes * freeShareMax)}`,
        );
  }
}

/** Keeps each service of the copy on the nodes of its original, whose room has been checked. */
function beside({ queries }: ManagerContext, from: string, backup: Manifest): Manifest {
  const { deployment } = backup;
  const services = Object.entries(deployment.project.services).map(([name, one]) => {
    const used = queries
      .tasks(from)
      .flatMap((task) => (task.serviceName === name ? (task.nodeId ?? []) : []));
    const others = queries.all('node').filter(({ id }) => used.length > 0 && !used.includes(id));
    const { placement } = one.deploy ?? {};
    const constraints = [...(placement?.constraints ?? []), ...others.map(({ id }) => `node.id!=${id}`)];
    return [
      name,
      others.length === 0
        ? one
        : { ...one, deploy: { resources: {}, ...one.deploy, placement: { ...placement, constraints } } },
    ];
  });
  return {
    ...backup,
    deployment: {
      ...deployment,
      project: { ...deployment.project, services: Object.fromEntries(services) },
    },
  };
}

/** Removes the copy of a rehearsal once its run has ended, however that has happened. */
export function endedRehearsals({ queries, control, records }: ManagerContext): Controller {
  const isRunning = (schedule: string): boolean =>
    queries.record(backupRecords, schedule)?.value.runs.some((one) => one.state === 'running') === true;
  return {
    name: 'rehearsals',
    concerns: ({ events }) =>
      changesCollection(events, backupRecords) || changesCollection(events, restoreRecords),
    due: () =>
      queries
        .records(copyRecords)
        .filter(
          ({ key, value: { schedule } }) =>
            schedule !== undefined &&
            !isRunning(schedule) &&
            queries.record(restoreRecords, key) === null,
        ),
    run: async ({ key: projectName }) => {
      await control.down({
        projectName,
        services: [],
        stopGraceMs: 0,
        removeVolumes: true,
        removeOrphans: true,
        fileServices: null,
      });
      await records.edit((table) => table.remove(copyRecords, projectName));
    },
  };
}
