import type { ProjectBackup } from '../../../api/app-backups.ts';
import { AppError } from '../../../base/app-error.ts';
import { timeText } from '../../../model/time-text.ts';
import { timeFlag, usage } from '../../compose/options.ts';
import { likelyBackup, ownOrAll } from './restore-pause.ts';

/** The time of `--at`; null without that flag. Errors: CLI_USAGE. */
export function restoreTimeOf(options: Readonly<Record<string, unknown>>, nowMs: number): number | null {
  const atMs = timeFlag('--at', options['at'], nowMs);
  if (atMs === null) return null;
  if (options['snapshot'] !== undefined)
    throw usage('--at and --snapshot both choose the backup; give one of them');
  if (isPastEndOfMonth(String(options['at']), atMs, nowMs))
    throw usage(`--at ${String(options['at'])} names a day that its month does not have`);
  if (atMs > nowMs)
    throw usage(
      `--at ${String(options['at'])} is in the future: it is ${timeText(nowMs)} now`,
      "a time without a zone is in this computer's zone; for UTC, end it with Z",
    );
  return atMs;
}

const dayMs = 86_400_000;

/** Whether a date, in any notation, has a day such as February 30, which `Date.parse` takes for one in March. */
function isPastEndOfMonth(date: string, dateMs: number, nowMs: number): boolean {
  return [...date.matchAll(/(?<![\d:.])(?:29|30|31)(?![\d:])/g)].some(({ 0: number, index }) => {
    const middle = new Date(
      timeFlag('--at', `${date.slice(0, index)}15${date.slice(index + 2)}`, nowMs) ?? 0,
    );
    const isDay = Math.round((dateMs - middle.getTime()) / dayMs) === Number(number) - 15;
    return isDay && Number(number) > new Date(middle.getFullYear(), middle.getMonth() + 1, 0).getDate();
  });
}

/** The last backup that was finished at a time. In: the backups, newest first. Errors: ENGINE_VOLUME_BACKUP. */
export function backupAt(all: readonly ProjectBackup[], atMs: number, project: string): ProjectBackup {
  const own = ownOrAll(all);
  // Lists show whole seconds, and such a time has to find its backup.
  const found = likelyBackup(
    own.filter(({ timeMs }) => timeMs - (timeMs % 1000) <= atMs),
    undefined,
  );
  if (found !== undefined) return found;
  const oldest = own.at(-1);
  throw new AppError({
    code: 'ENGINE_VOLUME_BACKUP',
    message:
      `${project} has no backup from before ${timeText(atMs)}` +
      (oldest === undefined ? '' : `: its oldest one is of ${timeText(oldest.timeMs)}`),
    hint: `flotilla backup snapshots -p ${project}`,
  });
}
