/** A character, `*`, or a set of characters such as `[0-9]` or `[!a-z]`. */
const patternPart = /\[[^\]]+\]|[^]/g;

/** `*` stands for any text, also with slashes, and `[0-9]` for one of these characters. Bound: O(pattern × name). */
export function matchesName(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => {
    // Entry n says whether the parts so far match the first n characters.
    let matched = Array.from({ length: name.length + 1 }, (_, length) => length === 0);
    for (const part of pattern.match(patternPart) ?? []) {
      const shortest = matched.indexOf(true);
      if (shortest < 0) return false;
      matched = matched.map((_, length, before) =>
        part === '*'
          ? length >= shortest
          : before[length - 1] === true && fits(part, name.charAt(length - 1)),
      );
    }
    return matched.at(-1) === true;
  });
}

function fits(part: string, character: string): boolean {
  if (part.length === 1) return part === character;
  const isNegated = part[1] === '!';
  const ranges = part.slice(isNegated ? 2 : 1, -1).matchAll(/(.)(?:-(.))?/g);
  return (
    ranges.some(([, first = '', last = first]) => first <= character && character <= last) !== isNegated
  );
}
