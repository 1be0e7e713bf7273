import type { Case } from './set.ts';

/** Intentional differences; docs/internals/conformance.md explains them. */
const differences: readonly { readonly matches: (one: Case) => boolean; readonly reason: string }[] = [
  {
    matches: (one) => String(one['error'] ?? '').includes('MarshalJSON for type types.SSHKey'),
    reason:
      'the reference loads `build.ssh` with a path but can not print it as JSON; we print it as `id=path`',
  },
  {
    matches: (one) => one.id === 'shellwords-040',
    reason: 'the case runs `go env` of the machine that recorded it',
  },
  {
    matches: (one) => one.id === 'syntax/escape-twice',
    reason: 'the reference reports the second directive one line too high',
  },
  {
    matches: (one) => one.id === 'ignore/backslash',
    reason:
      'a backslash escapes the next character, as documented; in the reference, `\\b` is a word boundary',
  },
];

export function differenceOf(one: Case): string | undefined {
  return differences.find((each) => each.matches(one))?.reason;
}
