import type { View } from './view.ts';

/**
 * Returns a function that derives a value for a whole project, and keeps it while it is asked about the same view:
 * callers ask once for each of a thousand services. The value must not be changed.
 */
export function perProject<T>(
  derive: (view: View, projectName: string) => T,
): (view: View, projectName: string) => T {
  // NOTE: only for the last view, because the store keeps hundreds of them.
  let known = new WeakMap<View, Map<string, T>>();
  return (view, projectName) => {
    const values = known.get(view) ?? new Map<string, T>();
    if (!known.has(view)) known = new WeakMap([[view, values]]);
    const value = values.get(projectName) ?? derive(view, projectName);
    values.set(projectName, value);
    return value;
  };
}
