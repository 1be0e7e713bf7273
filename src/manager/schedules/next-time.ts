import { Cron } from 'croner';
import type { NextTime } from '../../cluster/schedules/timetable.ts';

const knownMax = 10_000;
/** Between its runs, each schedule asks the same question, and time zones take milliseconds. */
const known = new Map<string, number | null>();

/** In: a schedule that has passed `scheduleProblem`. */
export const nextTime: NextTime = ({ cron = '', timezone = 'UTC' }, afterMs) => {
  const key = `${cron} ${timezone} ${afterMs}`;
  const found = known.get(key);
  if (found !== undefined) return found;
  if (known.size >= knownMax) known.clear();
  const pattern = new Cron(cron.trim().split(/\s+/).join(' '), { timezone });
  let next = pattern.nextRun(new Date(afterMs));
  // NOTE: within the hour that repeats when clocks go back, croner may answer with a time of its first pass.
  for (let fromMs = afterMs; next !== null && next.getTime() <= afterMs; fromMs += 60_000)
    next = pattern.nextRun(new Date(fromMs));
  known.set(key, next?.getTime() ?? null);
  return next?.getTime() ?? null;
};
