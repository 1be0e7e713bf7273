import satisfies from 'semver/functions/satisfies.js';
import type { GenerateOptions } from './recipe.ts';

/*
 * A tag that names its Debian release only moves for fixes, so builds can follow it.
 * NOTE: a version keeps its release here for good, because another one could break the applications that run on it.
 */

/** The versions of Node.js that have each release. Source: library/node in docker-library/official-images. */
const nodeReleases: Readonly<Record<string, string>> = {
  trixie: '^20.19.4 || ^22.18.0 || >=24.5.0',
  bookworm: '^16.20.0 || ^18.16.0 || >=20.3.0',
  bullseye: '^12.22.5 || ^14.17.5 || >=16.6.2',
};

/** Whether the tags name their release. An application whose generated Dockerfile has none keeps its tags. */
export function namesReleases({ running }: GenerateOptions): boolean {
  return running?.dockerfile == null || running.renewsBases;
}

/** The part of a tag that names the Debian release, such as `-trixie`; '' for none. */
export function releaseSuffix(
  image: 'node' | 'python' | 'nginx',
  version: string,
  options: GenerateOptions,
): string {
  if (!namesReleases(options)) return '';
  // A short tag means its last release.
  const [major = 0, minor = 999, patch = 999] = version.split('.').map(Number);
  if (image === 'nginx' || (image === 'python' && minor >= 9)) return '-trixie';
  if (image === 'python') return { 6: '-bullseye', 7: '-bookworm', 8: '-bookworm' }[minor] ?? '';
  const found = Object.entries(nodeReleases).find(([, range]) =>
    satisfies(`${major}.${minor}.${patch}`, range),
  );
  return found === undefined ? '' : `-${found[0]}`;
}
