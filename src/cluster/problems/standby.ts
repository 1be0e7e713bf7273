import { isPathVolume } from '../../model/data/path-volume.ts';
import { clusterGap } from '../../model/node-version.ts';
import { acceptVolumeLoss, promoteCopy } from '../../model/problems/fix-actions.ts';
import { advice } from '../../model/problems/fix.ts';
import { ageMsMax } from '../../model/standby/policy.ts';
import { ageText } from '../../model/standby/standby.ts';
import { volumesOf } from '../decide/locations/groups.ts';
import { areCompanions, copyOf, type Standby, standbysOf } from '../decide/standby/groups.ts';
import { autoFailover } from '../decide/standby/promote.ts';
import { allOf, get, type View } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { lostNodeId } from './nodes.ts';
import { isHandedOver } from '../decide/standby/handover.ts';

type Failure = Omit<Finding, 'subject' | 'severity'> & Partial<Pick<Finding, 'severity'>>;

/** A single machine that never had a copy has no problem: the same file has to work on a laptop. */
export function* oldStandbyCopies(facts: Facts): Iterable<Finding> {
  const { view } = facts;
  for (const standby of standbysOf(view)) {
    const { volume, record } = standby;
    if (view.tables.node.size < 2 && record.nodeIds.length === 0) continue;
    const failure =
      waitingCopy(facts, standby) ??
      onlyCopy(facts, standby) ??
      olderManager(facts, standby) ??
      oldCopy(facts, standby) ??
      separateCopies(facts, standby);
    if (failure !== null)
      yield {
        key: 'standby',
        severity: 'critical',
        ...failure,
        subject: { type: 'volume', name: volume.name },
        projectName: volume.projectName ?? undefined,
      };
  }
}

/** The node of the volume is down, and the copy could take over. */
function waitingCopy({ view }: Facts, standby: Standby): Failure | null {
  const from = get(view, 'node', standby.group.nodeId);
  const copy = copyOf(view, standby);
  if (from?.status !== 'down' || copy === null) return null;
  const { name } = standby.volume;
  const lostMs = from.lastContactMs ?? from.updatedMs;
  const auto = autoFailover(view, standby, 0);
  const writes = isHandedOver(view, standby) ? 'with all writes' : 'without the last writes';
  const outlook =
    auto === null
      ? ''
      : 'reason' in auto
        ? `; it does not take over by itself, because ${auto.reason}`
        : `; it takes over when ${from.hostname} has been down for ${ageText(auto.dueMs - lostMs)}`;
  return {
    kind: 'standby-waiting',
    title: 'Standby copy waits',
    sinceMs: lostMs,
    causedBy: lostNodeId(from.hostname),
    cause:
      `volume ${name} is on ${from.hostname}, which is down, ` +
      `and ${copy.node.hostname} has a standby copy${outlook}`,
    fix: advice`start ${from.hostname} again; or, to continue ${writes}: \`${promoteCopy(name)}\``,
  };
}

/** The copy has data that the volume has lost, or that has left the cluster with the volume's node. */
function onlyCopy({ view }: Facts, standby: Standby): Failure | null {
  const {
    volume,
    record: { emptied },
  } = standby;
  const copy = copyOf(view, standby);
  if (copy === null) return null;
  const name = emptied?.[0] ?? volume.name;
  const promotion = advice`to continue with the copy: \`${promoteCopy(name)}\``;
  if (volume.nodeId === null)
    return {
      kind: 'standby-waiting',
      title: 'Standby copy waits',
      cause: `the node of volume ${name} was removed, and ${copy.node.hostname} has a standby copy`,
      fix: promotion,
    };
  if (emptied === undefined) return null;
  return {
    kind: 'volume-emptied',
    title: 'Data may be lost',
    cause:
      `nearly all former data is gone from ${emptied.join(', ')}, so the standby copy on ${copy.node.hostname} ` +
      'stays as it is, and no new copies are made',
    fix: advice`${promotion}; if the data was deleted on purpose: \`${acceptVolumeLoss(name)}\``,
  };
}

/** Reports a manager that is too old for this copy. If it became the leader, the copy would stop or be deleted. */
function olderManager({ view }: Facts, { volume, group, isDeclared }: Standby): Failure | null {
  const path = volumesOf(view, group).find((one) => isPathVolume(one.name));
  const gap = clusterGap(allOf(view, 'node'), path === undefined ? 'standby' : 'pathStandby');
  if (gap === null || !isDeclared) return null;
  return {
    kind: 'standby-missing',
    title: 'Not protected',
    cause: `${(path ?? volume).name} is not protected: ${gap.message}`,
    detail: gap.until,
    fix: gap.hint,
  };
}

/** Reports that a volume and its companions are copied at different moments. */
function separateCopies({ view }: Facts, { volume, record: { apart } }: Standby): Failure | null {
  const other = apart && standbysOf(view).find((one) => areCompanions(view, volume, one.volume));
  if (apart === undefined || other === undefined) return null;
  return {
    kind: 'standby-missing',
    key: 'joint-standby',
    severity: 'warning',
    title: 'No joint copy',
    cause: `${volume.name} and ${other.volume.name} are copied at different moments, because their joint copy fails`,
    detail: apart.message,
    fix: `${apart.hint ?? 'wait for the next attempt'}; or, to keep them apart, give them different \`x-standby\``,
  };
}

/** When a first copy became possible. */
function secondNodeMs(view: View): number {
  const joined = allOf(view, 'node').map((one) => one.createdMs);
  return joined.sort((a, b) => a - b)[1] ?? 0;
}

function oldCopy({ view, nowMs, copyObstacleOf }: Facts, standby: Standby): Failure | null {
  const { volume, policy, record } = standby;
  if (volume.nodeId === null || !standby.isDeclared) return null;
  const copy = copyOf(view, standby);
  const dueMs = (copy?.timeMs ?? Math.max(volume.updatedMs, secondNodeMs(view))) + ageMsMax(policy);
  if (nowMs <= dueMs && (copy !== null || record.failure === undefined)) return null;
  const about = {
    sinceMs: Math.min(dueMs, nowMs),
    detail: record.failure?.message ?? copyObstacleOf?.(standby.group),
    fix:
      record.failure?.hint ??
      (allOf(view, 'node').length < 2
        ? 'add a second node for the copy, or remove `x-standby`'
        : 'a large volume needs time for a copy: wait, or raise `every` in `x-standby`'),
  };
  return copy === null
    ? {
        ...about,
        kind: 'standby-missing',
        title: 'No standby copy',
        cause: `volume ${volume.name} has no standby copy`,
      }
    : {
        ...about,
        kind: 'standby-old',
        title: 'Old standby copy',
        cause:
          `the standby copy of volume ${volume.name} on ${copy.node.hostname} ` +
          `is ${ageText(nowMs - copy.timeMs)} old`,
      };
}
