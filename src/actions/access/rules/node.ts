import { type EventMessage, watchEvents, watchNodeEvents } from '../../../api/events.ts';
import { inspectNode, listNodes, type NodeSummary } from '../../../api/nodes.ts';
import { ping } from '../../../api/ping.ts';
import { storeStatus } from '../../../api/store.ts';
import { getCa, inspectAccess, inspectSwarm, swarmStatus } from '../../../api/swarm.ts';
import { diskUsage, info, type NodeInfo, version } from '../../../api/system.ts';
import { createUiLink, watchChanges } from '../../../api/web.ts';
import type { DiskUsage } from '../../../model/disk-usage.ts';
import { hideArguments } from '../hidden-values.ts';
import { adminOnly, anyUser, ofProject, type Rule, rule } from '../rule.ts';
import type { Scope } from '../scope.ts';
import { ownImages } from './images.ts';

/** The machines are no secret, but what runs on them is. */
export const nodeRules: readonly Rule[] = [
  ...[ping, version, swarmStatus, inspectSwarm, getCa, inspectAccess, createUiLink, watchChanges].map(
    anyUser,
  ),
  adminOnly(storeStatus),
  rule(listNodes, { show: (all, scope) => all.map((one) => ownNode(one, scope)) }),
  rule(inspectNode, { show: ownNode }),
  rule(info, { show: ownInfo }),
  rule(diskUsage, { show: ownUsage }),
  ofProject(watchEvents, { show: ownEvent }),
  rule(watchNodeEvents, { show: ownEvent }),
];

function ownNode(node: NodeSummary, scope: Scope): NodeSummary {
  if (scope.has(null)) return node;
  const data = node.data && scope.ownVolumes(node.data.filter((one) => one.kind === 'volume'));
  return { ...node, data, remaining: undefined };
}

async function ownInfo(found: NodeInfo, scope: Scope): Promise<NodeInfo> {
  if (scope.has(null)) return found;
  const { engine, queries } = scope.context;
  const containers = engine.containers.list().filter((one) => scope.hasContainer(one.id));
  const count = (...states: readonly string[]): number =>
    containers.filter((one) => states.includes(one.state)).length;
  return {
    ...found,
    Containers: containers.length,
    ContainersRunning: count('running'),
    ContainersPaused: count('paused'),
    ContainersStopped: count('exited', 'created'),
    Images: (await engine.images.list()).filter(ownImages(scope)).length,
    Projects: queries.all('project').filter((one) => scope.has(one.name)).length,
    Network: { ...found.Network, portProblems: undefined },
  };
}

/** The build cache is shared, and has the commands of all builds. */
async function ownUsage({ images, containers, volumes }: DiskUsage, scope: Scope): Promise<DiskUsage> {
  const { engine } = scope.context;
  const imageIds = new Set((await engine.images.list()).filter(ownImages(scope)).map((one) => one.id));
  return {
    images: share(
      images.items.filter((one) => imageIds.has(one.id)),
      (one) => [one.sharedBytes + one.uniqueBytes, one.containerCount > 0],
    ),
    containers: share(
      containers.items.filter((one) => scope.hasContainer(one.id)),
      (one) => [one.sizeBytes, engine.containers.get(one.id)?.state === 'running'],
    ),
    volumes: share(scope.ownVolumes(volumes.items), (one) => [one.sizeBytes, one.containerCount > 0]),
    buildCache: share<never>([], () => [0, false]),
  };
}

function share<Item>(
  items: readonly Item[],
  measure: (item: Item) => readonly [bytes: number, isActive: boolean],
) {
  const measured = items.map(measure);
  const bytesOf = (some: typeof measured): number => some.reduce((sum, [bytes]) => sum + bytes, 0);
  const idle = measured.filter(([, isActive]) => !isActive);
  return {
    items,
    totalCount: items.length,
    activeCount: items.length - idle.length,
    sizeBytes: bytesOf(measured),
    reclaimableBytes: bytesOf(idle),
  };
}

function ownEvent(event: EventMessage, scope: Scope): EventMessage | null {
  const { type, action } = event;
  if (type !== 'node' && !scope.has(ownerOfEvent(event, scope))) return null;
  const [, verb, command] = /^(exec_\w+): (.*)/s.exec(action) ?? [];
  if (command === undefined || !scope.isViewer) return event;
  return { ...event, action: `${verb}: ${hideArguments([command]).join(' ')}` };
}

function ownerOfEvent({ type, id, projectName, attributes }: EventMessage, scope: Scope): string | null {
  // The container of a network's event may belong to no project, whoever has the network.
  if (projectName !== null || 'container' in attributes) return projectName;
  if (type === 'volume') return scope.owners.ofVolume({ name: id });
  const isResource = type === 'network' || type === 'secret' || type === 'config';
  const object = isResource ? scope.context.queries.get(type, id) : null;
  return object && scope.owners.of(object);
}
