import { isAppError } from '../../../base/app-error.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { guestOf, isOneOff } from '../../../model/services/compose-labels.ts';
import { hasTriggers, isOfStack } from '../../../model/services/service-kinds.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import {
  allOf,
  get,
  servicesOfProject,
  taskOfContainer,
  tasksOfService,
  type View,
} from '../../state/view.ts';
import { Draft, type IdGenerator, patch, put, remove } from '../draft.ts';
import { isAtRest, isLeaving } from '../facts.ts';
import { namespaceKeys } from '../namespaces.ts';
import { withClaims } from './claim-at-start.ts';
import { guestsOf } from './guests.ts';
import { decideRelease } from './release.ts';

/**
 * A copy is a container that a tool has created with the labels of a service. It begins as a guest, and then takes
 * its slot in the service, with a version of its own. See docs/internals/decisions/0845.
 */

/** Before a start: the copy takes its slot, unless a running container has it. Errors: those of `withClaims`. */
export function decideTakeSlot(view: View, containerId: string, idGenerator: IdGenerator): Change[] {
  const place = placeOf(view, containerId);
  if (place === null || !place.holders.every((one) => isAtRest(view, one))) return [];
  const draft = new Draft(view, view.timeMs);
  for (const one of place.holders) draft.apply(decideRelease(draft.view, one.containerId, idGenerator));
  draft.apply(takeVacantSlot(draft.view, containerId));
  return draft.changes();
}

/** Before a removal: the container leaves its slot, and a copy that already runs takes it. */
export function decideLeaveSlot(view: View, containerId: string, idGenerator: IdGenerator): Change[] {
  const { projectName = '', serviceName = '' } = taskOfContainer(view, containerId) ?? {};
  const draft = new Draft(view, view.timeMs);
  draft.apply(decideRelease(view, containerId, idGenerator));
  for (const copy of guestTasks(view, { projectName, services: [serviceName] }))
    if (copy.desired === 'running') draft.apply(takeVacantSlot(draft.view, copy.containerId));
  return draft.changes();
}

type Selection = { readonly projectName: string; readonly services: readonly string[] };

/** Decides a command for services, after the copies that were never started have taken their vacant slots. */
export function withCopies<Decision extends { readonly changes: readonly Change[] }>(
  view: View,
  selection: Selection,
  decide: (view: View) => Decision,
): Decision {
  const draft = new Draft(view, view.timeMs);
  for (const { containerId } of guestTasks(view, selection)) {
    try {
      draft.apply(takeVacantSlot(draft.view, containerId));
    } catch (error) {
      // It stays a guest, and `start CONTAINER` names the conflict.
      if (!isAppError(error, 'CLUSTER_PORT_IN_USE') && !isAppError(error, 'CLUSTER_ADDRESS_IN_USE'))
        throw error;
    }
  }
  if (draft.view === view) return decide(view);
  const decision = decide(draft.view);
  draft.apply(decision.changes);
  return { ...decision, changes: draft.changes() };
}

function guestTasks(view: View, { projectName, services }: Selection): TaskObject[] {
  return guestsOf(view, projectName)
    .filter(({ serviceName }) => services.length === 0 || services.includes(serviceName))
    .flatMap(({ service }) => tasksOfService(view, service.id));
}

type Place = {
  readonly task: TaskObject;
  /** The standalone service that the copy has as a guest. */
  readonly own: ServiceObject;
  readonly service: ServiceObject;
  readonly slot: number;
  /** The tasks that have the slot now. */
  readonly holders: readonly TaskObject[];
};

/** null: the container is not a copy. In a cluster, only the leader fills slots. */
function placeOf(view: View, containerId: string): Place | null {
  const task = taskOfContainer(view, containerId);
  const own = get(view, 'service', task?.serviceId ?? '');
  const guest = own === undefined ? null : guestOf(own);
  if (task === null || own === undefined || guest === null) return null;
  if (isOneOff(own) || isLeaving(task) || !task.isAllocated || allOf(view, 'node').length > 1)
    return null;
  const { projectName, serviceName, slot } = guest;
  const service = servicesOfProject(view, projectName).find((one) => one.name === serviceName);
  if (service === undefined || service.desired === 'removed' || !canHave(service, slot)) return null;
  const holders = tasksOfService(view, service.id).filter((one) => one.slot === slot);
  return holders.some(isLeaving) ? null : { task, own, service, slot, holders };
}

