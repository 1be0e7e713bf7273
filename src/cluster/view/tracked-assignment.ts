import { AssignmentHash } from '../../model/assignment-hash.ts';
import type { AssignedTask, ReachableService, SentObjects, SentTask } from '../../model/assignment.ts';
import type { ConfigObject, NetworkObject, SecretObject, VolumeObject } from '../../model/objects.ts';
import { get, servicesOnNetwork, tasksOfNode, type View } from '../state/view.ts';
import {
  assignedTask,
  isLeavingNode,
  isSameTask,
  leavingVolumes,
  networksOf,
  volumesOf,
} from './assignment.ts';
import type { Digest } from './digest.ts';
import { ByAudience, type Directory, type DirectoryChanges } from './directory.ts';
import { isSameService, reachableService } from './reachable.ts';
import { replace } from './replace.ts';
import { sharedKeys } from './shared-keys.ts';
import { type ForProxy, TrackedIngress } from './tracked-ingress.ts';
import { TrackedOverlay } from './tracked-overlay.ts';

/**
 * An update for a node: new and changed objects, the IDs of those that it no longer needs, and the hash of all that it
 * has afterwards.
 */
export type ObjectChanges = SentObjects & { readonly gone: readonly string[]; readonly hash: string };

/**
 * What one node has been sent, and how commits change that.
 * Invariant: `initial` with all later changes applied in order equals `assignmentOf`. The cost depends only on
 * the changes that concern the node, not on the number of tasks of the node or the cluster.
 */
export class TrackedAssignment {
  readonly #nodeId: string;
  readonly #hash = new AssignmentHash();
  readonly #tasks = new Map<string, AssignedTask>();
  readonly #networks = new Map<string, NetworkObject>();
  /** The keys of `#networks`; replaced when they change. */
  #networkIds: ReadonlySet<string> = new Set();
  readonly #volumes = new Map<string, VolumeObject>();
  readonly #services = new Map<string, ReachableService>();
  readonly #overlay: TrackedOverlay;
  readonly #ingress: TrackedIngress;
  readonly #secrets = new Map<string, SecretObject>();
  readonly #configs = new Map<string, ConfigObject>();
  /** How many tasks name a network, a volume, a secret or a config. */
  readonly #users = new Map<string, number>();

  constructor(nodeId: string, directory: Directory) {
    this.#nodeId = nodeId;
    this.#overlay = new TrackedOverlay(nodeId, directory, this.#hash);
    this.#ingress = new TrackedIngress(nodeId);
  }

