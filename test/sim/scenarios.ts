import { elections } from './scenarios/elections.ts';
import { growth } from './scenarios/growth.ts';
import { keys } from './scenarios/keys.ts';
import { members } from './scenarios/members.ts';
import { oldDisks } from './scenarios/old-disks.ts';
import type { Scenario } from './scenarios/scenario.ts';
import { snapshots } from './scenarios/snapshots.ts';
import { transfers } from './scenarios/transfers.ts';
import { versions } from './scenarios/versions.ts';
import { writes } from './scenarios/writes.ts';

/** Short scenarios of complete simulated members, by subject. */
export const scenarios: readonly Scenario[] = [
  ...elections,
  ...writes,
  ...members,
  ...versions,
  ...snapshots,
  ...transfers,
  ...keys,
  ...oldDisks,
  // These take longest, and `make mutations` stops at the first scenario that catches a mistake.
  ...growth,
];
