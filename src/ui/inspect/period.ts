import { useSearchParams } from 'wouter';

/** In milliseconds since 1970. */
export type Period = { readonly since: number; readonly until: number };
/** A fixed period, or the hours up to now. null leaves it to the daemon. */
export type Choice = Period | number | null;

/** The choice is in the URL, so the browser's Back button returns to the one before. */
export function usePeriod(): readonly [Choice, (choice: Choice) => void] {
  const [parameters, setParameters] = useSearchParams();
  const keys = ['since', 'until', 'hours'];
  const [since, until, hours] = keys.map((key) => new Date(Number(parameters.get(key))).getTime());
  const choose = (choice: Choice): void => {
    const next = new URLSearchParams(location.search);
    for (const key of keys) next.delete(key);
    for (const [key, value] of Object.entries(
      typeof choice === 'number' ? { hours: choice } : (choice ?? {}),
    ))
      next.set(key, String(value));
    setParameters(next);
  };
  return [since && until ? { since, until } : hours || null, choose];
}
