import type { GenerateOptions } from './recipe.ts';

/*
 * A tag that names its Debian release only moves for fixes, so builds can follow it.
 * NOTE: a version keeps its release here for good, because another one could break the applications that run on it.
 */

/** `from`: the first major version of Node.js that always has the release. `minors`: when older ones got it. */
const nodeReleases: readonly { name: string; from: number; minors: Readonly<Record<number, number>> }[] =
  [
    { name: 'trixie', from: 25, minors: { 20: 20, 22: 19, 24: 7 } },
    { name: 'bookworm', from: 21, minors: { 16: 21, 18: 17, 20: 4 } },
    { name: 'bullseye', from: 17, minors: { 12: 23, 14: 18, 16: 8 } },
  ];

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
  const [major = 0, minor = Infinity] = version.split('.').map(Number);
  if (image === 'nginx' || (image === 'python' && minor >= 9)) return '-trixie';
  if (image === 'python') return minor >= 7 ? '-bookworm' : '';
  const release = nodeReleases.find(
    ({ from, minors }) => major >= from || minor >= (minors[major] ?? NaN),
  );
  return release === undefined ? '' : `-${release.name}`;
}
