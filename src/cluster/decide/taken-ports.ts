import type { Diagnostic } from '../../base/diagnostic.ts';
import { limits } from '../../base/limits.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { NodeObject } from '../../model/objects.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import type { TaskObject, TaskPort } from '../../model/task-object.ts';
import type { Service } from '../../model/project.ts';
import { endCommand, isStandalone, ownerText } from '../../model/standalone.ts';
import { isAlive } from '../state/node-use.ts';
import { allOf, get, type View } from '../state/view.ts';
import { fixedPort } from './allocate-ports.ts';
import { networkKeysOf } from './namespaces.ts';
import { networkIdsOf } from './stacks/service-networks.ts';
import { PortBook } from './port-book.ts';
import { replicasOf } from './replicas.ts';
import { unmetConstraint } from './schedule/filters.ts';
import { spansNodes } from './spans.ts';
import { problem, type Resolved } from './stack-objects.ts';
import { isPassingPort } from './updates/passing-ports.ts';

/**
 * Ports that other services publish wherever the service could run: it could not start, and would take the port later,
 * as soon as the other one restarts. Stopped containers have released theirs, and so will the services that this
 * deployment changes or removes.
 */
export function checkTakenPorts(
  view: View,
  { project, options }: Deployment,
  chosen: readonly (readonly [string, Service])[],
  networks: Resolved,
): Diagnostic[] {
  // See claim-at-start.ts.
  if (options.noStart && isStandalone(project.name)) return [];
  const book = new PortBook(view);
  const all = allOf(view, 'node');
  const names = chosen.map(([name]) => name);
  // Only a sibling that keeps running is in the way, and only if containers are replaced.
  const isOfDeployment = (task: TaskObject): boolean =>
    isReplacedBy({ project, options }, names, task) ||
    (task.projectName === project.name &&
      (options.noStart ||
        options.noRecreate ||
        task.desired !== 'running' ||
        isPassingPort(view, task)));
  const found = chosen.flatMap(([name, spec]) => {
    if (networkKindOf(spec) !== 'own' || replicasOf(name, spec, options) === 0) return [];
    const constraints = spec.deploy?.placement?.constraints ?? [];
    const nodes = all.filter((node) => unmetConstraint(constraints, node) === undefined);
    const isSpanning = willSpan(view, spec, networks);
    return (spec.ports ?? []).flatMap((requested, index) => {
      const port = fixedPort(requested, isSpanning);
      const holder = port === null ? null : holderOf(nodes, book, port, isOfDeployment);
      if (port === null || holder === null) return [];
      return [
        problem({
          code: 'CLUSTER_PORT_IN_USE',
          message: `port ${port.hostPort}/${port.protocol} is published by ${ownerText(holder)}`,
          fact: { kind: 'port-published' },
          hint: `publish another port, or stop what has this one: ${endCommand(holder, 'stop')}`,
          path: `services.${name}.ports[${index}]`,
        }),
      ];
    });
  });
  return found.slice(0, limits.diagnosticsMax);
}

/** Whether a deployment of these services changes or removes the service of a task. */
export function isReplacedBy(
  { project, options }: Pick<Deployment, 'project' | 'options'>,
  names: readonly string[],
  { projectName, serviceName }: TaskObject,
): boolean {
  const isRemoved = options.removeOrphans && !(serviceName in project.services);
  return projectName === project.name && (isRemoved || names.includes(serviceName));
}

/** A container that keeps the port; null if there is a node where none has it. */
function holderOf(
  nodes: readonly NodeObject[],
  book: PortBook,
  port: TaskPort,
  isOfDeployment: (task: TaskObject) => boolean,
): TaskObject | null {
  const isOwn = (one: TaskObject): boolean =>
    one.desired !== 'removed' && isOfDeployment(one) && isAlive(one);
  const isRival = (one: TaskObject): boolean => one.desired !== 'removed' && !isOfDeployment(one);
  let found: TaskObject | null = null;
  for (const node of nodes) {
    const rival = book.holder(node.id, port, { isMeant: isRival });
    // NOTE: before networks spanned nodes, two applications may have got the same port on different nodes.
    if (rival !== undefined && book.holder(node.id, port, { isMeant: isOwn }) !== undefined) return null;
    if (rival === undefined) return null;
    found ??= rival;
  }
  return found;
}

/** Like `isReachable`, for a service whose networks may be created with it. */
function willSpan(view: View, spec: Service, { ids, changes }: Resolved): boolean {
  const created = changes.flatMap((one) =>
    one.kind === 'put' && one.object.kind === 'network' ? [one.object] : [],
  );
  const keys = networkKeysOf(spec);
  return (
    keys.length > 0 &&
    keys.every((key) => {
      const id = networkIdsOf(spec, ids).get(key) ?? '';
      return spansNodes(view, created.find((one) => one.id === id) ?? get(view, 'network', id));
    })
  );
}
