import { ageMsMax } from '../../../model/standby/policy.ts';
import type { StandbyStatus } from '../../../model/standby/standby.ts';
import { get, type View } from '../../state/view.ts';
import { volumesOf } from '../locations/groups.ts';
import { copyOf, type Standby, standbysOf } from './groups.ts';

/** One for each named volume that gets standby copies. */
export function standbyStatuses(view: View, nowMs: number): StandbyStatus[] {
  return standbysOf(view).flatMap((one) => statusesOf(view, one, nowMs));
}

export function statusesOf(view: View, standby: Standby, nowMs: number): StandbyStatus[] {
  const { group, policy, record } = standby;
  const volumes = volumesOf(view, group);
  const from = get(view, 'node', group.nodeId);
  const whole = copyOf(view, standby);
  return volumes.map(({ name, projectName }) => {
    const copy = whole?.volumes.some((one) => one.name === name) === true ? whole : null;
    return {
      volume: name,
      projectName,
      volumes: volumes.map((one) => one.name).sort(),
      from: from?.hostname ?? null,
      isFromUp: from?.status === 'ready',
      node: copy?.node.hostname ?? null,
      timeMs: copy?.timeMs ?? null,
      pauseMs: copy?.pauseMs ?? null,
      isTooOld: copy !== null && nowMs - copy.timeMs > ageMsMax(policy),
      isBeforeRestore: copy?.isBeforeRestore === true,
      ...(record.emptied && { isEmptied: true }),
      everyMs: policy.everyMs,
      failover: policy.failover,
      failure: record.failure?.message ?? null,
    };
  });
}
