import { compareNumbered } from '../base/compare-text.ts';
import { matchesName } from './git-names.ts';

/** A tag, read as a version. `v2.0.0-rc1` has the numbers `2.0.0`, and the suffix `-rc1`. */
type Version = {
  readonly name: string;
  /**
   * Words before the numbers that the pattern doesn't name: `ue` in `vue3` with `v*`. A tag with such words is no
   * version.
   */
  readonly words: string;
  readonly numbers: string;
  readonly suffix: string;
  readonly form: 'date' | 'dotted' | 'number';
  /** A `v` stands before the numbers. */
  readonly hasV: boolean;
  readonly isPreRelease: boolean;
};

/** What a repository that follows tags does with them. */
export type TagChoice = {
  /** undefined: no tag is followed. */
  readonly newest: string | undefined;
  /** The matching tags that a user may expect to be deployed: those without a version, and newer pre-releases. */
  readonly passedOver: readonly string[];
};

/** A date with the numbers that follow it, or else numbers with dots. */
const versionNumbers =
  /(?<date>(?:19|20)\d\d(?:(?:[-._]\d\d?){2}|\d{4})(?!\d)(?:[-._T]\d+(?![a-f\d]))*)|\d+(?:\.\d+)*/;
const preReleaseWord = /(?<![a-z])(?:alpha|beta|rc)(?![a-z])/i;
/** A suffix with nothing but numbers, the hashes of commits, and metadata after a `+`. */
const suffixWithoutWords = /^(?:[-._](?:\d+|g?[a-f\d]{5,}))*(?:\+.*)?$/;

/**
 * Whether a repository that follows `pattern` may deploy this tag. A pre-release has to be asked for, as in `v*-rc*`.
 */
export function isFollowedTag(pattern: string, tag: string): boolean {
  return (
    matchesName([pattern], tag) && (asksForPreReleases(pattern) || !versionOf(pattern, tag).isPreRelease)
  );
}

export function asksForPreReleases(pattern: string): boolean {
  const plain = pattern.replaceAll(/\[[^\]]+\]/g, '0');
  return /\*[^*]*[-a-z]/i.test(plain) || versionOf('', plain).isPreRelease;
}

/**
 * Chooses the followed tag with the highest version. Numbers count as numbers, a release is above its pre-releases, and
 * a tag without a version is below all tags that have one. Source: Semantic Versioning 2.0.0, rule 11.
 */
export function chooseTag(pattern: string, tags: readonly string[]): TagChoice {
  const all = tags.filter((one) => matchesName([pattern], one)).map((one) => versionOf(pattern, one));
  const followed = all.filter((one) => isFollowedTag(pattern, one.name));
  const isVersion = versionTest(followed);
  const compare = (a: Version, b: Version): number =>
    Number(isVersion(a)) - Number(isVersion(b)) || compareVersions(a, b);
  const newest = followed.toSorted(compare).at(-1);
  const isExpected = (one: Version): boolean =>
    newest === undefined ||
    (isVersion(one)
      ? one.isPreRelease && compareNumbered(one.numbers, newest.numbers) >= 0
      : isVersion(newest));
  const passedOver = all
    .filter((one) => one !== newest && isExpected(one))
    .sort((a, b) => compare(b, a));
  return { newest: newest?.name, passedOver: passedOver.map((one) => one.name) };
}

/** The highest of the `pushed` tags, if it is above the `chosen` one. `tags`: all that the repository has. */
export function higherTag(
  pattern: string,
  {
    tags,
    pushed,
    chosen,
  }: { readonly tags: readonly string[]; readonly pushed: ReadonlySet<string>; readonly chosen: string },
): string | undefined {
  const present = versionOf(pattern, chosen);
  const earlier = chooseTag(
    pattern,
    tags.filter((one) => !pushed.has(one)),
  ).newest;
  if (earlier === chosen || present.words !== '' || present.numbers === '') {
    const { newest = '' } = chooseTag(pattern, tags);
    return pushed.has(newest) ? newest : undefined;
  }
  // Version 0.5.0 has taken the chosen tag for a version, so its numbers count: `v41.1` is below `v42-hotfix`.
  const above = [...pushed]
    .map((one) => versionOf(pattern, one))
    .filter((one) => one.words === '' && compareVersions(one, present) > 0);
  return chooseTag(
    pattern,
    above.map((one) => one.name),
  ).newest;
}

/** Returns a function that tells versions from other names. That depends on how the repository names its releases. */
function versionTest(tags: readonly Version[]): (tag: Version) => boolean {
  const numbered = tags.filter((one) => one.words === '' && one.numbers !== '');
  const usesV = numbered.some((one) => one.hasV);
  const usesSemVer = numbered.some((one) => one.form === 'dotted' && one.numbers.split('.').length > 2);
  return ({ words, numbers, suffix, form, hasV, isPreRelease }) => {
    if (words !== '' || numbers === '') return false;
    // Beside `v1.2.0`, the tags `1234` and `2026-12-01` are names.
    if (usesV && !hasV && form !== 'dotted') return false;
    if (form === 'date' || isPreRelease || suffixWithoutWords.test(suffix)) return true;
    // `v3-migration` and `2.0_old` are names, but `build-124-hotfix` is a version among build numbers.
    return form === 'number' && !hasV && !usesSemVer;
  };
}

function compareVersions(a: Version, b: Version): number {
  return (
    compareNumbered(a.words, b.words) ||
    compareNumbered(a.numbers, b.numbers) ||
    Number(b.isPreRelease) - Number(a.isPreRelease) ||
    compareNumbered(a.suffix, b.suffix) ||
    (a.name < b.name ? -1 : 1)
  );
}

function versionOf(pattern: string, name: string): Version {
  // The fixed beginning of the pattern is no part of the version, apart from numbers as in `v1.*` or `v2.0.0-*`.
  const fixed = (/^[^*[]*/.exec(pattern)?.[0] ?? '').replace(/\d+\.\d.*$|\d[-\d._]*$/, '');
  const rest = name.slice(fixed.length);
  const found = versionNumbers.exec(rest);
  const [numbers, at] = [found?.[0] ?? '', found?.index ?? rest.length];
  const suffix = rest.slice(at + numbers.length);
  const [label = ''] = suffix.split('+');
  return {
    name,
    words: rest.slice(0, at).replace(/^[-_./@]*v?[-_.]?$/i, ''),
    numbers,
    suffix,
    form: found?.groups?.['date'] !== undefined ? 'date' : numbers.includes('.') ? 'dotted' : 'number',
    hasV: /(?<![a-z])v$/i.test(name.slice(0, fixed.length + at)),
    isPreRelease:
      preReleaseWord.test(label) || (numbers.includes('.') && /^(?:-|\.?[a-z])/i.test(label)),
  };
}
