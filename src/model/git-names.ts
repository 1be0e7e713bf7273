/** `*` stands for any text, also with slashes. Bound: O(pattern × name). */
export function matchesName(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => {
    const [first = '', ...middle] = pattern.split('*');
    const last = middle.pop();
    if (last === undefined) return name === first;
    let at = name.startsWith(first) ? first.length : -1;
    for (const part of middle) {
      const found = at < 0 ? -1 : name.indexOf(part, at);
      at = found < 0 ? -1 : found + part.length;
    }
    return at >= 0 && name.slice(at).endsWith(last);
  });
}

/** What follows the version in `v2.0.0-rc1` or `2.0b1`. */
const preRelease = /(?<=\d\.\d+)(?:-|\.?(?=[a-z]))[^+]*/i;

/** Whether a repository that follows `pattern` deploys this tag. A pre-release has to be asked for, as in `v*-rc*`. */
export function isFollowedTag(pattern: string, tag: string): boolean {
  const asksForPreReleases = /\*[^*]*[-a-z]/i.test(pattern) || preRelease.test(pattern);
  return matchesName([pattern], tag) && (asksForPreReleases || !preRelease.test(tag));
}

/** The followed tag with the highest version. Numbers count as numbers, so `v1.10` is above `v1.9`. */
export function newestTag(pattern: string, tags: readonly string[]): string | undefined {
  const { compare } = new Intl.Collator('en', { numeric: true });
  return tags
    .filter((one) => isFollowedTag(pattern, one))
    .sort((a, b) => compare(a, b) || (a < b ? -1 : 1))
    .at(-1);
}
