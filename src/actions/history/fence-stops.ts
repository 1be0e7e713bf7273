import type { FenceStop } from '../../agent/fence.ts';
import { finalNameOf } from '../../model/final-name.ts';
import type { ProblemKind } from '../../model/problems/kinds.ts';
import { stopAfterMs } from '../../model/standby/lease.ts';
import type { Entry } from './tables.ts';

/** Describes the stop of a sole writer for the history. The node records this problem, because no leader sees it. */
export function entryOfFenceStop({ task, timeMs, by }: FenceStop, hostname: string): Entry {
  const { projectName, serviceName } = task;
  const name = finalNameOf(task);
  const what =
    by === 'agent'
      ? `was stopped after ${hostname} had no contact with a leader for ${stopAfterMs(task) / 1_000} s`
      : `was killed while the daemon of ${hostname} was down or had no leader`;
  const problem = {
    id: `container/${name}/stop-${timeMs}`,
    kind: 'waits-for-leader' satisfies ProblemKind,
    severity: 'critical',
    title: 'Stopped without a leader',
    subject: { type: 'service', name: `${projectName}_${serviceName}` },
    projectName,
    serviceName,
    sinceMs: timeMs,
    cause: `${name} ${what}, because another node could take over its data`,
    fix: `check the load and the network of ${hostname} and of the managers`,
  } as const;
  return {
    project: projectName,
    key: problem.id,
    incident: { kind: 'problem', timeMs, endMs: timeMs, problem },
  };
}
