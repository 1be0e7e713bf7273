import type { Mount } from './layout.ts';

/** This warning says where a service runs, and not that a mount has other files. */
const aboutPlacement = /CLUSTER_TIED_TO_NODE/;

/** The mounts that the warnings in a command's output name. */
export function warnedOf(output: string, mounts: readonly Mount[]): Mount[] {
  const lines = output.split('\n');
  return namedIn(
    lines.filter((line) => /\b(WARN|warning)\b/.test(line) && !aboutPlacement.test(line)),
    mounts,
  );
}

/** The mounts that the errors in a command's output name. Several reasons follow their error, each after its code. */
export function refusedIn(output: string, mounts: readonly Mount[]): Mount[] {
  const lines = output.split('\n');
  return namedIn(
    lines.filter((line) => /\berror\b|^ +[A-Z]+_[A-Z_]+ /.test(line)),
    mounts,
  );
}

function namedIn(lines: readonly string[], mounts: readonly Mount[]): Mount[] {
  const words = lines.flatMap((line) => line.match(/[\w./-]*\w/g) ?? []);
  return mounts.filter(({ name, place, path }) =>
    words.some((word) =>
      place === 'system' ? word === path : new RegExp(`(^|[/_])${name}(-real)?$`).test(word),
    ),
  );
}
