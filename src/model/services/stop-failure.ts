import { number, struct, text } from '../../base/shape.ts';
import { type Collection, collection } from '../record.ts';
import type { StoreEvent } from '../transaction.ts';

/** A `pre_stop` hook that has failed. The record outlives the container, whose ID is its key. */
export type StopFailure = {
  readonly containerId: string;
  readonly containerName: string;
  readonly projectName: string;
  readonly serviceName: string;
  readonly timeMs: number;
  readonly message: string;
};

export const stopFailures: Collection<StopFailure> = collection(
  'stop-failures',
  struct<StopFailure>({
    containerId: text,
    containerName: text,
    projectName: text,
    serviceName: text,
    timeMs: number,
    message: text,
  }),
);

/** The failures that these changes have recorded. */
export function stopFailuresIn(changes: readonly StoreEvent[]): StopFailure[] {
  return changes.flatMap(({ kind, object }) =>
    // NOTE: `putRecord` has checked the value.
    kind === 'put' && object.kind === 'record' && object.collection === stopFailures.name
      ? [object.value as StopFailure]
      : [],
  );
}
