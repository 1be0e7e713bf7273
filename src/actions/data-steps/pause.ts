import type { BackupStep, Saved } from '../../api/app-backups.ts';
import { listVolumes } from '../../api/volumes.ts';
import { type AppError, isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import type { Hold } from '../../manager/holds.ts';
import { type LastBackup, lastBackupRecords } from '../../model/backups/records.ts';
import { originOf } from '../../model/data/snapshots.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { ask, warn } from './backup-steps.ts';
import type { Node } from '../node.ts';
import { type Command, restarted, stopFor } from './command.ts';
import { backupFailure } from './container-command.ts';
import type { NotingCommand } from './findings.ts';

/** How the containers stand still for a backup. `id`: the name of its progress. */
export type Pausing = {
  readonly hold: Hold;
  readonly node: Node;
  readonly id: string;
  readonly isToStop?: boolean | undefined;
  /** If no still copy is possible, the backup fails instead of stopping the containers. */
  readonly neverStops?: boolean;
  readonly maxPauseMs?: number | undefined;
};

/** Clients wait out a pause of this length. For a longer one, it is better to stop the containers. */
const frozenMsMax = 10_000;
const pauseMsMax = 24 * 60 * 60_000;

/** Saves files from a still copy. If there can't be one, their containers stop for the upload. Ends the hold. */
export async function saveWithPause(
  command: NotingCommand,
  pausing: Pausing,
  step: Extract<BackupStep, { readonly kind: 'save' }>,
): Promise<readonly Saved[]> {
  const { hold, node, id, isToStop = false, neverStops = false, maxPauseMs = Infinity } = pausing;
  const isRunning = hold
    .tasks()
    .some(({ desired, status }) => desired === 'running' && status.state !== 'exited');
  if (neverStops || (isRunning && !isToStop)) {
    command.report(backingUp(id, 'from a still copy'));
    const {
      saved,
      pauseMs = 0,
      obstacle,
      gaps = [],
    } = await ask(command, node, { ...step, pauseMsMax: Math.min(maxPauseMs, frozenMsMax) });
    if (saved !== undefined) {
      await hold.release();
      command.noteGaps(gaps);
      command.report({
        kind: 'progress',
        id,
        status: 'done',
        text: 'Paused',
        details: `for ${(pauseMs / 1000).toFixed(1)}s`,
      });
      return saved;
    }
    if (neverStops)
      throw backupFailure(
        `no still copy is possible, and a schedule with --every stops no container: ${obstacle}`,
      );
    warn(
      command,
      `the containers are stopped during the upload, because no still copy is possible: ${obstacle}`,
    );
  }
  return whileHeld(command, pausing, async (limited) => (await ask(limited, node, step)).saved ?? []);
}

/** Stops the containers for `work`, but no longer than `maxPauseMs`. Ends the hold, and waits until they run again. */
export async function whileHeld<T>(
  command: Command,
  { hold, node, id, maxPauseMs = Infinity }: Pausing,
  work: (limited: Command) => Promise<T>,
): Promise<T> {
  const { context, signal, report } = command;
  const tooLong = (): AppError =>
    backupFailure(
      `the backup was cancelled, because it needs a longer pause than ${maxPauseMs / 1000}s`,
      'raise --max-pause, or use a dump, which stops nothing',
    );
  using late = maxPauseMs === Infinity ? null : timeout(context.clock, maxPauseMs, tooLong);
  const limited = { ...command, signal: AbortSignal.any([signal, ...(late === null ? [] : [late])]) };
  const stopped = await stopFor(limited, hold, id);
  report(backingUp(id, `on ${node.hostname}`));
  const result = await work(limited);
  report({ kind: 'progress', id, status: 'done', text: 'Uploaded' });
  await restarted(command, stopped, await hold.release());
  return result;
}

export function backingUp(id: string, details: string): ChangeEvent {
  return { kind: 'progress', id, status: 'working', text: 'Backing up', details };
}

/** A restored volume counts as backed up by the snapshot that it came from, if `backupMs` gives its time. */
export async function noteRestored(
  command: Command,
  node: Node,
  { name, backupMs }: { readonly name: string; readonly backupMs: number | undefined },
): Promise<void> {
  if (backupMs !== undefined)
    await noteBackup(command, `restored/${name}`, await asSaved(command, node, name), {
      timeMs: backupMs,
    });
}

/** A volume with the origin that it has now. */
export async function asSaved(
  { signal }: Command,
  node: Node,
  name: string,
): Promise<Pick<Saved, 'place' | 'origin'>[]> {
  return (await node.call(listVolumes, {}, signal))
    .filter((one) => one.name === name)
    .map((one) => ({ place: { kind: 'volume', name }, origin: originOf(one) }));
}

/** Records a backup for `volume ls --all-nodes`, and for the hints about a lost node. */
export async function noteBackup(
  { context: { records, clock } }: Command,
  key: string,
  saved: readonly Pick<Saved, 'place' | 'origin'>[],
  { timeMs = clock.nowMs(), isDump, ...more }: Partial<Omit<LastBackup, 'origins'>> = {},
): Promise<void> {
  const origins = saved.flatMap(({ place, origin }) =>
    place.kind === 'volume' ? [[place.name, origin]] : [],
  );
  await records
    .edit((table) =>
      table.put(lastBackupRecords, key, {
        timeMs,
        ...(isDump === true && { isDump }),
        origins: Object.fromEntries(origins),
        ...more,
      }),
    )
    .catch((error: unknown) =>
      isAppError(error, 'MANAGER_FEATURE_LEVEL') ? undefined : Promise.reject(error),
    );
}

export function checkPause({ maxPauseMs }: Pick<Pausing, 'maxPauseMs'>): void {
  if (maxPauseMs !== undefined && !(maxPauseMs >= 1_000 && maxPauseMs <= pauseMsMax))
    throw backupFailure('the longest pause must be between 1s and 24h', 'for example: --max-pause 10m');
}
