import { derived } from '../../../base/derived.ts';
import { nodesLacking } from '../../../model/node-version.ts';
import { leaseFor } from '../../../model/standby/lease.ts';
import { rebootMsMax } from '../../../model/standby/policy.ts';
import { standbyRecords } from '../../../model/standby/standby.ts';
import type { StoreEvent } from '../../../model/transaction.ts';
import { changesCollection } from '../../state/records.ts';
import { allOf, type View } from '../../state/view.ts';
import { servicesOf } from '../locations/groups.ts';
import { copyOf, declaresStandby, formerGroupsOf, type Standby, standbysOf } from './groups.ts';

/** How a node keeps a service with a standby copy from writing beside that copy. */
export type Fencing = {
  /** The node stops the containers when it loses contact with the leader. */
  readonly isFenced: boolean;
  /** null: it is not fenced, or has the times of version 0.5. */
  readonly leaseMs: number | null;
};

/** The fencing of a project's services that get standby copies, by their IDs. */
export function fencingsOf(view: View, projectName: string): ReadonlyMap<string, Fencing> {
  return view.tables.node.size < 2 || !declaresStandby(view, projectName)
    ? new Map()
    : allFencings(view);
}

const allFencings = derived(
  (view: View): ReadonlyMap<string, Fencing> =>
    new Map(
      standbysOf(view).flatMap((one) => {
        const fencing = fencingOf(view, one);
        return one.isDeclared ? one.group.serviceIds.map((id) => [id, fencing]) : [];
      }),
    ),
);

function fencingOf(view: View, standby: Standby): Fencing {
  const { failover, failoverAfterMs } = standby.policy;
  if (hasFixedTimes(view)) return { isFenced: failover === 'auto', leaseMs: null };
  // Nothing can take over without a copy, so a stop would only cost requests.
  const isFenced = failover === 'auto' && hasCopy(view, standby);
  return { isFenced, leaseMs: isFenced ? leaseFor(failoverAfterMs) : null };
}

function hasCopy(view: View, standby: Standby): boolean {
  return copyOf(view, standby) !== null || formerGroupsOf(view, standby).length > 0;
}

/** For how long the node of the volumes must be down before their copy takes over without a command. */
export function failoverDelayMs(view: View, { policy }: Standby): number {
  return Math.max(policy.failoverAfterMs, hasFixedTimes(view) ? rebootMsMax : 0);
}

/** The projects whose fencing may change with this event, because it changes the record of their copy. */
export function projectsOfChangedCopy(view: View, event: StoreEvent): string[] {
  const { object } = event;
  if (object.kind !== 'record' || !changesCollection([event], standbyRecords)) return [];
  return standbysOf(view)
    .filter(({ volume, policy }) => volume.id === object.key && policy.failover === 'auto')
    .flatMap(({ group }) => servicesOf(view, group).map((one) => one.projectName));
}

function hasFixedTimes(view: View): boolean {
  return nodesLacking(allOf(view, 'node'), 'failoverTimes').length > 0;
}
