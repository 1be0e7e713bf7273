/** A file, or a kept volume with files of an unknown kind. */
export type Sized = { readonly name: string; readonly sizeBytes: number };

/** A copy of this size is kept on any disk, because it makes no difference there. */
const negligibleBytes = 1_000_000;

/**
 * Decides what gives way to a new copy of unknown files, which nobody has asked for. Its largest files are `dropped` if
 * they wouldn't even fit without the older copies. The oldest copies are `removed` until the rest fits.
 * In: `copies`, the oldest first; `roomBytes`, the free space above the level `low`, which may be negative.
 */
export function roomForUnknown(given: {
  readonly files: readonly Sized[];
  readonly copies: readonly Sized[];
  readonly roomBytes: number;
}): { readonly dropped: readonly Sized[]; readonly removed: readonly Sized[] } {
  const { files, copies, roomBytes } = given;
  const largest = files.toSorted((a, b) => b.sizeBytes - a.sizeBytes);
  const dropped = firstFor(
    largest,
    sizeOf(files) - Math.max(roomBytes + sizeOf(copies), negligibleBytes),
  );
  const keptBytes = sizeOf(files) - sizeOf(dropped);
  return {
    dropped,
    removed: keptBytes <= negligibleBytes ? [] : firstFor(copies, keptBytes - roomBytes),
  };
}

/** Returns as many of the first entries as it takes to free these bytes. */
function firstFor(all: readonly Sized[], bytes: number): Sized[] {
  let lackBytes = bytes;
  return all.filter(({ sizeBytes }) => {
    const isNeeded = lackBytes > 0;
    lackBytes -= sizeBytes;
    return isNeeded;
  });
}

function sizeOf(all: readonly Sized[]): number {
  return all.reduce((sum, one) => sum + one.sizeBytes, 0);
}
