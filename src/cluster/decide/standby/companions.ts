import type { DataGroup } from '../../../model/data/data-hold.ts';
import { nodesLacking } from '../../../model/node-version.ts';
import { allOf, get, type View } from '../../state/view.ts';
import { groupOf } from '../locations/groups.ts';
import { evidentObstacleOn, lastingObstacle, othersByLoad } from '../locations/move.ts';
import { areCompanions, formerGroupsOf, type Standby, standbysOf } from './groups.ts';
import { withoutRuns } from './rounds.ts';

/** What one round copies. `group` includes the `joining` companions, which keep their own copies until it succeeds. */
export type NextCopy = Standby & { readonly joining: readonly Standby[] };

/** A failed joint round is tried again after this many intervals. */
const separateRounds = 5;

/** The rounds of the cluster. While joint rounds fail, each companion gets rounds of its own. */
export function nextCopiesOf(view: View, nowMs: number): NextCopy[] {
  const rounds: NextCopy[] = [];
  const single: NextCopy[] = [];
  for (const one of standbysOf(view)) {
    const first = rounds.find((other) => canJoin(view, other, one));
    if (first === undefined) {
      rounds.push({ ...one, joining: [] });
      continue;
    }
    const { apart } = first.record;
    if (apart !== undefined) single.push({ ...one, joining: [] });
    if (apart !== undefined && nowMs < apart.timeMs + separateRounds * first.policy.everyMs) continue;
    const group = jointGroup(view, first, one);
    rounds[rounds.indexOf(first)] = { ...first, group, joining: [...first.joining, one] };
  }
  return [...rounds, ...single];
}

function canJoin(view: View, first: Standby, other: Standby): boolean {
  // Joining would drop a loss that the user has not yet accepted.
  if (first.record.emptied || other.record.emptied || other.record.lostWrites) return false;
  if (get(view, 'node', first.group.nodeId)?.status !== 'ready') return false;
  if (!areCompanions(view, first.volume, other.volume)) return false;
  // Another group waits for this volume's first copy, and `first` may be waiting for that group.
  if (formerGroupsOf(view, other).some((one) => one.volume.id !== first.volume.id)) return false;
  const group = withoutRuns(view, jointGroup(view, first, other));
  return (
    nodesLacking(allOf(view, 'node'), 'jointCopies').length === 0 &&
    lastingObstacle(view, group) === null &&
    othersByLoad(view, group).some((node) => evidentObstacleOn(view, group, node) === null)
  );
}

function jointGroup(view: View, { group }: Standby, other: Standby): DataGroup {
  return groupOf(view, { ...group, volumeIds: [...group.volumeIds, ...other.group.volumeIds] });
}
