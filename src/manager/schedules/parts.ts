import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { SampleRequest, Samples } from '../../model/samples.ts';
import type { Records } from '../records.ts';
import type { ClusterStore } from '../store/store.ts';

export type ScheduleParts = {
  readonly store: ClusterStore;
  readonly records: Records;
  readonly samples: (request: SampleRequest) => Promise<Samples>;
  readonly clock: Clock;
  readonly log: Log;
};
