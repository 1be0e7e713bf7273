import { derived } from '../../base/derived.ts';
import type { Engine } from '../../engine/engine.ts';
import { ageMsMax } from '../../model/standby/policy.ts';
import { ageText, type StandbyStatus } from '../../model/standby/standby.ts';
import type { NodeParts } from '../context.ts';
import { standbyStatuses } from '../../cluster/decide/standby/status.ts';

/** What the leader has last told this node about the copies of its volumes, by the key of their record. */
export const toldStatuses = derived((_engine: Engine) => new Map<string, readonly StandbyStatus[]>());

/** When this node began each group's latest still copy, and the latest one that has arrived, by the monotonic clock. */
export const copyTimes = derived((_engine: Engine) => ({
  taken: new Map<string, number>(),
  arrived: new Map<string, number>(),
}));

/** Whether these applications have standby copies, and all copies of this node's data are from after that time. */
export function areCopiedSince(engine: Engine, projects: readonly string[], sinceMs: number): boolean {
  const groups = [...toldStatuses(engine)].filter(([, statuses]) => statuses.length > 0);
  const known = groups.flatMap(([, statuses]) => statuses.map((one) => one.projectName));
  return (
    projects.every((one) => known.includes(one)) &&
    groups.every(([id]) => (copyTimes(engine).arrived.get(id) ?? -Infinity) >= sinceMs)
  );
}

/** null: the volume gets no standby copies. A worker only knows about its own volumes. */
export function standbyStatusOf(
  { manager, engine, queries, clock }: NodeParts,
  name: string,
): StandbyStatus | null {
  const nowMs = clock.nowMs();
  const all =
    manager === null
      ? [...toldStatuses(engine).values()].flat()
      : standbyStatuses(queries.view(), nowMs);
  const found = all.find((one) => one.volume === name);
  return found === undefined
    ? null
    : { ...found, isTooOld: nowMs - (found.timeMs ?? nowMs) > ageMsMax(found) };
}

/** With field names like those of `docker volume inspect`. */
export function inspectStandby(
  { node, timeMs, pauseMs, failover, failure }: StandbyStatus,
  nowMs: number,
) {
  return {
    Node: node,
    CopiedAt: timeMs === null ? null : new Date(timeMs).toISOString(),
    Age: timeMs === null ? null : ageText(nowMs - timeMs),
    AgeSeconds: timeMs === null ? null : Math.max(0, Math.round((nowMs - timeMs) / 1000)),
    PauseMs: pauseMs,
    Failover: failover,
    Failure: failure,
  };
}
