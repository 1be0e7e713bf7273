import { AppError } from '../../base/app-error.ts';
import { timeMsOf } from '../../base/duration.ts';

/** The option of the commands that print their list with `listText`. */
export const formatFlag = [
  '--format <format>',
  "table, json, 'table TEMPLATE' or 'TEMPLATE', a Go template",
  'table',
] as const;

/** Parses the value of an option. */
export function wholeNumber(flag: string, value: unknown): number | null {
  if (value === undefined) return null;
  const number = Number(value);
  if (typeof value !== 'string' || !/^-?\d+$/.test(value.trim()) || !Number.isSafeInteger(number))
    throw usage(`${flag} takes a whole number, not "${String(value)}"`);
  return number;
}

/** `--index`. null: any container, for which Docker Compose also takes 0. */
export function indexFlag(options: Readonly<Record<string, unknown>>): number | null {
  return wholeNumber('--index', options['index']) || null;
}

/** Parses seconds. Out: milliseconds. */
export function secondsFlag(flag: string, value: unknown): number | null {
  const seconds = wholeNumber(flag, value);
  if (seconds === null) return null;
  if (seconds < -1) throw usage(`${flag} can't be negative`);
  return seconds * 1000;
}

export function textList(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === 'string') : [];
}

export function text(value: unknown): string | null {
  return typeof value === 'string' ? value : null;
}

/** Parses `web=3`, which can be given several times. */
export function scaleFlag(value: unknown): Record<string, number> {
  const scale: Record<string, number> = {};
  for (const one of textList(value)) {
    const match = /^([^=]+)=(\d+)$/.exec(one);
    if (match === null || match[1] === undefined) throw usage(`--scale takes SERVICE=NUM, not "${one}"`);
    scale[match[1]] = Number(match[2]);
  }
  return scale;
}

/** Parses RFC 3339, seconds since 1970, or a duration before now (`42m`). Out: milliseconds since 1970. */
export function timeFlag(flag: string, value: unknown, nowMs: number): number | null {
  if (value === undefined) return null;
  const given = String(value);
  const time = timeMsOf(given, nowMs) ?? yearlessMsOf(given, nowMs);
  if (time === null)
    throw usage(
      `${flag} takes a time such as 2013-01-02T13:23:37Z or a duration such as 42m, not "${given}"`,
    );
  return time;
}

export function usage(message: string, hint?: string): AppError {
  return new AppError({ code: 'CLI_USAGE', message, hint });
}

/** One of `words`; undefined if none was given. Errors: CLI_USAGE. */
export function wordOf<const Word extends string>(
  flag: string,
  value: string,
  words: readonly Word[],
): Word;
export function wordOf<const Word extends string>(
  flag: string,
  value: unknown,
  words: readonly Word[],
): Word | undefined;
export function wordOf(flag: string, value: unknown, words: readonly string[]): string | undefined {
  const word = words.find((one) => one === value);
  if (word !== undefined || value === undefined) return word;
  const listed = `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`;
  throw usage(`${flag} takes ${listed}, not "${String(value)}"`);
}

/** Parses `--tail`. null: all lines, which a negative number also means in Docker. */
export function tailFlag(value: unknown): number | null {
  const tail = text(value) ?? 'all';
  if (/^(?:all|-\d+)$/.test(tail)) return null;
  if (!/^\d+$/.test(tail)) throw usage(`--tail takes a number of lines or all, not "${tail}"`);
  return Number(tail);
}

const monthAndDay = /^\d\d?[/-]\d\d?\b|\b(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)/i;
const aheadMsMax = 7 * 86_400_000;

/** `Dec 27 10:00`, as syslog writes it: the latest such date that is at most a week ahead. */
function yearlessMsOf(date: string, nowMs: number): number | null {
  if (!monthAndDay.test(date) || Number.isNaN(Date.parse(date))) return null;
  const year = new Date(nowMs).getFullYear();
  const times = [year + 1, year, year - 1].map((one) => Date.parse(`${date} ${one}`));
  return times.find((ms) => ms <= nowMs + aheadMsMax) ?? null;
}

export function revisionArgument(given: string | undefined): number | undefined {
  const revision = given === undefined ? undefined : Number(given);
  if (revision !== undefined && (!Number.isSafeInteger(revision) || revision < 1))
    throw usage(`a revision is a number of \`flotilla app history\`, not "${given ?? ''}"`);
  return revision;
}
