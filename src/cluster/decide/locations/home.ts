import { compareText } from '../../../base/compare-text.ts';
import { refersToHost } from '../../../model/data/mount-kinds.ts';
import type { Service } from '../../../model/project.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { isGlobal } from '../neighbours.ts';
import { boundPaths, isLocalVolume } from './mounts.ts';
import { locationsOf } from './record.ts';

/**
 * The home of an application: the node that its compose file means by "the host". The first deployment chooses it, and
 * it stays until that node is removed.
 */
export function homeOf(view: View, projectName: string): string | undefined {
  const { homeNodeId = '', nodeId } = get(view, 'project', projectName) ?? {};
  if (get(view, 'node', homeNodeId) !== undefined) return homeNodeId;
  const services = Object.fromEntries(
    servicesOfProject(view, projectName).map((one) => [one.name, one.spec]),
  );
  return chooseHome(view, { name: projectName, services }, nodeId);
}

/**
 * The home of an application that is being deployed. If it has none yet, that is the node that its containers have had
 * as their host, or else the node with its data, or else the one that deploys it.
 */
export function chooseHome(
  view: View,
  { name, services }: { readonly name: string; readonly services: Readonly<Record<string, Service>> },
  deployingId: string | undefined,
): string | undefined {
  const known = get(view, 'node', get(view, 'project', name)?.homeNodeId ?? '');
  if (known !== undefined) return known.id;
  const present = servicesOfProject(view, name).filter(
    (one) => one.run === undefined && !isPlacedByRule(one.spec),
  );
  const groups = [
    present.filter((one) => refersToHost(one.spec)),
    present.filter((one) => boundPaths(one).length > 0),
  ];
  const lists = [
    ...groups.map((group) =>
      group
        .flatMap((one) => tasksOfService(view, one.id))
        .flatMap((task) => (isLeaving(task) ? [] : (task.nodeId ?? []))),
    ),
    dataNodesOf(view, name, services),
    [deployingId ?? ''],
  ];
  const nodeIds =
    lists
      .map((ids) => ids.filter((id) => get(view, 'node', id) !== undefined))
      .find((ids) => ids.length > 0) ?? [];
  if (deployingId !== undefined && nodeIds.includes(deployingId)) return deployingId;
  const [most] = [...Map.groupBy(nodeIds, (id) => id)].sort(
    ([a, ofA], [b, ofB]) => ofB.length - ofA.length || compareText(a, b),
  );
  return most?.[0];
}

/** The user has said where it runs, so its node says nothing about the home. */
export function isPlacedByRule(spec: Service): boolean {
  return isGlobal({ spec }) || (spec.deploy?.placement?.constraints ?? []).length > 0;
}

function dataNodesOf(
  view: View,
  projectName: string,
  services: Readonly<Record<string, Service>>,
): string[] {
  const ruled = Object.entries(services).filter(([, spec]) => isPlacedByRule(spec));
  const ruledNames = new Set(ruled.map(([name]) => name));
  const ruledKeys = new Set(ruled.flatMap(([, spec]) => spec.volumes ?? []).map((one) => one.source));
  return [
    ...locationsOf(view, projectName).filter((one) => !ruledNames.has(one.serviceName)),
    ...allOf(view, 'volume').filter(
      (one) =>
        one.projectName === projectName &&
        one.desired === 'present' &&
        isLocalVolume(one) &&
        !ruledKeys.has(one.key),
    ),
  ].flatMap((one) => one.nodeId ?? []);
}
