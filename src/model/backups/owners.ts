import { isWithin } from '../../base/absolute-path.ts';
import { integer, mapOf, object, type ValueOf } from '../../base/shape.ts';

/** The owner, the group and the mode of files and directories, by their paths. */
export type Owners = ValueOf<typeof owners>;
export const owners = mapOf(object({ uid: integer, gid: integer, mode: integer }));

/** Picks the owners of the directories above a path. */
export function ownersAbove(all: Owners, path: string): Owners {
  return Object.fromEntries(Object.entries(all).filter(([one]) => one !== path && isWithin(one, path)));
}
