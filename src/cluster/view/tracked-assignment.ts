import type { AssignmentUpdate } from '../../model/assignment-update.ts';
import type { AssignedTask, OwnObjects, SentTask } from '../../model/assignment.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import type { SectionVersions } from '../../model/directory/sections.ts';
import type { ConfigObject, SecretObject, VolumeObject } from '../../model/objects.ts';
import { leftPathsOf } from '../decide/locations/left-paths.ts';
import { get, tasksOfNode, type View } from '../state/view.ts';
import {
  assignedTask,
  isLeavingNode,
  isSameTask,
  leavingVolumes,
  networksOf,
  volumesOf,
} from './assignment.ts';
import type { Digest } from './digest.ts';
import type { Directory, DirectoryNews } from './directory.ts';
import { hasProxy } from './ingress.ts';
import { TrackedCertificates } from './tracked-certificates.ts';
import { TrackedSections } from './tracked-sections.ts';

/** An update, without what the session adds. */
export type ObjectChanges = Omit<AssignmentUpdate, 'authority' | 'succeeds' | 'isContinuation'>;

/**
 * What one node has been sent, and how commits change that.
 * Invariant: `initial` with all later changes applied in order equals `assignmentOf`. The cost depends only on
 * the changes that concern the node, not on the number of tasks of the node or the cluster.
 */
export class TrackedAssignment {
  readonly #nodeId: string;
  #sequence = 0;
  readonly #tasks = new Map<string, AssignedTask>();
  readonly #networkIds = new Set<string>();
  readonly #volumes = new Map<string, VolumeObject>();
  readonly #secrets = new Map<string, SecretObject>();
  readonly #configs = new Map<string, ConfigObject>();
  readonly #sections: TrackedSections;
  readonly #certificates = new TrackedCertificates();
  /** How many tasks name a network, a volume, a secret or a config. */
  readonly #users = new Map<string, number>();

  constructor(nodeId: string, directory: Directory, readsRoutedChanges: boolean = false) {
    this.#nodeId = nodeId;
    this.#sections = new TrackedSections(nodeId, directory, readsRoutedChanges);
  }

  /** Must be called once, first, with the view of the directory's last update. `versions`: what the node has. */
  initial(view: View, versions: SectionVersions): ObjectChanges {
    const touched = new Touched();
    for (const { id } of tasksOfNode(view, this.#nodeId)) touched.tasks.add(id);
    for (const { id } of leavingVolumes(view, this.#nodeId)) touched.volumes.add(id);
    const own = this.#changes(view, touched, true);
    return { sequence: 0, ...own, ...this.#sections.initial(view, this.#networkIds, versions) };
  }

  /** The changes to send, as of `view`; null: none. */
  after(view: View, digest: Digest, news: DirectoryNews): ObjectChanges | null {
    // Most commits concern few of a thousand nodes.
    if (!digest.concerns(this.#nodeId) && !this.#sections.isConcerned(news)) return null;
    const touched = new Touched();
    for (const id of digest.tasksByNode.get(this.#nodeId) ?? []) touched.tasks.add(id);
    for (const [id, volume] of digest.volumes)
      if (this.#volumes.has(id) || this.#users.has(id) || isLeavingNode(volume, this.#nodeId))
        touched.volumes.add(id);
    if (digest.nodeIds.has(this.#nodeId))
      for (const { id, name } of [...this.#volumes.values(), ...this.#leftPaths(view)])
        if (isPathVolume(name)) touched.volumes.add(id);
    const own = this.#changes(view, touched, digest.hasCertificates);
    const networks = { networkIds: this.#networkIds, touchedIds: touched.networks };
    const changes = { ...own, ...this.#sections.changes(view, news, networks) };
    const hasAny = Object.values(changes).some((one) => !Array.isArray(one) || one.length > 0);
    return hasAny ? { sequence: (this.#sequence += 1), ...changes } : null;
  }

  #changes(
    view: View,
    touched: Touched,
    withCertificates: boolean,
  ): OwnObjects & { readonly gone: string[] } {
    const gone: string[] = [];
    const tasks = [...touched.tasks].sort().flatMap((id) => this.#changedTask(view, id, touched, gone));
    for (const id of touched.networks)
      if (this.#users.has(id)) this.#networkIds.add(id);
      else this.#networkIds.delete(id);
    const volumes = [...touched.volumes].sort().flatMap((id) => {
      const volume = get(view, 'volume', id) ?? this.#leftPaths(view).find((one) => one.id === id);
      const concerns =
        volume !== undefined && (this.#users.has(id) || isLeavingNode(volume, this.#nodeId));
      return replace(this.#volumes, id, concerns ? volume : undefined, gone);
    });
    const certificates =
      withCertificates && hasProxy(view, this.#nodeId) ? this.#certificates.changes(view) : null;
    return {
      tasks: tasks.map(withoutData),
      volumes,
      ...this.#changedData(view, touched, gone),
      ...(certificates === null ? {} : { certificates }),
      gone,
    };
  }

  #leftPaths(view: View): VolumeObject[] {
    return leftPathsOf(get(view, 'node', this.#nodeId));
  }

  /** Each secret is sent once, and only to a node with a task that uses it. */
  #changedData(view: View, touched: Touched, gone: string[]): Pick<OwnObjects, 'secrets' | 'configs'> {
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
  readonly secrets = new Set<string>();
  readonly configs = new Set<string>();
}

/** Records the object's current state. Returns the object if the node has to get it. */
function replace<T>(known: Map<string, T>, id: string, now: T | undefined, gone: string[]): T[] {
  if (now === known.get(id)) return [];
  if (now !== undefined) {
    known.set(id, now);
    return [now];
  }
  known.delete(id);
  gone.push(id);
  return [];
}

function withoutData({ secrets, configs, ...one }: AssignedTask): SentTask {
  return {
    ...one,
    secretIds: secrets.map((secret) => secret.id),
    configIds: configs.map((config) => config.id),
  };
}
