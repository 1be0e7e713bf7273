import { updateService } from '../../api/deploy.ts';
import {
  inspectService,
  listServices,
  recreateService,
  rollbackService,
  scaleProject,
  type ServiceSummary,
} from '../../api/services.ts';
import { derived } from '../../base/derived.ts';
import { requireDeployable } from '../../manager/data-lock.ts';
import type { Queries } from '../../manager/queries.ts';
import { restoreRecords } from '../../model/backups/records.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Port } from '../../model/project.ts';
import { isAlone } from '../../model/standalone.ts';
import { hasTriggers, isOfCompose } from '../../model/services/service-kinds.ts';
import { type Action, managerAction } from '../action.ts';
import { isNodeDown } from '../containers/summaries.ts';
import type { ManagerContext } from '../context.ts';
import { serviceNotFound } from '../not-found.ts';
import { confined } from './deployment/accept.ts';
import { checkFormerVersions } from './deployment/rollback.ts';
import { factsFor } from './deployment/facts.ts';
import { admitRollback, admitStart } from '../policy/admit.ts';
import { follow } from './follow-change.ts';
import { checkProjectName } from './project-name.ts';
import { writeService } from './write-service.ts';
import { commonWrites } from '../../cluster/decide/locations/several-writers.ts';
import { reasonOfWait } from '../../cluster/decide/updates/waiting-update.ts';
import { isDeployedSince } from '../../cluster/decide/revisions.ts';
import { hasFailure } from '../../cluster/decide/update.ts';
import { rollbackVersion, serviceRollback } from '../../cluster/decide/service-change.ts';
import { specWithReplicas } from '../../cluster/decide/replicas.ts';

/** Operations on single services of applications. */
export const serviceActions: readonly Action[] = [
  managerAction(listServices, async ({ queries }, { project }) => {
    const names = project === undefined ? queries.all('project').map((one) => one.name) : [project];
    // `compose run` makes a service of its own for its container, which is not one of the application.
    const services = names.flatMap((name) => queries.services(name));
    const tasks = Map.groupBy(names.flatMap(queries.tasks), (task) => task.serviceId);
    return services
      .filter((one) => one.run === undefined && !hasTriggers(one.spec))
      .map((one) => summaryOf(queries, one, tasks.get(one.id) ?? []));
  }),
  managerAction(inspectService, async ({ queries }, { project, service }) => {
    const found = queries.services(project).find((one) => one.name === service);
    if (found === undefined) throw serviceNotFound(project, service);
    const previous = rollbackVersion(found);
    return {
      summary: summaryOf(
        queries,
        found,
        queries.tasks(project).filter((task) => task.serviceId === found.id),
      ),
      spec: specWithReplicas(found),
      names: {
        networks: namesOf(queries, 'network', found.refs.networks),
        secrets: namesOf(queries, 'secret', found.refs.secrets),
        configs: namesOf(queries, 'config', found.refs.configs),
      },
      ...(previous === null ? {} : { previousSpec: specWithReplicas(previous) }),
    };
  }),
  managerAction(
    updateService,
    (context, { project: projectName, service: serviceName, body }, caller) => {
      const {
        spec,
        version,
        forceRecreate: isForced = false,
        resolveImage = 'changed',
        logins = [],
      } = body;
      if (version === null) [projectName, serviceName].forEach(checkProjectName);
      const wanted = {
        projectName,
        serviceName,
        spec,
        version,
        isAlone: body.isAlone === true,
        isForced,
      };
      return writeService(context, caller, { ...wanted, resolveImage, logins });
    },
  ),
  managerAction(recreateService, (context, { project: projectName, service: serviceName }, caller) => {
    const found = context.queries
      .services(projectName)
      .find((one) => one.name === serviceName && one.run === undefined);
    if (found === undefined) throw serviceNotFound(projectName, serviceName);
    const spec = specWithReplicas(found);
    const wanted = {
      projectName,
      serviceName,
      spec,
      version: found.version,
      isAlone: false,
      isForced: true,
    };
    return writeService(context, caller, { ...wanted, resolveImage: 'changed', logins: [] });
  }),
  managerAction(rollbackService, (context, { project: projectName, service: serviceName }, caller) =>
    follow(context, caller, projectName, 'started', null, async () => {
      requireDeployable(context, projectName);
      const deployment = serviceRollback(context.queries.view(), { projectName, serviceName });
      await confined(context, deployment, caller);
      await admitRollback(context, caller, deployment);
      const facts = await factsFor(context, deployment, caller.signal);
      await checkFormerVersions(context, deployment, { isDryRun: false, signal: caller.signal });
      // After another update in the meantime, the previous version is not the one that was checked.
      await confined(
        context,
        serviceRollback(context.queries.view(), { projectName, serviceName }),
        caller,
      );
      return context.control.rollbackService({ projectName, serviceName, ...facts });
    }),
  ),
  managerAction(scaleProject, (context, { project: projectName, body }, caller) =>
    follow(context, caller, projectName, 'started', null, async () => {
      const services = Object.keys(body.replicas).filter((name) => body.replicas[name] !== 0);
      if (services.length > 0) await admitStart(context, caller, { projectName, services });
      const response = await context.control.scale({ projectName, replicas: body.replicas });
      if (services.length === 0) await noteScaledToZero(context, projectName, response.services);
      return response;
    }),
  ),
];

