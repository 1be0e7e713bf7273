import { flag, listOf, number, object, optional, text, type ValueOf } from '../../base/shape.ts';

/** What files would meet if they arrived at a volume or a path of a node. All paths begin with `name`. */
export type PlaceFacts = ValueOf<typeof placeFacts>;
export const placeFacts = object({
  name: text,
  /** What is at the path now. A link is not followed. */
  entry: optional(object({ kind: text, sizeBytes: number })),
  /** Why it can't take any files. */
  refusal: optional(object({ message: text, hint: optional(text) })),
  /** The running containers that mount it. */
  users: listOf(text),
  /** The parts of a path that are written separately, each without the parts below it. */
  disks: listOf(
    object({
      path: text,
      /** It has to stay a directory, because a disk is mounted at or below it. */
      isFixed: flag,
      /** Absent on the disk that receives the files, where they are only renamed. */
      room: optional(object({ device: text, freeBytes: number })),
    }),
  ),
  /** The mounts below a path that can't get other files. */
  untouched: listOf(text),
});
