import { listedSize } from '../../base/units.ts';

// The page's only forms of dates and sizes. Times are those of the browser's zone.

const parts = {
  month: 'short',
  day: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  hourCycle: 'h23',
} as const;
const inThisYear = new Intl.DateTimeFormat('en', parts);
const inOtherYears = new Intl.DateTimeFormat('en', { ...parts, year: 'numeric' });
const day = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' });
const dayWithYear = new Intl.DateTimeFormat('en', { dateStyle: 'medium' });

/** `Dec 31, 05:15`, with the year if it is another one. With `endMs`, a period. */
export function dateText(ms: number, endMs: number = ms): string {
  const isThisYear = new Date(ms).getFullYear() === new Date().getFullYear();
  return (isThisYear ? inThisYear : inOtherYears).formatRange(ms, endMs);
}

/** The first half of a date, where logs and graphs have no room for both. */
export function dayText(ms: number, { hasYear = false } = {}): string {
  return (hasYear ? dayWithYear : day).format(ms);
}

/** The second half: `05:15`, or `05:15:09`. */
export function clockText(ms: number, { hasSeconds = false } = {}): string {
  return new Date(ms).toTimeString().slice(0, hasSeconds ? 8 : 5);
}

/** The daemon doesn't know the reader's zone, so its texts have times in UTC. */
export function withLocalDates(text: string): string {
  return text.replace(/\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z/g, (stamp) =>
    Number.isNaN(Date.parse(stamp)) ? stamp : dateText(Date.parse(stamp)),
  );
}

/** `48.2MB` */
export function sizeText(bytes: number): string {
  // Rounding first makes 999.7kB 1MB.
  return listedSize(Number(bytes.toPrecision(3)));
}
