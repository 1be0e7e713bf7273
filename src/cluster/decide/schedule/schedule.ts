import { isEqual } from '../../../base/record.ts';
import { runAtOnce, type Steps } from '../../../base/pacer.ts';
import { refersToHost } from '../../../model/data/mount-kinds.ts';
import { supports } from '../../../model/node-version.ts';
import { namedContainersOf } from '../../../model/services/borrowed.ts';
import type { Change } from '../../../model/transaction.ts';
import type { NodeObject, ServiceObject } from '../../../model/objects.ts';
import type { TaskObject, TaskPort } from '../../../model/task-object.ts';
import type { Port } from '../../../model/project.ts';
import { noUse } from '../../state/node-use.ts';
import { allOf, get, tasksOfService, type View } from '../../state/view.ts';
import { fixedPort } from '../allocate-ports.ts';
import { isPassingPort } from '../updates/passing-ports.ts';
import { isPlacedByRule } from '../locations/home.ts';
import { lostDataTies } from '../locations/lost-data.ts';
import { boundPaths } from '../locations/mounts.ts';
import { missingTies } from '../locations/moved-since.ts';
import { recoveryTies } from '../locations/read-only-paths.ts';
import { oldVolumesOf } from '../node-bindings.ts';
import { recentKeysOf } from '../node-versions.ts';
import { patch } from '../draft.ts';
import { claimsAtStart, isPinnedRun, sortTasks } from '../facts.ts';
import { failuresMany } from '../failures.ts';
import { isGlobal } from '../neighbours.ts';
import { neighboursOf } from '../neighbours.ts';
import { PortBook } from '../port-book.ts';
import { isReachable, networksOfService } from '../spans.ts';
import { hasArchitecture, neededArchitecture } from './architectures.ts';
import { commonNodes } from './common-nodes.ts';
import { DataBook } from './data-book.ts';
import { unmetConstraint } from './filters.ts';
import { homeTieOf, staysHome } from './home-tie.ts';
import { neighbourTieOf, tieTo } from './neighbour-tie.ts';
import { portText } from './node-load.ts';
import { type Pick as NodePick, pickNode, pickPreferred, type Refusal } from './pick.ts';
import { Ranking, replacedTasks, type UsedNode } from './ranking.ts';
import { reservedFor, useOfNodes } from './slot-use.ts';
import type { Demand, Tie } from './types.ts';
import { VolumeBook } from './volume-book.ts';
import { activeServices, activeTasks, noneResting, type Resting } from '../updates/resting.ts';
import { isTemplate } from '../../lower/templates.ts';
import { kinOf } from './kin.ts';

/**
 * Gives each task without a node one, and each of its volumes the node it will be on. A task that fits
 * nowhere says why, and is tried again at the next change. Bound: O(nodes × log nodes + its tasks) for each
 * service with new tasks; O(nodes) for each task that is spread over labels, or prefers a node with its data.
 */
export function schedule(view: View, projectName: string): Change[] {
  return runAtOnce(scheduleInSteps(view, projectName));
}

export function* scheduleInSteps(
  view: View,
  projectName: string,
  resting: Resting = noneResting,
): Steps<Change[]> {
  const pass = new Pass(view);
  const services = activeServices(view, projectName, resting);
  for (const service of services.toSorted((a, b) => pass.turnOf(a) - pass.turnOf(b))) {
    const tasksWithoutNode = activeTasks(view, service, resting).filter(
      (task) => task.nodeId === null && task.desired === 'fetched',
    );
    if (tasksWithoutNode.length > 0)
      yield* pass.place(service, tasksOfService(view, service.id), tasksWithoutNode);
  }
  return pass.changes;
}

function isReader(service: ServiceObject): boolean {
  const paths = boundPaths(service);
  return paths.length > 0 && paths.every((one) => !one.isWritable);
}

/** Another node for a task that keeps failing on its own; null if none fits, or it keeps failing there, too. */
export function otherNodeFor(view: View, service: ServiceObject, task: TaskObject): string | null {
  return new Pass(view).other(service, tasksOfService(view, service.id), task);
}

