import { Filters } from '../docker/filters.ts';
import { textList, timeFlag, usage } from './compose/options.ts';

/** Collects the values of a repeated flag. For a name that begins with `--no-`, commander starts with `true`. */
export const collectText = (value: string, before: unknown): readonly string[] => [
  ...textList(before),
  value,
];

/** Reads `--filter name=value`. The modules of `docker` apply the filters. Errors: CLI_USAGE. */
export function readFilters(given: unknown, known: readonly string[]): Filters {
  const filters = new Map<string, string[]>();
  for (const text of textList(given)) {
    const equals = text.indexOf('=');
    if (equals < 0) throw usage(`--filter takes name=value, not "${text}"`);
    const name = text.slice(0, equals).trim().toLowerCase();
    filters.set(name, [...(filters.get(name) ?? []), text.slice(equals + 1).trim()]);
  }
  return new Filters(Object.fromEntries(filters), known, usage);
}

/** The last `--filter until`, in milliseconds since 1970; null if there is none. */
export function untilFilter(filters: Filters, nowMs: number): number | null {
  return timeFlag('--filter until', filters.values('until').at(-1), nowMs);
}
