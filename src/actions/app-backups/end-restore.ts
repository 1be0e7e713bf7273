import { isAppError, messageOf } from '../../base/app-error.ts';
import { isGivenUp } from '../../cluster/decide/locations/restoring.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { ControlResponse } from '../../manager/control.ts';
import type { Hold } from '../../manager/holds.ts';
import {
  asideOf,
  type RestoreRecord,
  restoreRecords,
  type Staged,
} from '../../model/backups/records.ts';
import { noFacts } from '../../model/data/harm-facts.ts';
import { presentRevisionOf } from '../projects/sources.ts';
import { type Command, never, recordKeptPath, reportCopy, requireReady } from '../data-steps/command.ts';
import { noteRestored } from '../data-steps/pause.ts';
import { type Purpose, purposeWords } from './purposes.ts';
import { changeRecord, recordOf } from './restore-record.ts';
import { ask } from '../data-steps/backup-steps.ts';
import { type DataGroup, keptAdvice } from '../../model/data/data-hold.ts';
import { maintenances } from '../../model/ingress/maintenance.ts';

export type Swap = Staged & {
  readonly inode: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly isForDump?: boolean;
};

/**
 * Starts the application of a restore that is done, or puts it back as it was. Every step can be repeated, and the
 * record is removed last. Returns the start of a restored application.
 */
export async function endRestore(given: Command, project: string): Promise<ControlResponse | null> {
  const command = { ...given, signal: never };
  const { records, control, resources, queries } = command.context;
  const stored = await records.edit((table) => table.get(restoreRecords, project));
  if (stored === null) return null;
  const record = { ...stored, staged: stored.staged.filter((one) => !isGivenUp(queries.view(), one)) };
  const note = (fields: Partial<RestoreRecord>): Promise<void> =>
    records.edit((table) => changeRecord(table, { project, suffix: record.suffix }, () => fields));
  let started: ControlResponse | null = null;
  // After this, only leftovers remain, which no service waits for.
  const leftovers = { phase: 'fetching' } as const;
  if (record.phase === 'done') {
    if (record.upgrade !== undefined) started = await startFormer(command, project, record.former);
    else if (record.isLeftStopped !== true && command.context.queries.services(project).length > 0)
      started = await control.start({ projectName: project, services: [], isRestore: true });
    await note({ ...leftovers, created: [] });
  } else {
    if (record.phase === 'changing') {
      await undo(command, project, record);
      // NOTE: in one entry, because a lost volume gets a node as long as the record says `changing`.
      await command.holds.undoVolumes({ ...record, project }, (table) =>
        changeRecord(table, { project, suffix: record.suffix }, () => leftovers),
      );
    } else await note(leftovers);
    for (const { kind, id } of record.created)
      await (kind === 'network' ? resources.removeNetwork(id) : resources.removeData(kind, id)).catch(
        ignoreRefusal,
      );
  }
  if (record.upgrade?.hasClosedSite === true)
    await records.edit((table) => {
      if (table.get(maintenances, project) !== null) table.remove(maintenances, project);
      changeRecord(table, { project, suffix: record.suffix }, () => ({
        upgrade: { hasClosedSite: false },
      }));
    });
  for (const one of record.staged) await finish(command, { ...record, project }, one);
  await records.edit((table) => {
    if (table.get(restoreRecords, project)?.suffix === record.suffix)
      table.remove(restoreRecords, project);
  });
  return started;
}

/** Ends a restore that has failed or was cancelled. Returns a sentence on the data that the application has now. */
export async function endAfterFailure(
  command: Command,
  project: string,
  purpose: Purpose = 'restore',
): Promise<string> {
  try {
    return (await endRestore(command, project)) === null
      ? `${project} has its former revision and data`
      : `${project} has ${purposeWords[purpose].result}`;
  } catch (error) {
    // The leader tries again.
    return `the ${purpose} could not be undone yet, and will be (see flotilla status): ${messageOf(error)}`;
  }
}

async function undo(
  command: Command,
  project: string,
  { suffix, staged, formerRevisionId, formerHostnames = [] }: RestoreRecord,
): Promise<void> {
  const { queries, control } = command.context;
  const all = { projectName: project, services: [], stopGraceMs: null };
  const isDeployed = queries.services(project).some((one) => one.desired !== 'removed');
  const swaps = staged.flatMap(({ inode, ...one }) => (inode === undefined ? [] : [{ ...one, inode }]));
  if (isDeployed && swaps.length > 0) await control.stop(all);
  await swapAll(command, { project, suffix, isUndo: true }, swaps);
  // Meanwhile, the user may have scaled services to 0, or given up the restore.
  const { former } = recordOf(queries.record(restoreRecords, project)?.value, suffix);
  await command.holds.setHostnames(formerHostnames.map((one) => ({ ...one, projectName: project })));
  if (!isDeployed) return;
  if (formerRevisionId === null) {
    await control.down({ ...all, removeVolumes: false, fileServices: null, removeOrphans: true });
    return;
  }
  const revision = queries.get('revision', formerRevisionId);
  if (revision !== null && presentRevisionOf(queries, project)?.id !== revision.id)
    await control.rollback({ projectName: project, number: revision.number, ...noFacts });
  const services = queries
    .services(project)
    .filter((one) => Object.hasOwn(former, one.name) && one.desired !== 'removed');
  const replicas = services.flatMap(({ name, replicas: now, places }) => {
    const before = former[name]?.replicas ?? now;
    return before === now || places !== undefined ? [] : [[name, before] as const];
  });
  if (replicas.length > 0)
    await control.scale({ projectName: project, replicas: Object.fromEntries(replicas) });
  await startFormer(command, project, former);
}

