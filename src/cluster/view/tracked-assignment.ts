import type { AssignedTask, ReachableService, SentObjects, SentTask } from '../../model/assignment.ts';
import type { ConfigObject, NetworkObject, SecretObject, VolumeObject } from '../../model/objects.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { get, servicesOfProject, servicesOnNetwork, type View } from '../state/view.ts';
import {
  assignedTask,
  assignmentOf,
  isSameDefinition,
  isSameNetwork,
  isSameTask,
  isLeavingNode,
  networksOf,
  volumesOf,
} from './assignment.ts';
import { isSameService, reachableServices } from './reachable.ts';
import { replace } from './replace.ts';
import { TrackedIngress } from './tracked-ingress.ts';
import { TrackedOverlay } from './tracked-overlay.ts';

/** An update for a node: new and changed objects, and the IDs of those that it no longer needs. */
export type ObjectChanges = SentObjects & { readonly gone: readonly string[] };

/**
 * What one node has been sent, and how commits change that.
 * Invariant: `whole` with all later changes applied in order equals `assignmentOf`. The cost depends only on
 * the events and on the objects that refer to them, not on the number of tasks of the node or the cluster.
 */
export class TrackedAssignment {
  readonly #nodeId: string;
  readonly #tasks = new Map<string, AssignedTask>();
  readonly #tasksOfService = new Map<string, Set<string>>();
  readonly #networks = new Map<string, NetworkObject>();
  readonly #volumes = new Map<string, VolumeObject>();
  readonly #services = new Map<string, ReachableService>();
  readonly #overlay: TrackedOverlay;
  readonly #ingress: TrackedIngress;
  readonly #secrets = new Map<string, SecretObject>();
  readonly #configs = new Map<string, ConfigObject>();
  /** How many tasks name a network, a volume, a secret or a config. */
  readonly #users = new Map<string, number>();

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
    this.#overlay = new TrackedOverlay(nodeId, this.#networks);
    this.#ingress = new TrackedIngress(nodeId);
  }

  /** Must be called once, first. */
  initial(view: View): SentObjects {
    const {
      tasks,
      networks,
      volumes,
      services = [],
      nodes = [],
      remoteTasks: chunks = [],
      routed = [],
    } = assignmentOf(view, this.#nodeId);
    const remoteTasks = chunks.flat();
    const touched = new Touched();
    for (const one of tasks) this.#keep(one, touched);
    for (const one of networks) this.#networks.set(one.id, one);
    for (const one of volumes) this.#volumes.set(one.id, one);
    for (const one of services) this.#services.set(one.id, one);
    this.#overlay.begin({ nodes, remoteTasks });
    const data = this.#changedData(view, touched, []);
    return {
      tasks: tasks.map(withoutData),
      networks,
      volumes,
      services,
      nodes,
      remoteTasks,
      ...this.#ingress.initial(view, routed),
      ...data,
    };
  }

  /** The changes to send after these events, as of `view`, which may be newer; null: none. */
  after(view: View, events: readonly StoreEvent[]): ObjectChanges | null {
    const touched = new Touched();
    for (const event of events) {
      this.#note(event, touched);
      this.#overlay.note(view, event);
      this.#ingress.note(view, event);
    }
    const gone: string[] = [];
    const tasks = [...touched.tasks].sort().flatMap((id) => this.#changedTask(view, id, touched, gone));
    const networks = [...touched.networks].sort().flatMap((id) => {
      const now = this.#users.has(id) ? get(view, 'network', id) : undefined;
      if (this.#networks.has(id) !== (now !== undefined)) this.#overlay.touchNetwork(view, id);
      return replace(this.#networks, id, now, gone);
    });
    const volumes = [...touched.volumes].sort().flatMap((id) => {
      const volume = get(view, 'volume', id);
      const concerns =
        volume !== undefined && (this.#users.has(id) || isLeavingNode(volume, this.#nodeId));
      return replace(this.#volumes, id, concerns ? volume : undefined, gone);
    });
    const services = this.#changedServices(view, touched, gone);
    const { nodes, remoteTasks } = this.#overlay.changes(view, gone);
    const forProxy = this.#ingress.changes(view, gone);
    const { secrets, configs } = this.#changedData(view, touched, gone);
    const lists = [tasks, networks, volumes, services, nodes, remoteTasks, secrets, configs, gone];
    return lists.every((list) => list.length === 0) && Object.keys(forProxy).length === 0
      ? null
      : {
          tasks: tasks.map(withoutData),
          networks,
          volumes,
          services,
          nodes,
          remoteTasks,
          ...forProxy,
          secrets,
          configs,
          gone,
        };
  }

  /** Each secret is sent once, and only to a node with a task that uses it. */
  #changedData(view: View, touched: Touched, gone: string[]): Pick<SentObjects, 'secrets' | 'configs'> {
    const now = <Kind extends 'secret' | 'config'>(kind: Kind, id: string) =>
      this.#users.has(id) ? get(view, kind, id) : undefined;
    return {
      secrets: [...touched.secrets]
        .sort()
        .flatMap((id) => replace(this.#secrets, id, now('secret', id), gone)),
      configs: [...touched.configs]
        .sort()
        .flatMap((id) => replace(this.#configs, id, now('config', id), gone)),
    };
  }

  /**
   * NOTE: the content of secrets and configs never changes, and a project's directory is only a label, so
   * neither causes an update.
   */
  #note(event: StoreEvent, touched: Touched): void {
    const { object } = event;
    const previous = event.kind === 'put' ? event.previous : null;
    switch (object.kind) {
      case 'task':
        if (object.nodeId === this.#nodeId || this.#tasks.has(object.id)) touched.tasks.add(object.id);
        return;
      case 'service':
        if (previous?.kind === 'service' && isSameDefinition(previous, object)) return;
        for (const id of this.#tasksOfService.get(object.id) ?? []) touched.tasks.add(id);
        // A service's link is another service's alias.
        if (this.#networks.size > 0) touched.projects.add(object.projectName);
        if (this.#services.has(object.id)) touched.services.add(object.id);
        return;
      case 'network':
        if (previous?.kind === 'network' && isSameNetwork(previous, object)) return;
        if (this.#users.has(object.id)) touched.networks.add(object.id);
        return;
      case 'volume':
        if (
          this.#volumes.has(object.id) ||
          this.#users.has(object.id) ||
          isLeavingNode(object, this.#nodeId)
        )
          touched.volumes.add(object.id);
        return;
      default:
    }
  }

  #changedTask(view: View, id: string, touched: Touched, gone: string[]): AssignedTask[] {
    const task = get(view, 'task', id);
    const before = this.#tasks.get(id);
    if (task === undefined || task.nodeId !== this.#nodeId) {
      if (before === undefined) return [];
      this.#drop(before, touched);
      gone.push(id);
      return [];
    }
    const now = assignedTask(view, task);
    if (before !== undefined && isSameTask(before, now)) return [];
    this.#keep(now, touched);
    if (before !== undefined) this.#count(before, -1, touched);
    return [now];
  }

  #changedServices(view: View, touched: Touched, gone: string[]): ReachableService[] {
    const ids = new Set(touched.services);
    for (const name of touched.projects)
      for (const one of servicesOfProject(view, name)) ids.add(one.id);
    for (const networkId of touched.networks) {
      for (const one of servicesOnNetwork(view, networkId)) ids.add(one.id);
      for (const one of this.#services.values())
        if (one.addresses.some((at) => at.networkId === networkId)) ids.add(one.id);
    }
    if (ids.size === 0) return [];
    const services = [...ids].map((id) => get(view, 'service', id)).filter((one) => one !== undefined);
    const networkIds = services
      .flatMap((one) => (one.addresses ?? []).map((at) => at.networkId))
      .filter((id) => this.#networks.has(id));
    const reachable = new Map(reachableServices(view, new Set(networkIds)).map((one) => [one.id, one]));
    return [...ids].sort().flatMap((id) => {
      const [now, before] = [reachable.get(id), this.#services.get(id)];
      if (now !== undefined && before !== undefined && isSameService(now, before)) return [];
      return replace(this.#services, id, now, gone);
    });
  }

  #keep(one: AssignedTask, touched: Touched): void {
    this.#tasks.set(one.task.id, one);
    const known = this.#tasksOfService.get(one.service.id);
    if (known === undefined) this.#tasksOfService.set(one.service.id, new Set([one.task.id]));
    else known.add(one.task.id);
    this.#count(one, 1, touched);
  }

  #drop(one: AssignedTask, touched: Touched): void {
    this.#tasks.delete(one.task.id);
    const known = this.#tasksOfService.get(one.service.id);
    known?.delete(one.task.id);
    if (known?.size === 0) this.#tasksOfService.delete(one.service.id);
    this.#count(one, -1, touched);
  }

  #count(one: AssignedTask, step: 1 | -1, touched: Touched): void {
    for (const [ids, set] of [
      [networksOf(one), touched.networks],
      [volumesOf(one), touched.volumes],
      [one.secrets.map((secret) => secret.id), touched.secrets],
      [one.configs.map((config) => config.id), touched.configs],
    ] as const) {
      for (const id of ids) {
        const count = (this.#users.get(id) ?? 0) + step;
        if (count === 0) this.#users.delete(id);
        else this.#users.set(id, count);
        // It is sent with its first user and removed with its last one.
        if (count === 0 || (count === 1 && step === 1)) set.add(id);
      }
    }
  }
}

/** Ids of objects that may have changed. */
class Touched {
  readonly tasks = new Set<string>();
  readonly networks = new Set<string>();
  readonly volumes = new Set<string>();
  readonly services = new Set<string>();
  readonly secrets = new Set<string>();
  readonly configs = new Set<string>();
  readonly projects = new Set<string>();
}

function withoutData({ secrets, configs, ...one }: AssignedTask): SentTask {
  return {
    ...one,
    secretIds: secrets.map((secret) => secret.id),
    configIds: configs.map((config) => config.id),
  };
}
