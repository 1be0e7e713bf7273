import { isSameVersion } from '../../model/service-update.ts';
import {
  deleteService,
  describeServices,
  type NetworkDetails,
  putService,
  type ServiceDefinition,
  type ServiceDetails,
  type TaskDetails,
} from '../../api/service-details.ts';
import type { Control } from '../../manager/control.ts';
import type { Queries } from '../../manager/queries.ts';
import type { FormerVersion, NetworkObject, ServiceObject } from '../../model/objects.ts';
import { protectedVolumesOf } from './anonymous-data.ts';
import { stackLabel } from '../../model/services/service-kinds.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import { type Action, managerAction } from '../action.ts';
import { formerSummary, newestFirst, taskSummary } from '../cluster/nodes.ts';
import { isNodeDown } from '../containers/summaries.ts';
import { serviceNotFound } from '../not-found.ts';
import { summaryOf } from './services.ts';
import { storedNameOf } from '../../model/services/names.ts';
import { writeService } from './write-service.ts';
import { rollbackVersion } from '../../cluster/decide/service-change.ts';
import { specWithReplicas } from '../../cluster/decide/replicas.ts';

/** Services as objects of their own, which is how Swarm's clients see them. */
export const serviceDetailActions: readonly Action[] = [
  managerAction(describeServices, async ({ queries }, { service: references, tasks = false }) => {
    const isMeant = (one: ServiceObject): boolean =>
      references?.some(
        (text) =>
          one.id.startsWith(text) || text === storedNameOf(one, queries.get('project', one.projectName)),
      ) ?? true;
    const services = queries
      .all('service')
      .filter((one) => one.run === undefined && !hasTriggers(one.spec) && isMeant(one));
    const projects = [...new Set(services.map((one) => one.projectName))];
    const byService = Map.groupBy(projects.flatMap(queries.tasks), (task) => task.serviceId);
    return {
      services: services.map((one) => detailsOf(queries, one, byService.get(one.id) ?? [], tasks)),
      networks: queries.all('network').map(networkOf),
    };
  }),
  managerAction(
    putService,
    async (context, { project: projectName, service: serviceName, body }, caller) => {
      const { queries } = context;
      const { spec, version, volumes = {}, forceRecreate: isForced = false, logins = [] } = body;
      const wanted = { projectName, serviceName, spec, version, volumes, isForced };
      const stored = new AbortController();
      const deploy: Control['deploy'] = async (...given) => {
        const response = await context.control.deploy(...given);
        stored.abort();
        return response;
      };
      const events = writeService(
        { ...context, control: { ...context.control, deploy } },
        { ...caller, signal: AbortSignal.any([caller.signal, stored.signal]) },
        // Swarm's clients ask the registry themselves, and add the digest to the name.
        { ...wanted, isAlone: body.isAlone === true, goal: 'started', resolveImage: 'never', logins },
      );
      const warnings: string[] = [];
      for await (const event of events) if (event.kind === 'warning') warnings.push(event.message);
      return {
        id: queries.services(projectName).find((one) => one.name === serviceName)?.id ?? '',
        warnings,
      };
    },
  ),
  managerAction(deleteService, async (context, { project: projectName, service: name }) => {
    const { queries, control } = context;
    const present = queries.services(projectName).filter((one) => one.desired !== 'removed');
    if (!present.some((one) => one.name === name)) throw serviceNotFound(projectName, name);
    // Swarm's clients remove the networks of a stack themselves, and fail if those are gone.
    const externalNetworks = queries
      .all('network')
      .flatMap((one) => (stackLabel in one.labels ? one.name : []));
    // Any other service counts as an orphan: it is kept, and so is what it uses.
    await control.down({
      anonymousVolumes: await protectedVolumesOf(context, projectName),
      projectName,
      services: present.length === 1 ? [] : [name],
      fileServices: [name],
      removeOrphans: false,
      removeVolumes: false,
      stopGraceMs: null,
      externalNetworks,
    });
    return null;
  }),
];

function detailsOf(
  queries: Queries,
  service: ServiceObject,
  tasks: readonly TaskObject[],
  withTasks: boolean,
): ServiceDetails {
  const summary = summaryOf(queries, service, tasks);
  const previous = rollbackVersion(service);
  const shown = withTasks ? newestFirst(tasks) : [];
  const versions = [service.previous ?? [], service.versions ?? []]
    .flat()
    .filter(({ specHash }) => shown.some((task) => task.specHash === specHash));
  const isOver = (summary.update?.endedMs ?? Infinity) <= (service.putMs ?? 0);
  return {
    summary: isOver ? { ...summary, update: null } : summary,
    definition: definitionOf(queries, service),
    ...(previous === null ? {} : { previous: definitionOf(queries, previous) }),
    versions: Object.fromEntries(versions.map((one) => [one.specHash, definitionOf(queries, one)])),
    runs: service.forceCount,
    addresses: service.addresses ?? [],
    tasks: shown.flatMap((task) => tasksOf(queries, service, task)),
  };
}

function definitionOf(queries: Queries, version: FormerVersion | ServiceObject): ServiceDefinition {
  const { networks, volumes, secrets, configs } = version.refs;
  const namesOf = (kind: 'network' | 'secret' | 'config', ids: typeof networks) =>
    Object.fromEntries(
      Object.entries(ids).map(([key, id]) => [key, { id, name: queries.get(kind, id)?.name ?? key }]),
    );
  const volumeOf = (id: string, key: string): ServiceDefinition['volumes'][string] => {
    const { name = key, driver = 'local', options = {}, labels = {} } = queries.get('volume', id) ?? {};
    return { name, driver, driver_opts: options, labels };
  };
  return {
    spec: specWithReplicas(version),
    networks: namesOf('network', networks),
    volumes: Object.fromEntries(Object.entries(volumes).map(([key, id]) => [key, volumeOf(id, key)])),
    secrets: namesOf('secret', secrets),
    configs: namesOf('config', configs),
  };
}

/** A task, and those that had its slot before. */
function tasksOf(queries: Queries, service: ServiceObject, task: TaskObject): TaskDetails[] {
  const { version, createdMs, updatedMs, specHash, status } = task;
  const present: TaskDetails = {
    summary: taskSummary(queries, task),
    version,
    createdMs,
    updatedMs,
    ...(specHash === service.specHash ? {} : { specHash }),
    isCurrent: isSameVersion(task, service),
    isReady: status.health === 'none' || status.health === 'healthy',
    isLost: isNodeDown(queries, task),
    addresses: task.attachments.map(({ networkId, ip, ip6 }) => ({ networkId, ip, ip6 })),
  };
  const former = (task.former ?? []).map((one) => ({
    summary: formerSummary(queries, task, one),
    // Clients order the tasks of a slot by these.
    version,
    createdMs: Math.min(one.endedMs, createdMs - 1),
    updatedMs: one.endedMs,
    isCurrent: false,
    isReady: false,
    isLost: false,
    addresses: [],
  }));
  return [present, ...former];
}

function networkOf(network: NetworkObject): NetworkDetails {
  const { id, version, createdMs, updatedMs, name, labels, isInternal, isAttachable } = network;
  const { subnet, gateway } = network;
  return { id, version, createdMs, updatedMs, name, labels, isInternal, isAttachable, subnet, gateway };
}