/** Starts the services that were running before the restore, and stops the others. */
async function startFormer(
  { context: { queries, control } }: Command,
  projectName: string,
  former: RestoreRecord['former'],
): Promise<ControlResponse | null> {
  const names = (isRunning: boolean): string[] =>
    queries
      .services(projectName)
      .filter(({ name, desired }) => desired !== 'removed' && former[name]?.isRunning === isRunning)
      .map((one) => one.name);
  const [running, stopped] = [names(true), names(false)];
  const services = stopped.length > 0 ? running : [];
  const started =
    running.length === 0 ? null : await control.start({ projectName, services, isRestore: true });
  if (stopped.length > 0) await control.stop({ projectName, services: stopped, stopGraceMs: null });
  return started;
}

/** Exchanges the files of all places while no container with any of them runs, also none of another application. */
export function swapAll(
  command: Command,
  {
    project,
    ...exchange
  }: { readonly project: string; readonly suffix: string; readonly isUndo: boolean },
  swaps: readonly Swap[],
): Promise<void> {
  return whileStill(command, project, swaps, async (holds) => {
    await swapPlaces(command, exchange, swaps);
    if (!exchange.isUndo) for (const hold of holds) await hold.fill();
  });
}

/** Runs `work` while the containers with these places are stopped. */
export async function whileStill<T>(
  command: Command,
  project: string,
  places: readonly Staged[],
  work: (holds: readonly Hold[]) => Promise<T>,
): Promise<T> {
  const { holds, signal } = command;
  const taken: Hold[] = [];
  try {
    for (const group of groupsToHold(command, project, places)) {
      requireReady(command, group.nodeId, project);
      taken.push(await holds.take({ ...group, purpose: 'restored', isStopping: false }));
    }
    for (const hold of taken) await hold.stop(signal);
    return await work(taken);
  } finally {
    for (const hold of taken) await hold.release();
  }
}

export async function swapPlaces(
  command: Command,
  { suffix, isUndo }: { readonly suffix: string; readonly isUndo: boolean },
  swaps: readonly Swap[],
): Promise<void> {
  const { context, signal } = command;
  for (const { nodeId, sharers: _, ...swap } of swaps) {
    signal.throwIfAborted();
    const event = {
      kind: 'progress',
      id: `${swap.place.kind === 'path' ? 'Path' : 'Volume'} ${swap.place.name}`,
    } as const;
    command.report({ ...event, status: 'working', text: isUndo ? 'Putting back' : 'Replacing' });
    // NOTE: not cancelled with the command, whose undoing could then overtake it.
    const { isSpared } = await ask({ ...command, signal: never }, context.node(nodeId), {
      kind: 'swap',
      ...swap,
      suffix,
      isUndo,
    });
    const text = isUndo ? 'Put back' : 'Replaced';
    command.report({ ...event, status: 'done', text: isSpared === true ? 'Unchanged' : text });
  }
}

/** For each node with one of these places: its volumes, the application's services, and others with its paths. */
export function groupsToHold(
  { context: { queries } }: Command,
  project: string,
  places: readonly Staged[],
): DataGroup[] {
  const serviceIds = queries.services(project).map((one) => one.id);
  return Array.from(
    Map.groupBy(places, (one) => one.nodeId),
    ([nodeId, own]) => {
      const names = own.flatMap(({ place }) => (place.kind === 'volume' ? place.name : []));
      // NOTE: the volume of a global service has one record for all nodes, and can only be held once.
      const volumeIds = queries
        .all('volume')
        .flatMap((one) => (names.includes(one.name) && (one.nodeId ?? nodeId) === nodeId ? one.id : []));
      const sharers = own.flatMap((one) => one.sharers ?? []);
      return { nodeId, volumeIds, slots: [], serviceIds: [...serviceIds, ...sharers] };
    },
  );
}

async function finish(
  command: Command,
  { project, suffix, backupMs, purpose }: RestoreRecord & { readonly project: string },
  { nodeId, place, inode }: Staged,
): Promise<void> {
  const { context, report } = command;
  requireReady(command, nodeId, project);
  const node = context.node(nodeId);
  const { kept } = await ask(command, node, { kind: 'finish', place, suffix, inode });
  if (place.kind === 'volume') {
    // The new server can't read the files of the former one, so they can't be put back.
    const advice = purpose === 'upgrade' ? `To delete them: flotilla volume rm ${kept}` : undefined;
    if (kept !== undefined) reportCopy(command, node, kept, advice);
    else
      await context.resources
        .removeVolume({ name: asideOf(place, suffix), nodeId })
        .catch(ignoreRefusal);
    if (inode !== undefined) await noteRestored(command, node, { name: place.name, backupMs });
  } else if (kept !== undefined) {
    await recordKeptPath(command, { name: kept, path: place.name, suffix, nodeId, project });
    const isRenamed = kept.endsWith(`.${suffix}`);
    const details =
      `on ${node.hostname} with the former files. ${keptAdvice(shellWord(kept))}` +
      (isRenamed ? '. A shell or an editor that has the path open still sees the former files' : '');
    report({ kind: 'progress', id: `Path ${kept}`, status: 'done', text: 'Kept', details });
  }
}

/** It is gone already, or something else has begun to use it. */
export function ignoreRefusal(error: unknown): void {
  if (!isAppError(error) || !error.code.startsWith('CLUSTER_')) throw error;
}
