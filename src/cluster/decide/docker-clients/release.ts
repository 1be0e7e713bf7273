import { oneOffLabel, projectLabel, serviceLabel } from '../../../model/services/compose-labels.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import { standaloneProject } from '../../../model/standalone.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, taskOfContainer, tasksOfService, type View } from '../../state/view.ts';
import { type IdGenerator, patch, put, unstored } from '../draft.ts';
import { isLeaving } from '../facts.ts';
import { namespaceKeys, namespaceServices } from '../namespaces.ts';
import { asVersionOf } from '../versions.ts';
import { scopedName } from '../../../model/services/names.ts';

/**
 * Makes a container of an application a standalone one, without touching its process. The service stays, with its
 * addresses, routes and history. The slot is vacant until a copy takes it (copies.ts), or until the next deployment.
 */
export function decideRelease(view: View, containerId: string, idGenerator: IdGenerator): Change[] {
  const task = taskOfContainer(view, containerId);
  const service = get(view, 'service', task?.serviceId ?? '');
  if (task === null || service === undefined || isLeaving(task)) return [];
  const { spec, refs, image = null } = asVersionOf(service, task);
  const projectName = standaloneProject(containerId.slice(0, 12));
  // The application may drop its secrets and configs before the container is gone.
  const copies: Change[] = [];
  const copied = (kind: 'secret' | 'config'): Record<string, string> =>
    Object.fromEntries(
      Object.entries(refs[`${kind}s`]).map(([key, id]) => {
        const data = get(view, kind, id);
        if (data?.projectName == null) return [key, id];
        const copy = {
          ...data,
          ...unstored,
          id: idGenerator.id(),
          projectName,
          name: scopedName(projectName, key),
        };
        copies.push(put(copy));
        return [key, copy.id];
      }),
    );
  const own: ServiceObject = {
    kind: 'service',
    ...unstored,
    id: idGenerator.id(),
    projectName,
    name: task.containerName,
    spec: standaloneSpec(spec, task, service),
    refs: { ...refs, secrets: copied('secret'), configs: copied('config') },
    image,
    specHash: task.specHash,
    previous: null,
    replicas: 1,
    desired: task.desired === 'running' ? 'running' : 'stopped',
    restartCount: task.restartCount,
    stopGraceMs: null,
    removeVolumes: false,
    forceCount: task.forceCount,
    run: { isAutoRemoved: false, hasInputOnce: false, ...service.run, of: null },
  };
  const { rollout: _, ...rest } = task;
  const moved = { ...rest, projectName, serviceId: own.id, serviceName: own.name, slot: 1, joins: [] };
  return [...copies, put(own), put(moved), vacate(view, service, task)];
}

function vacate(view: View, service: ServiceObject, task: TaskObject): Change {
  if (service.run !== undefined)
    return patch<'service'>(service, { desired: 'removed', removeVolumes: false });
  // During an update, the slot also has its successor.
  const isShared = tasksOfService(view, service.id).some(
    (one) => one !== task && one.slot === task.slot && !isLeaving(one),
  );
  const vacantSlots = [...(service.vacantSlots ?? []), ...(isShared ? [] : [task.slot])];
  return patch<'service'>(service, { vacantSlots });
}

/** It no longer refers to services, only to their containers. The routes stay with the service. */
function standaloneSpec(
  { depends_on: _needs, links: _links, 'x-ingress': _routes, ...spec }: Service,
  task: TaskObject,
  { name, run }: ServiceObject,
): Service {
  const joined = new Map(
    namespaceServices(spec).map((one, index) => [`service:${one.serviceName}`, task.joins[index]]),
  );
  const namespaces = namespaceKeys.flatMap((key) =>
    joined.has(spec[key] ?? '') ? [[key, `container:${joined.get(spec[key] ?? '')}`]] : [],
  );
  const labels = {
    ...spec.labels,
    [projectLabel]: task.projectName,
    [serviceLabel]: run?.of ?? name,
    ...(run === undefined ? {} : { [oneOffLabel]: 'True' }),
    'com.docker.compose.container-number': String(task.slot),
  };
  const deploy = {
    resources: {},
    placement: {},
    ...spec.deploy,
    mode: 'replicated',
    endpoint_mode: 'dnsrr',
  };
  return {
    ...spec,
    ...Object.fromEntries(namespaces),
    container_name: task.containerName,
    labels,
    deploy,
  };
}
