import { named, number, object, type ValueOf } from '../../base/shape.ts';
import { counted } from '../../base/units.ts';
import type { Mistake } from './cron.ts';
import type { BackupPlan } from './schedules.ts';

export type Frequency = ValueOf<typeof frequencyShape>;
export const frequencyShape = named(
  'BackupFrequency',
  'How often a schedule is meant to make a backup. `intervalMs` is longer than that while its runs take too long.',
  object({ everyMs: number, intervalMs: number }),
);

export const minuteMs = 60_000;
/** An interval is at least this many times as long as a run. */
const restFactor = 5;

/** Stretches an interval if the last runs have all been slow. It needs two, as the first one reads all data. */
export function frequencyFor(everyMs: number, costsMs: readonly number[]): Frequency {
  const neededMs = costsMs.length < 2 ? 0 : restFactor * Math.min(...costsMs);
  return { everyMs, intervalMs: Math.max(everyMs, Math.ceil(neededMs / minuteMs) * minuteMs) };
}

/** `every 5 minutes` */
export function frequencyText({ everyMs, intervalMs }: Frequency): string {
  const text = `every ${counted(intervalMs / minuteMs, 'minute')}`;
  return intervalMs === everyMs
    ? text
    : `${text} instead of ${everyMs / minuteMs}, because its runs take long`;
}

/** Why a plan can't have its `everyMs`; null if it can. In: a plan with a valid `cron`. */
export function frequencyMistake({ everyMs, cron, source }: BackupPlan): Mistake | null {
  if (everyMs === undefined) return null;
  if (source.kind !== 'application')
    return {
      message: '--every only applies to the backups of an application',
      hint: 'add --reset every, and use --cron',
    };
  if (everyMs % minuteMs !== 0 || everyMs < minuteMs || everyMs > 60 * minuteMs)
    return {
      message: '--every takes whole minutes, from 1m to 1h',
      hint: 'for a longer interval, use --cron',
    };
  if (source.isToStop === true)
    return {
      message: 'a schedule with --every never stops a container, so it takes no --stop',
      hint: 'leave one of them out; if the schedule has it already, add --reset stop or --reset every',
    };
  if (!/^\s*\d+\s+\d+\s/.test(cron))
    return {
      message: `with --every, --cron is the time of the daily checks, but "${cron}" has several times a day`,
      hint: "give one time, such as --cron '0 3 * * *'",
    };
  return null;
}