/** A service that is scaled to 0 during a restore stays so when the restore is undone. */
async function noteScaledToZero(
  { queries, records }: ManagerContext,
  project: string,
  services: readonly string[],
): Promise<void> {
  if (queries.record(restoreRecords, project) === null) return;
  await records.edit((table) => {
    const now = table.get(restoreRecords, project);
    if (now === null) return;
    const former = Object.entries(now.former).map(
      ([name, one]) => [name, services.includes(name) ? { ...one, replicas: 0 } : one] as const,
    );
    table.put(restoreRecords, project, { ...now, former: Object.fromEntries(former) });
  });
}

function namesOf(
  queries: Queries,
  kind: 'network' | 'secret' | 'config',
  ids: Readonly<Record<string, string>>,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(ids).map(([key, id]) => [key, queries.get(kind, id)?.name ?? key]),
  );
}

function modeOf({ deploy }: ServiceObject['spec']): ServiceSummary['mode'] {
  switch (deploy?.mode) {
    case 'global':
      return 'global';
    case 'global-job':
      return 'global job';
    case 'replicated-job':
      return 'replicated job';
    default:
      return 'replicated';
  }
}

const portsByTarget = derived((ports: TaskObject['ports']) =>
  Map.groupBy(ports, (one) => `${one.containerPort}/${one.protocol}`),
);

/** Without a number in the definition, each container has a port of its own. */
export function publishedPorts(
  { host_ip: hostIp = '', published, target, protocol = 'tcp' }: Port,
  tasks: readonly Pick<TaskObject, 'desired' | 'ports'>[],
): ServiceSummary['ports'] {
  const common = { hostIp, containerPort: target, protocol };
  if (published !== undefined) return [{ ...common, hostPort: published }];
  return tasks
    .filter((task) => task.desired === 'running')
    .flatMap((task) => portsByTarget(task.ports).get(`${target}/${protocol}`) ?? [])
    .map((one) => ({ ...common, hostPort: `${one.hostPort}` }));
}

export function summaryOf(
  queries: Queries,
  service: ServiceObject,
  tasks: readonly TaskObject[],
): ServiceSummary {
  const { id, version, createdMs, updatedMs, projectName, name, spec } = service;
  const mode = modeOf(spec);
  const written = commonWrites(service, (id) => queries.get('volume', id)?.name);
  const project = queries.get('project', projectName);
  // In Swarm, a task only runs once it is healthy.
  const unready = isOfCompose(service, project ?? undefined) ? ['unhealthy'] : ['unhealthy', 'starting'];
  const isRunning = (task: TaskObject): boolean =>
    task.desired === 'running' &&
    task.status.state === 'running' &&
    !unready.includes(task.status.health) &&
    !isNodeDown(queries, task);
  return {
    id,
    version,
    createdMs,
    updatedMs,
    projectName,
    serviceName: name,
    ...(isAlone(service, project) ? { isAlone: true } : {}),
    mode,
    desired: service.desired,
    replicas: service.replicas,
    runningReplicas: tasks.filter(isRunning).length,
    ...(mode.endsWith('job') ? { completedReplicas: tasks.filter((task) => task.isDone).length } : {}),
    image: spec.image ?? '',
    ...(spec.depends_on === undefined ? {} : { dependsOn: Object.keys(spec.depends_on) }),
    ...(written.length === 0 ? {} : { commonWrites: written }),
    ...(spec.deploy?.labels === undefined ? {} : { labels: spec.deploy.labels }),
    ports: (spec.ports ?? []).flatMap((port) => publishedPorts(port, tasks)),
    update: shownUpdate(queries, service),
  };
}

function shownUpdate(queries: Queries, service: ServiceObject): ServiceSummary['update'] {
  const { update, isRolledBackByHand = false, updatedMs } = service;
  // Scripts wait for Swarm's states of a rollback, also if it replaces no container.
  if (isRolledBackByHand && !hasFailure(service)) {
    const { startedMs = updatedMs, endedMs = updatedMs } = update ?? {};
    return {
      state: endedMs === null ? 'rollback_started' : 'rollback_completed',
      startedMs,
      endedMs,
      message: null,
    };
  }
  if (update == null) return null;
  const { state, startedMs, endedMs, message } = update;
  // Scripts would take an earlier rollback for the result of the later deployment.
  if (state === 'rollback_completed' && isFileDeployedSince(queries, service, endedMs ?? Infinity))
    return null;
  // Docker's clients wait for a node that fits, and would give up on a paused update.
  const wait = service.putMs === undefined ? reasonOfWait(queries.view(), service) : null;
  if (wait === null) return { state, startedMs, endedMs, message };
  return {
    state: state === 'updating' ? 'paused' : 'rollback_paused',
    startedMs,
    endedMs,
    message: wait,
  };
}

/**
 * Whether a compose file has been deployed since that time. `service update` and `service rollback` of other services
 * also make revisions, which don't count.
 */
function isFileDeployedSince(queries: Queries, service: ServiceObject, timeMs: number): boolean {
  const isEdited = (one: ServiceObject): boolean =>
    one.putMs !== undefined || one.isRolledBackByHand === true;
  return (
    !queries.services(service.projectName).some(isEdited) &&
    isDeployedSince(queries.view(), service, timeMs)
  );
}
