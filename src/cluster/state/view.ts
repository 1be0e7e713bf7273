import { compareText } from '../../base/compare-text.ts';
import { derived } from '../../base/derived.ts';
import { PersistentMap } from '../../base/persistent-map.ts';
import type { Outcome } from '../../model/transaction.ts';
import type { ObjectOfKind, StoredObject } from '../../model/objects.ts';
import type { TaskPort } from '../../model/task-object.ts';
import type { ObjectKind } from '../../model/object-base.ts';
import type { NodeUse } from './node-use.ts';
import { Outcomes } from './outcomes.ts';

type Table<Kind extends ObjectKind> = PersistentMap<ObjectOfKind<Kind>>;
type Index = PersistentMap<PersistentMap<true>>;

/**
 * The complete state at one revision. Immutable: keeping a view only costs memory for what later revisions
 * change.
 */
export type View = {
  /** The index of the last applied entry. */
  readonly revision: number;
  /** The timestamp of that entry; it never decreases. */
  readonly timeMs: number;
  readonly tables: { readonly [Kind in ObjectKind]: Table<Kind> };
  readonly indexes: {
    readonly tasksByService: Index;
    readonly tasksByNode: Index;
    /** By `containerKeyOf`. */
    readonly tasksByContainer: Index;
    /** By the networks that they have an address on. */
    readonly tasksByNetwork: Index;
    /** By `addressKeyOf`. */
    readonly tasksByAddress: Index;
    /** By protocol and block of host ports, on whatever node: see `portBlockOf`. */
    readonly tasksByPort: Index;
    /** Tasks that wait for a node, a name, an address or a port that another task may release, by project. */
    readonly waitingTasks: Index;
    /** By the networks that they have an address on, or will get one on. */
    readonly servicesByNetwork: Index;
    readonly servicesByProject: Index;
    /** The services of containers that other tools have made for an application: see `guestOf`. */
    readonly guestsByProject: Index;
    readonly networksByProject: Index;
    readonly volumesByProject: Index;
    readonly secretsByProject: Index;
    readonly configsByProject: Index;
    readonly definitionsByProject: Index;
    readonly revisionsByProject: Index;
    readonly recordsByCollection: Index;
  };
  /** Resources used by the tasks of a node, by node. */
  readonly nodeUse: PersistentMap<NodeUse>;
  readonly requests: Requests;
};

/**
 * The outcomes of the last requests, so that a repeated proposal returns its outcome instead of being applied
 * again: at least `generationRequests`, at most twice as many. They are deleted one generation at a time.
 */
export type Requests = {
  /**
   * The outcomes of the current and of the previous generation. Request number n belongs to generation ⌊n /
   * generationRequests⌋.
   */
  readonly newer: Outcomes;
  readonly older: Outcomes;
  readonly nextSequence: number;
};

/** More than any proposer waits for. */
export const generationRequests = 4096;

export function generationOf(sequence: number): number {
  return Math.floor(sequence / generationRequests);
}

/** The outcome of a request, while it is stored. */
export function outcomeOf(view: View, requestId: string): Outcome | undefined {
  return view.requests.newer.get(requestId) ?? view.requests.older.get(requestId);
}

export function emptyView(): View {
  const table = (): PersistentMap<never> => PersistentMap.empty<never>();
  const index = (): Index => PersistentMap.empty<PersistentMap<true>>();
  return {
    revision: 0,
    timeMs: 0,
    tables: {
      cluster: table(),
      node: table(),
      project: table(),
      network: table(),
      volume: table(),
      secret: table(),
      config: table(),
      definition: table(),
      revision: table(),
      service: table(),
      task: table(),
      record: table(),
    },
    indexes: {
      tasksByService: index(),
      tasksByNode: index(),
      tasksByContainer: index(),
      tasksByNetwork: index(),
      tasksByAddress: index(),
      tasksByPort: index(),
      waitingTasks: index(),
      servicesByNetwork: index(),
      servicesByProject: index(),
      guestsByProject: index(),
      networksByProject: index(),
      volumesByProject: index(),
      secretsByProject: index(),
      configsByProject: index(),
      definitionsByProject: index(),
      revisionsByProject: index(),
      recordsByCollection: index(),
    },
    nodeUse: PersistentMap.empty<NodeUse>(),
    requests: { newer: Outcomes.from([]), older: Outcomes.from([]), nextSequence: 0 },
  };
}

/** All objects of a kind, sorted by id. */
export function allOf<Kind extends ObjectKind>(view: View, kind: Kind): ObjectOfKind<Kind>[] {
  const table = tableOf(view, kind);
  return keptList(table, table, () => sortById([...table.values()]));
}

export function get<Kind extends ObjectKind>(
  view: View,
  kind: Kind,
  id: string,
): ObjectOfKind<Kind> | undefined {
  return tableOf(view, kind).get(id);
}

/** NOTE: TypeScript can't infer that tables[kind] belongs to Kind; the type of `tables` guarantees it. */
function tableOf<Kind extends ObjectKind>(view: View, kind: Kind): Table<Kind> {
  return view.tables[kind] as Table<Kind>;
}

export function tasksOfService(view: View, serviceId: string): ObjectOfKind<'task'>[] {
  return lookUp(view, 'task', view.indexes.tasksByService.get(serviceId));
}

