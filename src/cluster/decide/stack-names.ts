import type { Diagnostic } from '../../base/diagnostic.ts';
import { isOfStack } from '../../model/services/service-kinds.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Service } from '../../model/project.ts';
import { endCommand, isStandalone, ownerText } from '../../model/standalone.ts';
import { allOf, type View } from '../state/view.ts';
import { replicasOf } from './replicas.ts';
import { problem } from './stack-objects.ts';

/** Swarm ignores `container_name`. So a stack does without a name that another application has. */
export function withoutTakenNames<Given extends Deployment>(
  view: View,
  deployment: Given,
): { readonly deployment: Given; readonly warnings: readonly Diagnostic[] } {
  const { project } = deployment;
  const [services, serviceHashes] = [{ ...project.services }, { ...deployment.serviceHashes }];
  const warnings: Diagnostic[] = [];
  for (const [name, { container_name: wanted, ...spec }] of Object.entries(project.services)) {
    if (wanted === undefined || !isOfStack(spec)) continue;
    const holder = allOf(view, 'task').find(
      (one) => one.containerName === wanted && one.desired !== 'removed',
    );
    if (holder === undefined || holder.projectName === project.name) continue;
    services[name] = spec;
    delete serviceHashes[name];
    const message = `${ownerText(holder)} has the container name ${wanted}; ignoring it for service ${name}`;
    const path = `services.${name}.container_name`;
    warnings.push(problem({ severity: 'warning', code: 'CLUSTER_NAME_IN_USE', message, path }));
  }
  const changed = { ...deployment, serviceHashes, project: { ...project, services } };
  return { deployment: warnings.length === 0 ? deployment : changed, warnings };
}

/** A `container_name` can only be used by one container. */
export function checkNames(
  view: View,
  deployment: Deployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  const { project, options } = deployment;
  const found: Diagnostic[] = [];
  for (const name of Object.keys(options.scale)) {
    if (project.services[name] === undefined)
      found.push(
        problem({
          code: 'CLUSTER_SERVICE_NOT_FOUND',
          message: `no such service: ${name}`,
          hint: 'flotilla compose config --services lists them',
        }),
      );
  }
  const named = chosen.filter(([, spec]) => spec.container_name !== undefined);
  const tasks = named.length === 0 ? [] : allOf(view, 'task');
  const seen = new Map<string, string>();
  for (const [name, spec] of named) {
    const containerName = spec.container_name ?? '';
    const path = `services.${name}.container_name`;
    const replicas = replicasOf(name, spec, options);
    if (replicas > 1)
      found.push(
        problem({
          code: 'CLUSTER_SCALE_REFUSED',
          message: `service ${name}: ${replicas} containers can't all have the name ${containerName}`,
          fact: { kind: 'name-shared', service: name, name: containerName },
          hint: 'remove container_name, or run one container',
          path,
        }),
      );
    const rival = seen.get(containerName);
    if (rival !== undefined)
      found.push(
        problem({
          code: 'CLUSTER_NAME_IN_USE',
          message: `container name "${containerName}" is already in use: services ${rival} and ${name} both have it`,
          hint: 'container names must be unique on a node: change one of them',
          path,
        }),
      );
    seen.set(containerName, name);
    const holder = tasks.find(
      (task) =>
        task.containerName === containerName &&
        // A container that is being removed releases its name later (gate.ts).
        task.desired !== 'removed' &&
        (task.projectName !== project.name || task.serviceName !== name),
    );
    if (holder !== undefined)
      found.push(...nameTaken(deployment, { name, containerName, path, holder }));
  }
  return found;
}

/**
 * No error if the same command removes the container that has the name: the new one gets it afterwards
 * (gate.ts). A service that stays would need its name for a rollback.
 */
function nameTaken(
  { project, options, disabledServices = [] }: Deployment,
  {
    name,
    containerName,
    path,
    holder,
  }: {
    readonly name: string;
    readonly containerName: string;
    readonly path: string;
    readonly holder: TaskObject;
  },
): Diagnostic[] {
  const isOurs = holder.projectName === project.name;
  const isOrphan =
    isOurs &&
    project.services[holder.serviceName] === undefined &&
    !disabledServices.includes(holder.serviceName);
  if (isOrphan && options.removeOrphans) return [];
  const owner = isOrphan
    ? `service ${holder.serviceName}, which is no longer in the compose file`
    : isOurs
      ? `service ${holder.serviceName} of this application`
      : ownerText(holder);
  const hint = isOrphan
    ? 'if you renamed or removed that service, run the command again with --remove-orphans; ' +
      'otherwise choose another container_name'
    : isOurs
      ? `choose another container_name; if the file has a new one for ${holder.serviceName}, ` +
        `update that service first: flotilla compose up -d --no-deps ${holder.serviceName}`
      : `choose another ${isStandalone(project.name) ? 'name' : 'container_name'}, or free this one: ` +
        endCommand(holder, 'down');
  const subject = isStandalone(project.name) ? '' : `service ${name}: `;
  const taker = isStandalone(holder.projectName) ? 'another container' : `a container of ${owner}`;
  return [
    problem({
      code: 'CLUSTER_NAME_IN_USE',
      message: `${subject}the container name ${containerName} is taken by ${taker}`,
      fact: { kind: 'name-taken', name: containerName, taker },
      hint,
      path,
    }),
  ];
}
