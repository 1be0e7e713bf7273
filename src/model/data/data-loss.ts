import { humanSize } from '../../base/units.ts';

/** The size of some data in a backup or a standby copy, and its size now. */
export type Sizes = { readonly olderBytes: number; readonly newestBytes: number };

/** At most a tenth is left, however small the data was. Programs often create a few new files in an empty volume. */
export function isEmptied({ olderBytes, newestBytes }: Sizes): boolean {
  return olderBytes > 0 && newestBytes * 10 <= olderBytes;
}

export function shrinkText(name: string, { olderBytes, newestBytes }: Sizes): string {
  return `${name} has shrunk from ${humanSize(olderBytes)} to ${humanSize(newestBytes)}`;
}