/** Docker Compose numbers a new container after the last one, so a copy may also add the next slot. */
function canHave({ spec, run, replicas, places }: ServiceObject, slot: number): boolean {
  if (run !== undefined || isOfStack(spec) || hasTriggers(spec)) return false;
  if (places !== undefined) return places.some((one) => one.slot === slot);
  return (
    Number.isInteger(slot) && slot >= 1 && slot <= (spec.container_name === undefined ? replicas + 1 : 1)
  );
}

function takeVacantSlot(view: View, containerId: string): Change[] {
  const place = placeOf(view, containerId);
  if (place === null || place.holders.length > 0) return [];
  const { own, service, slot } = place;
  const { version, joins } = versionOfCopy(view, place);
  const { specHash } = version;
  const task: TaskObject = {
    ...withClaims(view, { service: own, task: place.task }),
    projectName: service.projectName,
    serviceId: service.id,
    serviceName: service.name,
    slot,
    specHash,
    joins,
  };
  const spared = service.spared?.specHash === service.specHash ? service.spared.slots : {};
  return [
    remove(own),
    put(task),
    patch<'service'>(service, {
      versions: [...(service.versions ?? []).filter((one) => one.specHash !== specHash), version],
      spared: {
        specHash: service.specHash,
        slots: { ...spared, [slot]: { specHash, forceCount: task.forceCount } },
      },
      vacantSlots: (service.vacantSlots ?? []).filter((one) => one !== slot),
      replicas: service.places?.length ?? Math.max(service.replicas, slot),
      desired: task.desired === 'running' ? 'running' : service.desired,
      // A higher count would restart the copy.
      restartCount: Math.min(service.restartCount, task.restartCount),
    }),
  ];
}

/** What a compose file says about a service, and a request to Docker's API can't say. */
const keysOfService: ReadonlySet<string> = new Set<keyof Service>([
  'depends_on',
  'links',
  'post_start',
  'pre_start',
  'pre_stop',
]);

/** The container is as the tool has asked for it. Its routes, hooks and dependencies are those of the service. */
function versionOfCopy(
  view: View,
  { task, own, service }: Place,
): { readonly version: ServiceVersion; readonly joins: readonly string[] } {
  const { container_name: _name, deploy: _deploy, secrets, configs, ...asked } = own.spec;
  const inherited = Object.entries(service.spec).filter(
    ([key]) => keysOfService.has(key) || key.startsWith('x-'),
  );
  // The request has the limits and the restart policy, and those in `deploy` would take precedence.
  const { restart_policy: _policy, ...deploy } = service.spec.deploy ?? { placement: {} };
  const shared = sharedNamespaces(view, own.spec, service);
  const spec: Service = {
    ...Object.fromEntries(inherited),
    ...asked,
    ...(secrets === undefined ? {} : { secrets: service.spec.secrets ?? [] }),
    ...(configs === undefined ? {} : { configs: service.spec.configs ?? [] }),
    ...Object.fromEntries(shared.map(({ key, choice }) => [key, choice])),
    deploy: { ...deploy, resources: {} },
  };
  const refs = { ...own.refs, secrets: service.refs.secrets, configs: service.refs.configs };
  return {
    version: { spec, refs, image: own.image ?? null, specHash: sha256Hex(task.containerId) },
    joins: shared.map((one) => one.containerId),
  };
}

/**
 * The namespaces that the copy shares with containers of its application: the copy is replaced when those are. If
 * an owner is already gone, assume that it belonged to the service that the compose file names.
 */
function sharedNamespaces(
  view: View,
  spec: Service,
  service: ServiceObject,
): { readonly key: string; readonly choice: string; readonly containerId: string }[] {
  return namespaceKeys.flatMap((key) => {
    const [kind, containerId = ''] = spec[key]?.split(':') ?? [];
    if (kind !== 'container') return [];
    const owner = taskOfContainer(view, containerId);
    const choice = owner === null ? (service.spec[key] ?? '') : `service:${owner.serviceName}`;
    const isOwn =
      owner === null ? choice.startsWith('service:') : owner.projectName === service.projectName;
    return isOwn ? [{ key, choice, containerId }] : [];
  });
}
