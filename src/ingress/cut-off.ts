import type { AssignedTask, NodeObjects } from '../model/assignment.ts';
import type { RoutedService } from '../model/ingress/ingress.ts';
import { usedServices } from '../model/services/used-services.ts';

/** What a node knows about its place in the cluster. */
export type Surroundings = {
  readonly nodeId: string;
  readonly objects: NodeObjects;
  readonly hasLeader: boolean;
  /** How many other nodes answer its probes. */
  readonly reachedCount: number;
  /** For the address of a container. */
  readonly isReachable: (ip: string) => boolean;
};

/** The containers of one service that should take requests. `ip` is null on this node. */
type Need = readonly { readonly nodeId: string; readonly ip: string | null }[];

/**
 * Whether visitors are better off at other nodes, because this one can't reach what its routes need. Pure.
 *
 * NOTE: a node can't tell a broken link from the death of the nodes behind it, and all nodes decide alone. So each
 * condition here keeps some node in service for as long as the visitors would gain from that.
 */
export function isCutOff(services: readonly RoutedService[], around: Surroundings): boolean {
  const { nodeId, objects, hasLeader, reachedCount, isReachable } = around;
  const nodeCount = objects.nodes?.length ?? 1;
  if (reachedCount + 1 >= nodeCount) return false;
  const isInMinority = 2 * (reachedCount + 1) < nodeCount;
  // The cluster has only lost its quorum.
  if (!hasLeader && !isInMinority) return false;
  const routes = needsOfRoutes(services, around);
  const isLost = (need: Need): boolean => need.every(({ ip }) => ip !== null && !isReachable(ip));
  const lostCount = routes.filter((needs) => needs.some(isLost)).length;
  if (lostCount === 0) return false;
  if (!isInMinority) return lostCount === routes.length;
  // If all links have failed, each route keeps one of the nodes that can serve it alone.
  if (routes.some((needs) => firstNodeWithAll(needs) === nodeId)) return false;
  // Without a leader, this may be the only node that is left.
  return hasLeader || 2 * lostCount >= routes.length;
}

/** A service without any serving container is missed on all nodes alike, so it doesn't count. */
function needsOfRoutes(services: readonly RoutedService[], around: Surroundings): Need[][] {
  const dependenciesOf = dependencyFinder(around);
  return services.flatMap(({ serviceId, routes, maintenance }) => {
    const own = routes
      .flatMap((route) => route.servers)
      .filter((one) => one.state === 'serving')
      .map(({ nodeId, ip }) => ({ nodeId, ip: nodeId === around.nodeId ? null : ip }));
    return own.length === 0 || maintenance !== undefined ? [] : [[own, ...dependenciesOf(serviceId)]];
  });
}

/** A node only has the specs of its own containers, so it follows the dependencies as far as those go. */
function dependencyFinder({ nodeId, objects }: Surroundings): (serviceId: string) => Need[] {
  const local = objects.tasks.filter((one) => one.isInRotation);
  const remote = (objects.remoteTasks ?? []).flat().filter((one) => one.state === 'serving');
  const containers = [...local.map(({ task }) => ({ ...task, nodeId })), ...remote].flatMap(
    ({ attachments, ...one }) => attachments.map((attachment) => ({ ...one, ...attachment })),
  );
  const byName = new Map<string, typeof containers>();
  for (const one of containers)
    for (const name of new Set([one.serviceName, one.containerName, ...one.aliases])) {
      const key = `${one.networkId} ${name}`;
      byName
        .set(key, byName.get(key) ?? [])
        .get(key)
        ?.push(one);
    }
  const usedBy = ({ task, spec }: AssignedTask): typeof containers =>
    (spec === null ? [] : usedServices(spec)).flatMap((name) =>
      task.attachments.flatMap(({ networkId }) => byName.get(`${networkId} ${name}`) ?? []),
    );
  return (serviceId) => {
    const needs = new Map<string, Need>([[serviceId, []]]);
    // NOTE: the loop also visits the keys that it adds.
    for (const id of needs.keys()) {
      const user = local.find((one) => one.service.id === id);
      for (const [usedId, some] of Map.groupBy(user ? usedBy(user) : [], (one) => one.serviceId))
        needs.set(
          usedId,
          some.map((one) => ({ nodeId: one.nodeId, ip: one.nodeId === nodeId ? null : one.ip })),
        );
    }
    needs.delete(serviceId);
    return [...needs.values()];
  };
}

function firstNodeWithAll([own = [], ...others]: readonly Need[]): string | undefined {
  const nodeIds = own.map((one) => one.nodeId).sort();
  return nodeIds.find((id) => others.every((need) => need.some((one) => one.nodeId === id)));
}