export function taskOfContainer(view: View, containerId: string): ObjectOfKind<'task'> | null {
  const tasks = lookUp(view, 'task', view.indexes.tasksByContainer.get(containerKeyOf(containerId)));
  return tasks.find((one) => one.containerId === containerId) ?? null;
}

/** A dozen of 50,000 containers share a key: one for each would take several times the memory. */
export function containerKeyOf(containerId: string): string {
  return containerId.slice(0, 3);
}

export function tasksOfNode(view: View, nodeId: string): ObjectOfKind<'task'>[] {
  return lookUp(view, 'task', view.indexes.tasksByNode.get(nodeId));
}

export function tasksOnNetwork(view: View, networkId: string): ObjectOfKind<'task'>[] {
  return lookUp(view, 'task', view.indexes.tasksByNetwork.get(networkId));
}

export function tasksWithAddressKey(view: View, key: string): ObjectOfKind<'task'>[] {
  return lookUp(view, 'task', view.indexes.tasksByAddress.get(key));
}

/** Addresses that only differ in their last digit share a key, to save memory. */
export function addressKeyOf(ip: string): string {
  return ip.slice(0, -1);
}

export function tasksInPortBlock(view: View, key: string): ObjectOfKind<'task'>[] {
  return lookUp(view, 'task', view.indexes.tasksByPort.get(key));
}

/** 256 host ports, regardless of the node and the address: a range of thousands needs few keys. */
export function portBlockOf(port: Pick<TaskPort, 'protocol' | 'hostPort'>): string {
  return `${port.protocol} ${port.hostPort >> 8}`;
}

export const portsByBlock: (ports: readonly TaskPort[]) => ReadonlyMap<string, readonly TaskPort[]> =
  derived((ports) => Map.groupBy(ports, portBlockOf));

export function servicesOnNetwork(view: View, networkId: string): ObjectOfKind<'service'>[] {
  return lookUp(view, 'service', view.indexes.servicesByNetwork.get(networkId));
}

export function servicesOfProject(view: View, projectName: string): ObjectOfKind<'service'>[] {
  return lookUp(view, 'service', view.indexes.servicesByProject.get(projectName));
}

/** The services of a project without those of `compose run`, and without those that are being removed. */
export function deployedServices(view: View, projectName: string): ObjectOfKind<'service'>[] {
  return servicesOfProject(view, projectName).filter(
    (one) => one.run === undefined && one.desired !== 'removed',
  );
}

export function guestsOfProject(view: View, projectName: string): ObjectOfKind<'service'>[] {
  return lookUp(view, 'service', view.indexes.guestsByProject.get(projectName));
}

export function networksOfProject(view: View, projectName: string): ObjectOfKind<'network'>[] {
  return lookUp(view, 'network', view.indexes.networksByProject.get(projectName));
}

export function volumesOfProject(view: View, projectName: string): ObjectOfKind<'volume'>[] {
  return lookUp(view, 'volume', view.indexes.volumesByProject.get(projectName));
}

export function secretsOfProject(view: View, projectName: string): ObjectOfKind<'secret'>[] {
  return lookUp(view, 'secret', view.indexes.secretsByProject.get(projectName));
}

export function configsOfProject(view: View, projectName: string): ObjectOfKind<'config'>[] {
  return lookUp(view, 'config', view.indexes.configsByProject.get(projectName));
}

export function definitionsOfProject(view: View, projectName: string): ObjectOfKind<'definition'>[] {
  return lookUp(view, 'definition', view.indexes.definitionsByProject.get(projectName));
}

/** The newest first. */
export function revisionsOfProject(view: View, projectName: string): ObjectOfKind<'revision'>[] {
  const found = lookUp(view, 'revision', view.indexes.revisionsByProject.get(projectName));
  return found.sort((a, b) => b.number - a.number);
}

export function recordsOfCollection(view: View, name: string): ObjectOfKind<'record'>[] {
  return lookUp(view, 'record', view.indexes.recordsByCollection.get(name));
}

function lookUp<Kind extends ObjectKind>(
  view: View,
  kind: Kind,
  ids: PersistentMap<true> | undefined,
): ObjectOfKind<Kind>[] {
  if (ids === undefined) return [];
  const table = tableOf(view, kind);
  return keptList(table, ids, () => {
    const found: ObjectOfKind<Kind>[] = [];
    for (const id of sortedKeys(ids)) {
      const object = table.get(id);
      if (object !== undefined) found.push(object);
    }
    return found;
  });
}

/** A table changes with every report, but its indexes don't. */
const sortedKeys = derived((ids: PersistentMap<true>): readonly string[] =>
  [...ids.keys()].sort(compareText),
);

const listsOfTable = derived((_: object) => new Map<object, readonly StoredObject[]>());
const keptLengthMin = 16;

/**
 * Deciders ask for the same long list once for each of its objects, so it is only sorted once while its table stays
 * the same. Out: a copy.
 */
function keptList<T extends StoredObject>(
  table: PersistentMap<T>,
  ids: { readonly size: number },
  list: () => T[],
): T[] {
  if (ids.size < keptLengthMin) return list();
  const lists = listsOfTable(table);
  if (!lists.has(ids)) lists.set(ids, list());
  // NOTE: the lists of a table only contain its objects.
  return (lists.get(ids) as readonly T[]).slice();
}

export function sortById<T extends StoredObject>(objects: T[]): T[] {
  return objects.sort((a, b) => compareText(a.id, b.id));
}
