import { derived } from '../../../base/derived.ts';
import { defaultHostname, type KeptHostname } from '../../../model/data/hostnames.ts';
import type { ClusterObject, ServiceObject } from '../../../model/objects.ts';
import { isApiSocket } from '../../../model/services/docker-socket.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { volumeIdsOf } from '../../lower/templates.ts';
import {
  allOf,
  get,
  servicesOfProject,
  tasksOfService,
  type View,
  volumesOfProject,
} from '../../state/view.ts';
import { patch } from '../draft.ts';
import { isLeaving } from '../facts.ts';
import { endOf } from '../task-history.ts';
import { writtenData } from '../updates/opened-data.ts';
import { activeSlots, tasksOfSlot } from '../updates/active-slots.ts';
import { asVersionOf } from '../versions.ts';

/** A task with data passes its host name to the next one in its slot. While a slot is empty, the cluster keeps it. */

const keptMax = 1000;

/** The host name for the next task of a slot; undefined: it gets one of its own. */
export function inheritedHostname(
  view: View,
  { projectName, name: serviceName, spec }: ServiceObject,
  { slot, tasks }: { readonly slot: number; readonly tasks: readonly TaskObject[] },
): string | undefined {
  if (needsOwnId(spec)) return undefined;
  const [passed] = passedOn(view, tasks);
  if (passed !== undefined || (tasks.length > 0 && writtenData(spec, undefined) === null))
    return passed?.name;
  return keptIn(view).get(keyOf({ projectName, serviceName, slot }))?.name;
}

/** The host names that belong to the data of an application. */
export function hostnamesOfProject(view: View, projectName: string): KeptHostname[] {
  const kept = [...keptIn(view).values()].filter((one) => one.projectName === projectName);
  return [...bySlot([...kept, ...passedOn(view, tasksOf(view, projectName))]).values()];
}

/** Those of the slots that write to a volume. After `down`, it is unknown which of its application's do. */
export function hostnamesOfVolume(view: View, volumeId: string): KeptHostname[] {
  const owner = get(view, 'volume', volumeId)?.projectName ?? '';
  if (owner !== '' && servicesOfProject(view, owner).length === 0)
    return hostnamesOfProject(view, owner);
  const writers = allOf(view, 'service').flatMap(({ id, refs }) =>
    tasksOfService(view, id).filter((task) => volumeIdsOf(refs, task).includes(volumeId)),
  );
  return passedOn(view, writers);
}

/** In: tasks that are being deleted from the store. */
export function keepHostnames(view: View, gone: readonly TaskObject[]): Change[] {
  const named = gone.filter((one) => hasData(view, one) || keptIn(view).has(keyOf(one)));
  const ids = new Set(gone.map((one) => one.id));
  const all = [...Map.groupBy(named, (one) => one.serviceId)].flatMap(([id, own]) =>
    tasksInSlots(view, id, own),
  );
  const filled = bySlot(all.filter((one) => !ids.has(one.id)));
  const last = named.filter((one) => !filled.has(keyOf(one)));
  return keep(view, passedOn(view, last), last);
}

/** The tasks of a service in these slots. Outside of an update, the result has its other tasks too. */
function tasksInSlots(view: View, serviceId: string, slots: readonly Slot[]): readonly TaskObject[] {
  const service = get(view, 'service', serviceId);
  return service === undefined || activeSlots(view, service) === null
    ? tasksOfService(view, serviceId)
    : slots.flatMap(({ slot }) => tasksOfSlot(view, service, slot) ?? []);
}

/** For restored data: gives slots these names, and replaces their containers that have others. */
export function decideHostnames(view: View, names: readonly KeptHostname[]): Change[] {
  const wanted = bySlot(names);
  const tasks = [...new Set(names.map((one) => one.projectName))].flatMap((one) => tasksOf(view, one));
  const replaced = tasks.flatMap((task) => {
    const hostname = wanted.get(keyOf(task))?.name;
    if (hostname === undefined || hostname === defaultHostname(task)) return [];
    if (needsOwnId(get(view, 'service', task.serviceId)?.spec)) return [];
    // A job that has completed must not run again.
    const stays =
      isLeaving(task) || (task.isDone && get(view, 'service', task.serviceId)?.desired === 'running');
    return patch<'task'>(task, {
      hostname,
      ...(!stays && { desired: 'removed', removeVolumes: false, ...endOf(task) }),
    });
  });
  return [...replaced, ...keep(view, [...wanted.values()], names)];
}

/** One for each slot with data. A task that stays, and has taken over its slot, has the last word. */
function passedOn(view: View, tasks: readonly TaskObject[]): KeptHostname[] {
  const rank = (task: TaskObject): number =>
    isLeaving(task) ? 0 : task.rollout?.isSideBySide === true ? 1 : 2;
  const ranked = tasks
    .filter((one) => hasData(view, one))
    .sort((a, b) => rank(a) - rank(b) || a.createdMs - b.createdMs);
  return Array.from(bySlot(ranked).values(), (task) => {
    const { projectName, serviceName, slot } = task;
    return { projectName, serviceName, slot, name: defaultHostname(task) };
  });
}

/** Programs that use Docker's API take their host name for the ID of their container. */
function needsOwnId(spec: ServiceObject['spec'] | undefined): boolean {
  return (
    spec?.use_api_socket === true || (spec?.volumes ?? []).some(({ source = '' }) => isApiSocket(source))
  );
}

function hasData(view: View, task: TaskObject): boolean {
  const service = get(view, 'service', task.serviceId);
  if (service === undefined || service.run !== undefined) return false;
  if (task.hostname === undefined && (task.desired === 'fetched' || task.isWithdrawn === true))
    return false;
  const { image } = task.status;
  // Its image may yet turn out to declare a volume.
  if (task.hostname !== undefined && image === undefined) return true;
  const { spec } = asVersionOf(service, task);
  return spec.hostname === undefined && writtenData(spec, image) !== null;
}

/** Replaces what is kept for these slots. The oldest names of applications without volumes make room first. */
function keep(view: View, names: readonly KeptHostname[], slots: readonly Slot[]): Change[] {
  const [[cluster], before, now, replaced] = [
    allOf(view, 'cluster'),
    keptIn(view),
    bySlot(names),
    bySlot(slots),
  ];
  if (
    cluster === undefined ||
    [...replaced.keys()].every((key) => before.get(key)?.name === now.get(key)?.name)
  )
    return [];
  const worth = (one: Slot): number => Math.sign(volumesOfProject(view, one.projectName).length);
  const others = [...before.values()].filter((one) => !replaced.has(keyOf(one)));
  if (others.length + names.length > keptMax) others.sort((a, b) => worth(a) - worth(b));
  return [patch<'cluster'>(cluster, { hostnames: [...others, ...names].slice(-keptMax) })];
}

const keptBySlot = derived(({ hostnames = [] }: ClusterObject) => bySlot(hostnames));

function keptIn(view: View): ReadonlyMap<string, KeptHostname> {
  return allOf(view, 'cluster').map(keptBySlot)[0] ?? new Map();
}

function tasksOf(view: View, projectName: string): TaskObject[] {
  return servicesOfProject(view, projectName).flatMap(({ id }) => tasksOfService(view, id));
}

type Slot = Omit<KeptHostname, 'name'>;

function bySlot<T extends Slot>(all: readonly T[]): Map<string, T> {
  return new Map(all.map((one) => [keyOf(one), one]));
}

function keyOf({ projectName, serviceName, slot }: Slot): string {
  return `${projectName} ${serviceName} ${slot}`;
}
