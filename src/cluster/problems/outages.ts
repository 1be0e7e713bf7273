import { copyLabels } from '../../model/data/data-hold.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ProblemKind } from '../../model/problems/kinds.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { displacedFromOf } from '../../model/task-move.ts';
import { volumeNamed } from '../decide/node-bindings.ts';
import { standbysOf } from '../decide/standby/groups.ts';
import { allOf, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { isLoginRejected } from './databases.ts';

/* What the loss of a node has done to an application. Its problems then need no messages of their own. */

/** An application's time without one of its nodes. `endedMs`: when the node returned, or a standby copy took over. */
export type Outage = {
  readonly node: NodeObject;
  readonly beganMs: number;
  readonly endedMs: number | null;
};

const ofContainers: readonly string[] = [
  'route-failing',
  'route-dead',
  'crash-loop',
  'unhealthy',
] satisfies ProblemKind[];
const ofCopies: readonly string[] = ['standby-old', 'standby-missing'] satisfies ProblemKind[];

/** The leader notices a loss a little later than the containers do. */
const earlyMs = 30_000;
/** What begins later than this after the loss, or after its end, has a reason of its own. */
const lateMs = 90_000;

/** The outage that has caused a problem, if any has. */
export function outageOf(
  view: View,
  { kind, projectName, sinceMs }: ClusterProblem,
): Outage | undefined {
  const isOfCopy = ofCopies.includes(kind);
  if (projectName === null || !(isOfCopy || ofContainers.includes(kind))) return undefined;
  // A copy that has taken over may have an earlier password, which the node's return doesn't mend.
  const tasks = servicesOfProject(view, projectName).flatMap((one) => tasksOfService(view, one.id));
  if (!isOfCopy && tasks.some((task) => isLoginRejected(view, task))) return undefined;
  return outagesOf(view, projectName, isOfCopy).find(({ beganMs, endedMs }) => {
    // No copy can be made for as long as one of its nodes is down.
    const lastMs = endedMs ?? (isOfCopy ? Infinity : beganMs);
    return sinceMs >= beganMs - earlyMs && sinceMs <= lastMs + (endedMs === null ? lateMs : earlyMs);
  });
}

export function outagesOf(view: View, projectName: string, isOfCopy: boolean): Outage[] {
  const absent = allOf(view, 'node').filter(
    (one) => one.status === 'down' || one.lastOutage !== undefined,
  );
  if (absent.length === 0) return [];
  const takeovers = allOf(view, 'volume').filter(
    ({ labels }) =>
      copyLabels.lostMs in labels &&
      volumeNamed(view, labels[copyLabels.of] ?? '')?.projectName === projectName,
  );
  const used = new Set([
    ...servicesOfProject(view, projectName)
      .flatMap((one) => (isOfCopy ? [] : tasksOfService(view, one.id)))
      .flatMap((task) => [task.nodeId, displacedFromOf(task)]),
    ...standbysOf(view).flatMap(({ volume, record }) =>
      isOfCopy && volume.projectName === projectName ? [volume.nodeId, ...record.nodeIds] : [],
    ),
    ...takeovers.map((one) => one.nodeId),
  ]);
  return absent
    .filter((node) => used.has(node.id))
    .flatMap((node): Outage[] => {
      if (node.status !== 'down')
        return node.lastOutage === undefined ? [] : [{ node, ...node.lastOutage }];
      const beganMs = node.lastHeardMs ?? node.lastContactMs ?? node.updatedMs;
      const ends = takeovers.flatMap((one) =>
        one.nodeId === node.id && one.createdMs > beganMs ? one.createdMs : [],
      );
      return [{ node, beganMs, endedMs: ends.length === 0 ? null : Math.max(...ends) }];
    });
}
