import { firstOf } from '../../../base/units.ts';
import type { Diagnostic } from '../../../base/diagnostic.ts';
import {
  isNameOfFile,
  projectDirsOf,
  readMounts,
  readsApiSocket,
} from '../../../model/data/mount-kinds.ts';
import { mountName } from '../../../model/data/mount-table.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { applyChanges } from '../../state/apply.ts';
import { deployedServices, get, servicesOfProject, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import { problem } from '../stack-objects.ts';
import { isPlacedByRule } from './home.ts';
import { asksForReplicas, hostNeedsOf } from './host-needs.ts';
import { writtenPaths } from './mounts.ts';
import { locationsOf } from './record.ts';
import { linkedServices } from './ties.ts';

const namesMax = 3;

/** What a cluster does differently from one machine: at most two lines for an application, and only when it is new. */
export function placementWarnings(
  view: View,
  deployment: PreparedDeployment,
  changes: readonly Change[],
): Diagnostic[] {
  if (view.tables.node.size < 2 || deployment.run !== undefined) return [];
  const next = applyChanges(view, { ...view, changes }).view;
  const services = deployedServices(next, deployment.project.name)
    .filter((one) => !isGlobal(one))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return [
    ...dataInProject(view, deployment, { next, services }),
    ...spreadReplicas(view, next, services),
  ];
}

function dataInProject(
  view: View,
  deployment: PreparedDeployment,
  { next, services }: { readonly next: View; readonly services: readonly ServiceObject[] },
): Diagnostic[] {
  const dir = projectDirsOf(deployment);
  const specs = Object.fromEntries(services.map((one) => [one.name, one.spec]));
  const data = readMounts({ services: specs }, dir).filter((one) => one.kind === 'project-data');
  const known = new Set(
    servicesOfProject(view, deployment.project.name).flatMap((one) =>
      writtenPaths(one.spec).map(({ source }) => source),
    ),
  );
  if (data.every((one) => !one.isWritable || known.has(one.source))) return [];
  const nodeIds = new Map(
    locationsOf(view, deployment.project.name).map((one) => [one.source, one.nodeId]),
  );
  // The constraints decide where a new path is going to be.
  const constrained = new Set(
    services.flatMap((service) =>
      service.spec.deploy?.placement?.constraints?.length
        ? linkedServices(next, service).map((one) => one.name)
        : [],
    ),
  );
  const isPlaced = (path: string): boolean =>
    data.some((one) => one.source === path && constrained.has(one.serviceName));
  const byNode = Map.groupBy(data, ({ source }) =>
    get(view, 'node', nodeIds.get(source) ?? (isPlaced(source) ? '' : (deployment.nodeId ?? ''))),
  );
  const parts = [...byNode].flatMap(([node, mounts]) => {
    const names = [...new Set(mounts.map((one) => one.serviceName))];
    // A name with an extension is mostly a script or a configuration file that only lacks `:ro`.
    const paths = [...new Set(mounts.map((one) => one.source))].sort(
      (a, b) => Number(isNameOfFile(a)) - Number(isNameOfFile(b)),
    );
    const subject =
      names.length === 1 ? `service ${names.join()} stays` : `${names.length} services stay`;
    const shown = paths.map((one) => mountName(one, deployment.workingDir));
    return node === undefined
      ? []
      : `${subject} on ${node.hostname}, which has ${firstOf(shown, namesMax)}`;
  });
  const hint =
    'as with a named volume, a service waits while the node with its data is down; ' +
    `\`flotilla status ${deployment.project.name}\` lists the mounts, and the data that has no backup`;
  return parts.length === 0 ? [] : [warning('CLUSTER_TIED_TO_NODE', parts.join('; '), hint)];
}

function spreadReplicas(view: View, next: View, services: readonly ServiceObject[]): Diagnostic[] {
  const parts = services.flatMap((service) => {
    const before = get(view, 'service', service.id);
    const change = changeBySpreading(next, service);
    const isKnown = before !== undefined && changeBySpreading(view, before) !== null;
    return change === null || isKnown ? [] : `${service.name} (${change})`;
  });
  const message = `replicas spread over the nodes, which changes what they see: ${firstOf(parts, namesMax)}`;
  const hint =
    'to keep them on one node, add a constraint such as `node.hostname == NODE` to deploy.placement';
  return parts.length === 0 ? [] : [warning('CLUSTER_REPLICAS_APART', message, hint)];
}

function changeBySpreading(view: View, service: ServiceObject): string | null {
  const { spec } = service;
  const needs = asksForReplicas(spec) && !isPlacedByRule(spec) ? hostNeedsOf(view, service) : null;
  if (needs === null) return null;
  const [used] = readsApiSocket(spec) ? ["Docker's socket"] : needs.uses;
  if (used !== undefined) return `each node has its own ${used}`;
  return needs.watcher === undefined ? null : `${needs.watcher.name} only finds those on its node`;
}

function warning(
  code: 'CLUSTER_TIED_TO_NODE' | 'CLUSTER_REPLICAS_APART',
  message: string,
  hint: string,
): Diagnostic {
  return problem({ severity: 'warning', code, message, hint, path: 'services' });
}
