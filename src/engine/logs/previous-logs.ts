import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { LogLine, PreviousLog } from '../../model/container.ts';
import { bytesAbove } from '../../model/free-space.ts';
import {
  diskSpace,
  ensureDir,
  listDir,
  readTextIfThere,
  removeTree,
  renamePath,
  writeFileWhole,
} from '../../os/files.ts';
import { statFileSync } from '../../os/sync-files.ts';
import type { LogRange } from '../engine.ts';
import { readLogs } from './log-reader.ts';
import { dropOldestFile, goneBeforeMs, logFiles } from './log-rotation.ts';
import { type KeptLog, logsToRemove, serviceKeyOf } from './log-retention.ts';

/*
 * The logs of containers that were replaced. Each has the name `TIME,PROJECT,SERVICE,SLOT,ID.FORM`. FORM is
 *
 * - a size in bytes: this is the container's directory of log files
 * - `json`: a list of its last lines, which version 0.3.0 has written
 * - `gone`: an empty file in place of the newest log of its service that has been removed
 */

type Entry = KeptLog & { readonly stem: string; readonly form: string };

const jsonBytes = 100_000;
const goneMax = 300;
const pruneMs = 60_000;

/** Takes the log at `path`, with its directory, from a container that is being removed. */
export async function keepPreviousLog(
  dir: string,
  { path, containerId, ...of }: Omit<PreviousLog, 'lines'> & Record<'path' | 'containerId', string>,
): Promise<void> {
  const sizeBytes = logFiles(path).reduce((sum, one) => sum + (statFileSync(one)?.sizeBytes ?? 0), 0);
  if (sizeBytes === 0) return;
  await ensureDir(dir);
  const name = [of.removedMs, of.projectName, of.serviceName, of.slot, containerId.slice(0, 12)];
  await renamePath(dirname(path), join(dir, `${name.map(encodeURIComponent).join()}.${sizeBytes}`));
  await prunePreviousLogs(dir, of.removedMs);
}

/** A disk also fills while no container is replaced. `present`: the logs of all containers. Out: ends that. */
export function keepPruning(
  dir: string,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  present: () => readonly string[],
): () => void {
  const makeRoom = async (): Promise<void> => {
    await prunePreviousLogs(dir, clock.nowMs());
    if (bytesAbove('reserve', await diskSpace(dirname(dir))) < 0) present().forEach(dropOldestFile);
  };
  const prune = (): void => {
    cancel = clock.after(pruneMs, prune, true);
    makeRoom().catch((error: unknown) => log.warn('engine.logs-not-pruned', { error: String(error) }));
  };
  let cancel = clock.after(pruneMs, prune, true);
  return () => cancel();
}

export async function prunePreviousLogs(dir: string, nowMs: number): Promise<void> {
  const { marks = [], logs = [] } = Object.groupBy(await entriesOf(dir), (one) =>
    one.form === 'gone' ? 'marks' : 'logs',
  );
  if (logs.length === 0) return;
  const removed = logsToRemove(logs, { nowMs, disk: await diskSpace(dir) });
  const gone = [...marks, ...removed].sort((a, b) => a.removedMs - b.removedMs);
  const newest = new Set(new Map(gone.map((one) => [serviceKeyOf(one), one])).values());
  const marked = gone.filter((one) => newest.has(one)).slice(-goneMax);
  for (const one of gone)
    if (one.form !== 'gone' || !marked.includes(one))
      await removeTree(join(dir, `${one.stem}.${one.form}`));
  for (const one of marked)
    if (one.form !== 'gone') await writeFileWhole(join(dir, `${one.stem}.gone`), '');
}

/** The oldest first. A log is only opened when its lines are read, and they can be read again. */
export async function* readPreviousLogs(
  dir: string,
  projectName: string,
  range: LogRange,
): AsyncGenerator<PreviousLog> {
  for (const entry of await entriesOf(dir)) {
    const { serviceName, slot, removedMs } = entry;
    const lines = { [Symbol.asyncIterator]: () => linesOf(dir, entry, range) };
    if (entry.projectName === projectName && removedMs >= (range.sinceMs ?? 0))
      yield { projectName, serviceName, slot, removedMs, lines };
  }
}

async function* linesOf(
  dir: string,
  { stem, form, removedMs }: Entry,
  range: LogRange,
): AsyncGenerator<LogLine> {
  const path = join(dir, `${stem}.${form}`);
  if (form === 'gone') yield* goneNote(removedMs, range);
  else if (form === 'json') {
    const text = await readTextIfThere(path);
    // A power cut may have left it incomplete.
    if (text?.startsWith('[') === true && text.endsWith('}]')) yield* JSON.parse(text) as LogLine[];
  } else {
    const ended = { hasLog: true, hasEnded: () => true, onEnd: () => () => undefined };
    const file = join(path, 'container.log');
    yield* goneNote(goneBeforeMs(file), range);
    yield* readLogs({ ...ended, path: file }, { ...range, follow: false });
  }
}

/** A line that says so, if output of this range is gone. */
export function goneNote(beforeMs: number | null, { sinceMs, untilMs }: LogRange): LogLine[] {
  if (beforeMs === null || beforeMs < (sinceMs ?? 0)) return [];
  const timeMs = Math.min(beforeMs, untilMs ?? Infinity);
  const text = `[flotilla: some output before ${new Date(beforeMs).toISOString()} was removed for its age or size]`;
  return [{ stream: 'stderr', timeMs, time: new Date(timeMs).toISOString(), text, isPartial: false }];
}

async function entriesOf(dir: string): Promise<Entry[]> {
  const entries = (await listDir(dir)).flatMap((file): Entry | [] => {
    const [, stem, time, projectName = '', serviceName = '', slot, form = ''] =
      /^((\d+),([^,]+),([^,]+),(\d+),\w+)\.(\d+|json|gone)$/.exec(file) ?? [];
    if (stem === undefined) return [];
    const sizeBytes = Number(form) || jsonBytes;
    return {
      stem,
      form,
      sizeBytes,
      removedMs: Number(time),
      projectName,
      serviceName,
      slot: Number(slot),
    };
  });
  return entries.sort((a, b) => a.removedMs - b.removedMs);
}