/**
 * The nodes that a service's containers may be started on, however busy they are: those that are ready, meet its
 * constraints and have its data. None if it has no containers.
 */
export function possibleNodes(view: View): (service: ServiceObject) => string[] {
  const pass = new Pass(view);
  return (service) => (service.replicas === 0 && !isGlobal(service) ? [] : pass.possible(service));
}

/** The nodes that suit a volume which has none yet. `users`: the services that mount it. */
export function nodesForUsers(view: View, users: readonly ServiceObject[]): string[] {
  return new Pass(view).common(users.filter((one) => !isGlobal(one)));
}

/** Decisions so far for the services of one project. */
class Pass {
  readonly changes: Change[] = [];
  readonly #view: View;
  readonly #nodes: readonly NodeObject[];
  readonly #ports: PortBook;
  readonly #data: DataBook;
  readonly #placed = new Map<string, TaskObject[]>();
  readonly #volumes: VolumeBook;
  /** null until a task has to be placed. */
  #used: readonly UsedNode[] | null = null;

  constructor(view: View) {
    this.#view = view;
    this.#nodes = allOf(view, 'node');
    this.#ports = new PortBook(view);
    this.#data = new DataBook(view);
    this.#volumes = new VolumeBook(view);
  }

  /** Services that only read a path follow those that write to it. A global one lets others place a new volume. */
  turnOf(service: ServiceObject): number {
    // Its files decide the node of the volumes and namespaces that it shares.
    if (service.nodesWithFiles !== undefined) return isReader(service) ? -2 : -3;
    // Others join it, and can't foresee which node its constraints give it.
    if (!isGlobal(service) && isPlacedByRule(service.spec) && refersToHost(service.spec)) return -1;
    return isGlobal(service) && this.#volumes.followersOf([service]).length > 0
      ? 2
      : Number(isReader(service));
  }

