import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { MemberId } from '../../raft/types.ts';
import type { StoreMetrics } from '../store/metrics.ts';
import type { StoreLimits } from '../store/store-limits.ts';
import type { Keys } from './keys.ts';
import type { Lease } from './lease.ts';
import type { Link } from './link.ts';
import type { ValueSealer } from './records.ts';
import type { Replica } from './replica.ts';

/** What the parts of an open store share. */
export type EtcdContext = {
  readonly memberId: MemberId;
  readonly keys: Keys;
  readonly sealer: ValueSealer;
  readonly replica: Replica;
  readonly link: Link;
  readonly lease: Lease;
  readonly limits: StoreLimits;
  readonly metrics: StoreMetrics;
  readonly clock: Clock;
  readonly log: Log;
};
