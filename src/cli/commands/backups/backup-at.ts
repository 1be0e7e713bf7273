import type { ProjectBackup } from '../../../api/app-backups.ts';
import { AppError } from '../../../base/app-error.ts';
import { timeText } from '../../../model/time-text.ts';
import { timeFlag, usage } from '../../compose/options.ts';
import { likelyBackup, ownOrAll } from './restore-pause.ts';

/** The time of `--at`; null without that flag. Errors: CLI_USAGE. */
export function restoreTimeOf(options: Readonly<Record<string, unknown>>, nowMs: number): number | null {
  const { at } = options;
  if (typeof at !== 'string') return null;
  const atMs = timeFlag('--at', withLocalDay(at, nowMs), nowMs) ?? 0;
  if (options['snapshot'] !== undefined)
    throw usage('--at and --snapshot both choose the backup; give one of them');
  if (isAmbiguous(at))
    throw usage(`--at ${at} can mean several times`, "write it as '2026-03-01 14:30', 14:30 or 20m");
  if (isPastEndOfMonth(at, nowMs)) throw usage(`--at ${at} names a day that its month does not have`);
  if (atMs > nowMs)
    throw usage(
      `--at ${at} is in the future: it is ${timeText(nowMs)} now`,
      "a time without a zone is in this computer's zone; for UTC, end it with Z",
    );
  return atMs;
}

/** Gives a time alone today's date, and a date alone its local midnight, which `Date.parse` would take for UTC. */
function withLocalDay(at: string, nowMs: number): string {
  if (/^\d\d?:\d\d(?::\d\d)?$/.test(at)) return `${new Date(nowMs).toDateString()} ${at}`;
  return /^\d{4}-\d\d-\d\d$/.test(at) ? `${at}T00:00` : at;
}

/** Whether it is a small number without a unit, or a date such as 02.12.2026, whose day may come first or second. */
function isAmbiguous(at: string): boolean {
  const [first = 0, second = 0] = /^(\d\d?)[./-](\d\d?)[./-]\d/.exec(at)?.slice(1).map(Number) ?? [];
  return /^\d{1,8}$/.test(at) || (first !== second && Math.max(first, second) <= 12);
}

/** Whether a date, in any notation, has a day such as February 30, which `Date.parse` takes for one in March. */
function isPastEndOfMonth(at: string, nowMs: number): boolean {
  const lateDay = /(?<![\d:.])(?:29|30|31)(?![\d:a-z]|\.\d+[a-z])/;
  const middle = new Date(timeFlag('--at', withLocalDay(at.replace(lateDay, '15'), nowMs), nowMs) ?? 0);
  const lastDay = new Date(middle.getFullYear(), middle.getMonth() + 1, 0).getDate();
  return Number(lateDay.exec(at)?.[0] ?? 0) > lastDay;
}

/** The last backup that was finished at a time. In: the backups, newest first. Errors: ENGINE_VOLUME_BACKUP. */
export function backupAt(all: readonly ProjectBackup[], atMs: number, project: string): ProjectBackup {
  const own = ownOrAll(all);
  // Lists show whole seconds, and such a time has to find its backup.
  const earlier = all.filter(({ timeMs }) => timeMs - (timeMs % 1000) <= atMs);
  const found = likelyBackup(
    earlier.filter((one) => own.includes(one)),
    undefined,
  );
  if (found !== undefined) return found;
  const [oldest, foreign] = [own.at(-1), likelyBackup(earlier, undefined)];
  throw new AppError({
    code: 'ENGINE_VOLUME_BACKUP',
    message:
      `${project} has no backup from before ${timeText(atMs)}` +
      (oldest === undefined ? '' : `: its oldest one is from ${timeText(oldest.timeMs)}`),
    hint:
      foreign === undefined
        ? `flotilla backup snapshots -p ${project}`
        : `another installation, such as the one before a recovery, has one: --snapshot ${foreign.id}`,
  });
}
