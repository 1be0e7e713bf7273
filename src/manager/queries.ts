import { compareText } from '../base/compare-text.ts';
import { derived } from '../base/derived.ts';
import { guestsOf } from '../cluster/decide/docker-clients/guests.ts';
import { put } from '../cluster/decide/draft.ts';
import { findNode } from '../cluster/decide/nodes.ts';
import { applyChanges } from '../cluster/state/apply.ts';
import { recordOf, recordsOf } from '../cluster/state/records.ts';
import {
  allOf,
  emptyView,
  get,
  servicesOfProject,
  taskOfContainer,
  tasksOfService,
  type View,
} from '../cluster/state/view.ts';
import { allRouted } from '../cluster/view/ingress.ts';
import type { NodeObjects } from '../model/assignment.ts';
import type { RoutedService } from '../model/ingress/ingress.ts';
import type { ObjectKind } from '../model/object-base.ts';
import type { NodeObject, ObjectOfKind, ServiceObject } from '../model/objects.ts';
import type { Collection, RecordObject } from '../model/record.ts';
import type { TaskObject } from '../model/task-object.ts';
import type { Change, StoreEvent } from '../model/transaction.ts';
import type { ClusterStore } from './store/store.ts';
import { ingressCertificates } from '../cluster/view/ingress-certificates.ts';

/** Reads this node's copy of the state. It only has the plain look-ups, which return sorted objects. */
export type Queries = {
  /** The state at this moment, for the functions of `cluster`. Take a new one after each `await`. */
  readonly view: () => View;
  /** null if it does not exist. */
  readonly get: <Kind extends ObjectKind>(kind: Kind, id: string) => ObjectOfKind<Kind> | null;
  /** All objects of a kind, sorted by ID. */
  readonly all: <Kind extends ObjectKind>(kind: Kind) => readonly ObjectOfKind<Kind>[];
  /** A worker has no records. */
  readonly record: <Value>(of: Collection<Value>, key: string) => RecordObject<Value> | null;
  readonly records: <Value>(of: Collection<Value>) => readonly RecordObject<Value>[];
  readonly services: (projectName: string) => readonly ServiceObject[];
  /** The tasks of one project, or all (null). Sorted by project, service and slot. */
  readonly tasks: (projectName: string | null) => readonly TaskObject[];
  /** The tasks of a project, and those of its guests (model/services/compose-labels.ts) as if they were its own. */
  readonly tasksWithGuests: (projectName: string) => readonly TaskObject[];
  /** null: the store does not know the container. */
  readonly taskOfContainer: (containerId: string) => TaskObject | null;
  /** By id, host name or the beginning of an id. Errors: CLUSTER_NODE_NOT_FOUND. */
  readonly node: (reference: string) => NodeObject;
  /** The services with routes, as the proxies are told. */
  readonly routed: () => readonly RoutedService[];
  readonly certificates: () => ReturnType<typeof ingressCertificates>;
  /** The listener gets what has changed. */
  readonly onCommit: (listener: (changes: readonly StoreEvent[]) => void) => () => void;
};

/** The same queries for the assignment of one node: a worker has no store. */
export function queriesOf(objects: () => NodeObjects): Queries {
  const changesOf = ({ tasks, networks, volumes }: NodeObjects): Change[] =>
    [...tasks.map((one) => one.task), ...networks, ...volumes].map(put);
  const viewOf = derived(
    (now: NodeObjects): View =>
      applyChanges(emptyView(), { revision: 0, timeMs: 0, changes: changesOf(now) }).view,
  );
  return createQueries({ view: () => viewOf(objects()), onCommit: () => () => undefined });
}

export function createQueries(store: Pick<ClusterStore, 'view' | 'onCommit'>): Queries {
  const queries: Queries = {
    view: () => store.view(),
    get: (kind, id) => get(store.view(), kind, id) ?? null,
    all: (kind) => allOf(store.view(), kind),
    record: (of, key) => recordOf(store.view(), of, key),
    records: (of) => recordsOf(store.view(), of),
    services: (projectName) => servicesOfProject(store.view(), projectName),
    tasks: (projectName) => {
      const view = store.view();
      const tasks =
        projectName === null
          ? allOf(view, 'task')
          : servicesOfProject(view, projectName).flatMap((service) => tasksOfService(view, service.id));
      return [...tasks].sort(
        (a, b) =>
          compareText(a.projectName, b.projectName) ||
          compareText(a.serviceName, b.serviceName) ||
          a.slot - b.slot ||
          a.createdMs - b.createdMs,
      );
    },
    tasksWithGuests: (projectName) =>
      [
        ...queries.tasks(projectName),
        ...guestsOf(store.view(), projectName).flatMap(({ service, ...guest }) =>
          tasksOfService(store.view(), service.id).map((task) => ({ ...task, ...guest })),
        ),
      ].sort((a, b) => compareText(a.serviceName, b.serviceName) || a.slot - b.slot),
    taskOfContainer: (containerId) => taskOfContainer(store.view(), containerId),
    node: (reference) => findNode(store.view(), reference),
    routed: () => allRouted(store.view()),
    certificates: () => ingressCertificates(store.view()),
    onCommit: (listener) => store.onCommit(({ events }) => listener(events)),
  };
  return queries;
}
