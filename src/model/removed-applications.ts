import { listOf, number, object, optional, text, type ValueOf } from '../base/shape.ts';
import { collection } from './record.ts';

export type Removal = ValueOf<typeof removalRecords.shape>;

/**
 * By application: `app rm` is removing it, or has done so and keeps its data until `untilMs`.
 * `copies`: the volumes and paths that restores and moves had left, which would otherwise stay for ever.
 * `variables`: the digest of those that are kept.
 */
export const removalRecords = collection(
  'removed-applications',
  object({ untilMs: optional(number), copies: listOf(text), variables: optional(text) }),
);