  *place(
    service: ServiceObject,
    own: readonly TaskObject[],
    tasksWithoutNode: readonly TaskObject[],
  ): Steps {
    // With a single node, everything is on it anyway.
    const neighbours = this.#nodes.length < 2 ? [] : neighboursOf(this.#view, service);
    const together = neighbours.length === 0 ? [] : [service, ...neighbours];
    let beside = neighbourTieOf(this.#view, together, {
      placed: together.length === 0 ? [] : [...this.#placed.values()].flat(),
      dataNodeOf: this.#dataNodeOf,
    });
    const ports = [service, ...neighbours].flatMap((one) =>
      claimsAtStart(one) ? [] : fixedPorts(one, isReachable(this.#view, one)),
    );
    const ranking = this.#ranking(service, own, ports);
    const general = this.#demandOf(service);
    const hasTemplates = Object.values(service.refs.volumes).some(isTemplate);
    let shared = this.#newVolumeTie([service, ...neighbours]);
    const home = this.#homeTie(service);
    const occupied = new Set(own.filter((one) => one.nodeId !== null).map((one) => one.slot));
    /** Thousands of tasks may wait for the same reason. */
    const refusals = new Map<string, NodePick>();
    for (const [index, task] of sortTasks(tasksWithoutNode).entries()) {
      if (index % 100 === 0) yield;
      const oldVolumes = hasTemplates
        ? oldVolumesOf(this.#view, service, task.slot)
        : general.oldVolumes;
      const demand = { ...general, oldVolumes, ties: this.#tiesOf(service, task.slot) };
      const preferred = withTie(this.#data.tiesOf(service)(task.slot).preferred, shared);
      const key = JSON.stringify([
        demand.ties,
        oldVolumes,
        preferred,
        occupied.has(task.slot) && task.slot,
      ]);
      const isAvoided = task.avoidedNodes?.some((one) => home?.nodeIds.includes(one.nodeId)) === true;
      const pick: NodePick =
        refusals.get(key) ??
        pickRanked(
          ranking,
          beside === null
            ? { ...demand, companions: this.#companions(together) }
            : { ...demand, ties: [...demand.ties, beside] },
          {
            slot: task.slot,
            preferred,
            home: staysHome(service, task.slot) && !isAvoided ? home : null,
          },
        );
      if (pick.nodeId === null) {
        refusals.set(key, pick);
        this.#refuse(service, task, pick);
        continue;
      }
      refusals.clear();
      shared = null;
      occupied.add(task.slot);
      const next = this.#assign(service, task, pick.nodeId);
      ranking.add(next);
      if (together.length > 0) beside ??= tieTo(this.#view, pick.nodeId, service);
    }
  }

  other(service: ServiceObject, own: readonly TaskObject[], task: TaskObject): string | null {
    const neighbours = neighboursOf(this.#view, service);
    const beside =
      neighbours.length === 0
        ? null
        : neighbourTieOf(this.#view, [service, ...neighbours], {
            placed: [],
            dataNodeOf: this.#dataNodeOf,
          });
    const demand = this.#demandOf(service, task.slot);
    const ports = fixedPorts(service, isReachable(this.#view, service));
    const candidates = this.#ranking(service, own, ports)
      .all(task.slot)
      .filter((one) => one.node.id !== task.nodeId && one.failures < failuresMany);
    return pickNode(beside === null ? demand : { ...demand, ties: [...demand.ties, beside] }, candidates)
      .nodeId;
  }

  possible(service: ServiceObject): string[] {
    const { constraints, ties, recentKey = null } = this.#demandOf(service);
    const used = new Set(tasksOfService(this.#view, service.id).map((task) => task.nodeId));
    const needed = neededArchitecture(service, this.#nodes);
    return this.#nodes
      .filter(
        (node) =>
          node.status === 'ready' &&
          (node.availability === 'active' || used.has(node.id) || isPinnedRun(service)),
      )
      .filter(
        (node) => unmetConstraint(constraints, node) === undefined && hasArchitecture(node, needed),
      )
      .filter((node) => recentKey === null || supports(node, recentKey.feature))
      .map((node) => node.id)
      .filter((id) => ties.every((tie) => tie.nodeIds.includes(id)));
  }

  common(services: readonly ServiceObject[]): string[] {
    const view = this.#view;
    return commonNodes(
      [...services, ...this.#volumes.followersOf(services)].map((one) => {
        const ports = claimsAtStart(one) ? [] : fixedPorts(one, isReachable(view, one));
        const candidates = this.#ranking(one, tasksOfService(view, one.id), ports).all(1);
        return { demand: this.#demandOf(one), replicas: one.replicas, candidates };
      }),
    );
  }

  #homeTie(service: ServiceObject): Tie | null {
    const placed = (): TaskObject[] => [...this.#placed.values()].flat();
    return homeTieOf(this.#view, service, { placed, dataNodeOf: this.#dataNodeOf });
  }

  /** The first container decides the node of a new volume, for all services that mount it. */
  #newVolumeTie(services: readonly ServiceObject[]): Tie | null {
    const names = services.some(isGlobal)
      ? []
      : this.#volumes.followersOf(services).map((one) => one.name);
    const nodeIds = names.length === 0 ? [] : this.common(services);
    if (nodeIds.length === 0) return null;
    return {
      nodeIds,
      reason: `it shares a new volume with ${names.join(', ')}, which can't join it there`,
    };
  }

  #ranking(service: ServiceObject, own: readonly TaskObject[], ports: readonly TaskPort[]): Ranking {
    const view = this.#view;
    if (this.#used === null) {
      const uses = useOfNodes(view);
      this.#used = this.#nodes.map((node) => ({ node, use: uses.get(node.id) ?? noUse }));
    }
    const kin = kinOf(view, service).flatMap(({ id }) => [
      ...tasksOfService(view, id),
      ...[...this.#placed.values()].flat().filter((task) => task.serviceId === id),
    ]);
    return new Ranking({
      nodes: this.#used,
      serviceId: service.id,
      own,
      ports,
      kin,
      replaced: replacedTasks(service, own),
      portBook: this.#ports,
      isPassingPort: (task) => task.projectName === service.projectName && isPassingPort(view, task),
      timeMs: view.timeMs,
    });
  }

  /** The node needs enough resources for all containers of these services. */
  #companions(services: readonly ServiceObject[]): Demand['companions'] {
    let [nanoCpus, memoryBytes] = [0, 0];
    return services.map((service) => {
      const demand = this.#demandOf(service);
      nanoCpus += demand.nanoCpus * service.replicas;
      memoryBytes += demand.memoryBytes * service.replicas;
      return { name: service.name, demand: { ...demand, nanoCpus, memoryBytes } };
    });
  }

  #refuse(service: ServiceObject, task: TaskObject, { summary, reasons, lostNodeId }: Refusal): void {
    const wayOut = this.#wayOut(service, task);
    const hint = reasons.length === 0 ? 'no node has joined yet' : [...reasons, ...wayOut].join('; ');
    const error = {
      code: 'CLUSTER_NO_NODE',
      message: `${task.containerName}: ${summary}`,
      hint,
      ...(lostNodeId !== undefined && { fact: { kind: 'fits-lost-node', nodeId: lostNodeId } as const }),
    };
    if (!isEqual(task.status.error, error))
      this.changes.push(patch<'task'>(task, { status: { ...task.status, state: 'pending', error } }));
  }

  /** What to do about a task that is tied to its data. */
  #wayOut(service: ServiceObject, { slot }: TaskObject): readonly string[] {
    const isTied = this.#data.tiesOf(service)(slot).required.length > 0;
    return isTied && service.run === undefined ? this.#data.waysOutOf(service) : [];
  }

  #assign(service: ServiceObject, task: TaskObject, nodeId: string): TaskObject {
    const reserved = reservedFor(service);
    const next: TaskObject = {
      ...task,
      nodeId,
      ...(reserved.nanoCpus === 0 && reserved.memoryBytes === 0 ? {} : { reserved }),
      status: { ...task.status, state: 'assigned', error: null },
    };
    this.changes.push(patch<'task'>(task, next));
    this.#data.add(service, next);
    // Another service may want the same port of mode host, on whichever node is left.
    this.#ports.add({
      ...next,
      ports: fixedPorts(service, true).filter((one) => one.isOnEveryNode !== true),
    });
    const others = this.#placed.get(nodeId);
    if (others === undefined) this.#placed.set(nodeId, [next]);
    else others.push(next);
    this.changes.push(...this.#volumes.place(service, { ...next, nodeId }));
    return next;
  }

  #demandOf(service: ServiceObject, slot: number | null = null): Demand {
    const { deploy } = service.spec;
    const needed = neededArchitecture(service, this.#nodes);
    const platform = needed === null ? service.spec.platform : `linux/${needed}`;
    const [os = '', architecture = ''] = (platform ?? '').split('/');
    return {
      constraints: deploy?.placement?.constraints ?? [],
      spreadOver: (deploy?.placement?.preferences ?? [])
        .map((one) => one.spread)
        .filter((one) => one !== undefined),
      // NOTE: images for another platform may run by emulation; as in Compose, the engine decides on a single
      // node.
      platforms: platform === undefined || this.#nodes.length < 2 ? [] : [{ os, architecture }],
      recentKey: recentKeysOf(service.spec, networksOfService(this.#view, service))[0] ?? null,
      ...reservedFor(service),
      ports: portTexts(service, (port) => port.mode !== 'host'),
      hostPorts: portTexts(service, (port) => port.mode === 'host'),
      replicasMaxPerNode: deploy?.placement?.max_replicas_per_node ?? 0,
      networks:
        this.#nodes.length < 2
          ? []
          : networksOfService(this.#view, service).filter((one) => one.blocks !== undefined),
      ties: this.#tiesOf(service, slot),
      isOneOff: isPinnedRun(service),
      oldVolumes: oldVolumesOf(this.#view, service, slot ?? 1),
      companions: [],
    };
  }

  #tiesOf(service: ServiceObject, slot: number | null): Tie[] {
    return [
      ...missingTies(this.#view, service, slot ?? 1),
      ...this.#placeTies(service, slot),
      ...this.#containerTies(service),
      ...this.#data.tiesOf(service)(slot ?? 1).required,
      ...this.#volumes.tiesOf(service, slot ?? 1),
      ...recoveryTies(this.#view, service),
      ...lostDataTies(this.#view, service, slot ?? 1),
    ];
  }

  /** A container of a global service belongs to one node. */
  #placeTies({ places }: ServiceObject, slot: number | null): Tie[] {
    const place = places?.find((one) => one.slot === slot);
    return place === undefined
      ? []
      : [
          {
            nodeIds: [place.nodeId],
            reason: `it is the service's container for ${this.#hostname(place.nodeId)}`,
          },
        ];
  }

  /** It runs beside the containers that it names. */
  #containerTies({ spec }: ServiceObject): Tie[] {
    return (this.#nodes.length < 2 ? [] : namedContainersOf(spec)).flatMap(({ reference }) => {
      const tasks = [...this.#view.tables.task.values(), ...[...this.#placed.values()].flat()].filter(
        (one) => one.nodeId !== null && one.desired !== 'removed',
      );
      const named = tasks.find((one) => one.containerName === reference);
      const nodeId =
        (named ?? tasks.find((one) => one.containerId.startsWith(reference)))?.nodeId ?? null;
      if (nodeId === null) return { nodeIds: [], reason: `the container ${reference} is on no node` };
      return { nodeIds: [nodeId], reason: `the container ${reference} is on ${this.#hostname(nodeId)}` };
    });
  }

  /** A node with data of the service; null if it has none. */
  readonly #dataNodeOf = (service: ServiceObject): string | null => {
    const [tie] = [...this.#data.tiesOf(service)(1).required, ...this.#volumes.tiesOf(service, 1)];
    return tie?.nodeIds[0] ?? null;
  };

  #hostname(nodeId: string): string {
    return get(this.#view, 'node', nodeId)?.hostname ?? nodeId;
  }
}

/** Adds a preference that overrules those which contradict it. */
function withTie(preferred: readonly Tie[], tie: Tie | null): readonly Tie[] {
  if (tie === null) return preferred;
  return [tie, ...preferred.filter((one) => one.nodeIds.some((id) => tie.nodeIds.includes(id)))];
}

/** `home` gives way to `preferred`. */
type Preferences = {
  readonly slot: number;
  readonly preferred: readonly Tie[];
  readonly home: Tie | null;
};

/** The reasons of a refusal name all nodes. */
function pickRanked(ranking: Ranking, demand: Demand, { slot, preferred, home }: Preferences): NodePick {
  if (home !== null) {
    const atHome = { ...demand, ties: [home, ...demand.ties, ...preferred] };
    const pick = pickNode(atHome, ranking.shortlist(atHome, slot));
    if (pick.nodeId !== null) return pick;
  }
  const pick = preferred.length === 0 ? pickNode(demand, ranking.shortlist(demand, slot)) : null;
  return pick !== null && pick.nodeId !== null
    ? pick
    : pickPreferred(demand, ranking.all(slot), preferred);
}

function portTexts({ spec }: ServiceObject, isMeant: (port: Port) => boolean): string[] {
  return (spec.ports ?? []).filter(isMeant).flatMap((port) => {
    const fixed = fixedPort(port, false);
    return fixed === null ? [] : [portText(fixed)];
  });
}

/** Host ports that the file specifies individually. */
function fixedPorts(service: ServiceObject, isSpanning: boolean): TaskPort[] {
  return (service.spec.ports ?? []).flatMap((port) => fixedPort(port, isSpanning) ?? []);
}
