import type { KeptPath } from '../../api/app-backups.ts';
import { isAppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import {
  type KeptPathRecord,
  keptPathRecords,
  type RestoreRecord,
  restoreRecords,
  type Staged,
} from '../../model/backups/records.ts';
import { supports } from '../../model/node-version.ts';
import type { RecordObject } from '../../model/record.ts';
import { notFound } from '../not-found.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import { type Command, locked, requireReady } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { inspectPlace } from './checks.ts';
import { endAfterFailure, endRestore, type Swap, swapPlaces, whileStill } from './end-restore.ts';
import { awaitEarlier } from './preconditions.ts';
import { changeRecord, newSuffix } from './restore-record.ts';

/* The files that a restore has replaced in a path are kept like those of a volume. Their name is their own path. */

/** `volume ls --kept`. It leaves out what was deleted by hand. */
export async function listKept(
  command: Pick<Command, 'context' | 'signal' | 'report'>,
): Promise<KeptPath[]> {
  const { queries, node } = command.context;
  const all: KeptPath[] = [];
  for (const { value } of queries.records(keptPathRecords)) {
    const { name, path, suffix, nodeId } = value;
    const holder = queries.get('node', nodeId);
    if (holder === null) continue;
    const step = { kind: 'measure-kept', place: { kind: 'path', name: path }, suffix } as const;
    const { sizes } =
      holder.status === 'ready' && supports(holder, 'dataChecks')
        ? await ask(command, node(nodeId), step).catch((error: unknown) =>
            isAppError(error) ? { sizes: undefined } : Promise.reject(error),
          )
        : { sizes: undefined };
    if (sizes !== undefined && Object.keys(sizes).length === 0) continue;
    const sizeBytes = sizes === undefined ? null : Object.values(sizes).reduce((sum, one) => sum + one);
    all.push({ name, path, node: holder.hostname, sizeBytes });
  }
  return all;
}

/** `volume rm`. Replicas on several nodes keep their files under the same name. */
export async function removeKept(command: Command, name: string): Promise<void> {
  const { context } = command;
  for (const { key, value } of recordsNamed(command, name)) {
    const { nodeId, path, suffix, project } = value;
    if (context.queries.get('node', nodeId) !== null) {
      requireReady(command, nodeId, project);
      // Until a restore has ended, it may need the former files.
      await locked(command, { operation: 'move', project }, (own) =>
        ask(own, context.node(nodeId), { kind: 'finish', place: { kind: 'path', name: path }, suffix }),
      );
    }
    await context.records.edit((table) => table.remove(keptPathRecords, key));
  }
}

/** `volume put-back`: a restore of one path, with the same record. The kept files are only removed once it is done. */
export async function putBackKept(command: Command, name: string): Promise<void> {
  const { context } = command;
  const all = recordsNamed(command, name).map((one) => one.value);
  const project = all[0]?.project ?? '';
  await awaitEarlier(command, project);
  await locked(command, { operation: 'restore', project }, async (own) => {
    const swaps: Swap[] = [];
    const staged = await placesOf(own, all);
    const suffix = newSuffix(context);
    const services = context.queries.services(project).filter((one) => one.run === undefined);
    const former = services.map(
      (one) => [one.name, { replicas: one.replicas, isRunning: one.desired === 'running' }] as const,
    );
    const record = {
      suffix,
      phase: 'fetching',
      staged,
      created: [],
      formerRevisionId: '',
      former: Object.fromEntries(former),
      formerHostnames: own.holds.hostnames(project),
      // The end of the holds starts the containers that ran.
      isLeftStopped: true,
    } as const;
    const note = (fields: Partial<RestoreRecord>): Promise<void> =>
      context.records.edit((table) => changeRecord(table, { project, suffix }, () => fields));
    await context.records.edit((table) => table.put(restoreRecords, project, record));
    await whileStill(own, project, staged, async () => {
      for (const one of staged) {
        const step = {
          kind: 'fetch-kept',
          place: one.place,
          suffix,
          formerSuffix: all[0]?.suffix ?? '',
        } as const;
        swaps.push({ ...one, inode: (await ask(own, context.node(one.nodeId), step)).inode ?? '' });
      }
      await note({ phase: 'changing', staged: swaps });
      await swapPlaces(own, { suffix, isUndo: false }, swaps);
      await (await context.schedules.standbys()).markOutdated(all.map((one) => one.path));
      await note({ phase: 'done' });
    }).catch(async (error: unknown) => {
      warn(command, await endAfterFailure(command, project));
      throw error;
    });
    await endRestore(command, project);
  });
  await removeKept(command, name);
}

async function placesOf(command: Command, kept: readonly KeptPathRecord[]): Promise<Staged[]> {
  const places: Staged[] = [];
  for (const { nodeId, path, project } of kept) {
    requireReady(command, nodeId, project);
    const holders = command.context.queries
      .all('node')
      .filter(({ data = [] }) => data.some((one) => one.source === path));
    if (holders.length > 0 && !holders.some((one) => one.id === nodeId))
      throw backupFailure(
        `${path} has moved to ${holders[0]?.hostname}, so no container would get these files`,
        `flotilla volume move ${shellWord(path)} ${command.nodeOf(nodeId).hostname}`,
      );
    const target = { nodeId, place: { kind: 'path', name: path } } as const;
    const found = await inspectPlace(command, { ...target, project }, { isClaimed: true });
    if (found === null)
      throw backupFailure(
        `${command.nodeOf(nodeId).hostname} is too old to put a path back`,
        'upgrade that node',
      );
    places.push({ ...target, sharers: found.sharers.map((one) => one.serviceId) });
  }
  return places;
}

function recordsNamed({ context }: Command, name: string): RecordObject<KeptPathRecord>[] {
  const found = context.queries
    .records(keptPathRecords)
    .filter(({ value }) => value.name === name.replace(/\/+$/, ''));
  if (found.length === 0) throw notFound('volume', name);
  return found;
}
