import type { ClusterNode, ReachableService, RemoteTask, RemoteTaskState } from '../assignment.ts';
import type { RoutedService } from '../ingress/ingress.ts';
import type { NetworkObject } from '../objects.ts';
import type { RoutedChange } from './routed-change.ts';

// The directory is what several nodes have to know. It consists of sections, and all nodes that read a section get the
// same updates of it. The version of a section is a hash of its entries, so it means the same to every leader.

export type Entry =
  | { readonly kind: 'network'; readonly value: NetworkObject }
  | { readonly kind: 'service'; readonly value: ReachableService }
  | { readonly kind: 'node'; readonly value: ClusterNode }
  | { readonly kind: 'routed'; readonly value: RoutedService }
  | { readonly kind: 'task'; readonly value: RemoteTask };

/** The names of sections. */
export const sectionNames = {
  nodes: 'nodes',
  routes: 'routes',
  /** The containers that have a route, or publish a port on every node. */
  entrances: 'entrances',
  /** A network, and the services with an address on it. */
  network: (id: string): string => `network ${id}`,
  /** The containers on a network that spans nodes. */
  tasks: (networkId: string): string => `tasks ${networkId}`,
} as const;

/** By the names of sections. */
export type SectionVersions = Readonly<Record<string, string>>;

export type SectionUpdate = {
  readonly section: string;
  /** Afterwards. */
  readonly version: string;
  /** The node forgets what it had of the section. */
  readonly isWhole: boolean;
  /** Missing: there are none. */
  readonly changes?: SectionChanges;
};

export type SectionChanges = {
  readonly put: readonly Exclude<Entry, { readonly kind: 'task' }>[];
  readonly tasks: readonly SimilarTasks[];
  /** The IDs of tasks of which nothing else has changed. */
  readonly states: readonly (readonly [string, RemoteTaskState])[];
  /** Only for nodes of version 0.5 or later; earlier ones get these in `put`. */
  readonly routed?: readonly RoutedChange[];
  readonly gone: readonly string[];
};

/** Each of the others is: ID, node ID, container ID, container name, address, and its IPv6 address if it has one. */
export type SimilarTasks = {
  readonly first: RemoteTask;
  readonly others: readonly (readonly string[])[];
};

/** An entry as one section has it. A container only has its address for that section. */
export type Placed = { readonly section: string; readonly entry: Entry };

export function placesOf(entry: Entry): Placed[] {
  switch (entry.kind) {
    case 'network':
      return [{ section: sectionNames.network(entry.value.id), entry }];
    case 'service':
      return entry.value.addresses.map((one) => ({
        section: sectionNames.network(one.networkId),
        entry,
      }));
    case 'node':
      return [{ section: sectionNames.nodes, entry }];
    case 'routed':
      return [{ section: sectionNames.routes, entry }];
    case 'task':
      return placesOfTask(entry.value);
  }
}

function placesOfTask(task: RemoteTask): Placed[] {
  const placed = (section: string, part: Partial<RemoteTask>): Placed => ({
    section,
    entry: { kind: 'task', value: { ...task, ...part } },
  });
  const places = task.attachments.map((one) =>
    placed(sectionNames.tasks(one.networkId), { attachments: [one], entrance: null }),
  );
  return task.entrance === null
    ? places
    : [...places, placed(sectionNames.entrances, { attachments: [] })];
}

/** The reverse of `placesOf`, for the sections that a node reads. */
export function joinPlaces(places: readonly Placed[]): Entry | undefined {
  const first = places[0]?.entry;
  if (first?.kind !== 'task' || places.length === 1) return first;
  const parts = places.flatMap(({ entry }) => (entry.kind === 'task' ? entry.value : []));
  const attachments = parts.flatMap((one) => one.attachments).sort(byNetwork);
  const entrance = parts.find((one) => one.entrance !== null)?.entrance ?? null;
  return { kind: 'task', value: { ...first.value, attachments, entrance } };
}

export function byNetwork(a: { readonly networkId: string }, b: { readonly networkId: string }): number {
  return a.networkId < b.networkId ? -1 : 1;
}