  /** Must be called once, first, with the view of the directory's last update. */
  initial(view: View): ObjectChanges {
    const touched = new Touched();
    for (const { id } of tasksOfNode(view, this.#nodeId)) touched.tasks.add(id);
    for (const { id } of leavingVolumes(view, this.#nodeId)) touched.volumes.add(id);
    const listed = { nodes: [], taskIds: new Set<string>(), batches: new ByAudience<never>() };
    return this.#changes(view, { touched, listed, forProxy: this.#ingress.initial(view), gone: [] });
  }

  /** The changes to send, as of `view`; null: none. */
  after(view: View, digest: Digest, listed: DirectoryChanges): ObjectChanges | null {
    if (!this.#isConcerned(digest, listed)) return null;
    const touched = new Touched();
    for (const id of digest.tasksByNode.get(this.#nodeId) ?? []) touched.tasks.add(id);
    for (const id of sharedKeys(this.#users, digest.networkIds)) touched.networks.add(id);
    for (const networkId of sharedKeys(this.#networks, digest.servicesByNetwork))
      for (const id of digest.servicesByNetwork.get(networkId) ?? []) touched.services.add(id);
    for (const [id, volume] of digest.volumes)
      if (this.#volumes.has(id) || this.#users.has(id) || isLeavingNode(volume, this.#nodeId))
        touched.volumes.add(id);
    const gone: string[] = [];
    const forProxy = this.#ingress.changes(view, digest, gone);
    const changes = this.#changes(view, { touched, listed, forProxy, gone });
    const hasAny = Object.values(changes).some((list) => Array.isArray(list) && list.length > 0);
    return hasAny || Object.keys(forProxy).length > 0 ? changes : null;
  }

  /** Most commits concern few of a thousand nodes. */
  #isConcerned(digest: Digest, { nodes, batches }: DirectoryChanges): boolean {
    return (
      digest.tasksByNode.has(this.#nodeId) ||
      digest.isForAll ||
      nodes.length + batches.ofEveryone.size > 0 ||
      [digest.networkIds, digest.servicesByNetwork, batches.ofNetwork].some(
        (ids) => sharedKeys(this.#users, ids).length > 0,
      )
    );
  }

  #changes(view: View, { touched, listed, forProxy, gone }: Causes): ObjectChanges {
    const tasks = [...touched.tasks].sort().flatMap((id) => this.#changedTask(view, id, touched, gone));
    const networks = this.#changedNetworks(view, touched, gone);
    const volumes = [...touched.volumes].sort().flatMap((id) => {
      const volume = get(view, 'volume', id);
      const concerns =
        volume !== undefined && (this.#users.has(id) || isLeavingNode(volume, this.#nodeId));
      return replace(this.#volumes, id, concerns ? volume : undefined, gone);
    });
    const services = this.#changedServices(view, touched, gone);
    const own = { tasks: tasks.map(withoutData), networks, volumes, services };
    const data = this.#changedData(view, touched, gone);
    const { revision } = view;
    const others = this.#overlay.changes(listed, { revision, networkIds: this.#networkIds }, gone);
    const hash = this.#hash.after({ ...own, ...forProxy, ...data }, gone, revision);
    return { ...own, ...others, ...forProxy, ...data, gone, hash };
  }

  /** Also touches the services on networks that the node begins or ceases to use. */
  #changedNetworks(view: View, touched: Touched, gone: string[]): NetworkObject[] {
    const networks = [...touched.networks]
      .sort()
      .flatMap((id) =>
        replace(this.#networks, id, this.#users.has(id) ? get(view, 'network', id) : undefined, gone),
      );
    const toggled = new Set(
      [...touched.networks].filter((id) => this.#networks.has(id) !== this.#networkIds.has(id)),
    );
    if (toggled.size === 0) return networks;
    this.#networkIds = new Set(this.#networks.keys());
    for (const id of toggled)
      for (const one of servicesOnNetwork(view, id)) touched.services.add(one.id);
    for (const { id, addresses } of this.#services.values())
      if (addresses.some((one) => toggled.has(one.networkId))) touched.services.add(id);
    return networks;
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

  #changedTask(view: View, id: string, touched: Touched, gone: string[]): AssignedTask[] {
    const task = get(view, 'task', id);
    const before = this.#tasks.get(id);
    if (task === undefined || task.nodeId !== this.#nodeId) {
      if (before === undefined) return [];
      this.#tasks.delete(id);
      this.#count(before, -1, touched);
      gone.push(id);
      return [];
    }
    const now = assignedTask(view, task);
    if (before !== undefined && isSameTask(before, now)) return [];
    this.#tasks.set(id, now);
    this.#count(now, 1, touched);
    if (before !== undefined) this.#count(before, -1, touched);
    return [now];
  }

  #changedServices(view: View, touched: Touched, gone: string[]): ReachableService[] {
    return [...touched.services].sort().flatMap((id) => {
      const [now, before] = [reachableService(view, id, this.#networkIds), this.#services.get(id)];
      if (now !== undefined && before !== undefined && isSameService(now, before)) return [];
      return replace(this.#services, id, now, gone);
    });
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
}

type Causes = {
  readonly touched: Touched;
  readonly listed: DirectoryChanges;
  readonly forProxy: ForProxy;
  readonly gone: string[];
};

function withoutData({ secrets, configs, ...one }: AssignedTask): SentTask {
  return {
    ...one,
    secretIds: secrets.map((secret) => secret.id),
    configIds: configs.map((config) => config.id),
  };
}
