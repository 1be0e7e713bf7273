import { compareText } from '../../../base/compare-text.ts';
import { projectDirsOf, readMounts } from '../../../model/data/mount-kinds.ts';
import { mountName, type MountRow } from '../../../model/data/mount-table.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { deployedServices, get, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { hasAnonymousVolumes, isLocalVolume } from './mounts.ts';
import { locationsOf } from './record.ts';

type Use = Pick<MountRow, 'name' | 'kind'> & {
  readonly service: ServiceObject;
  /** The nodes that are known to have its data, also while no container runs. */
  readonly dataNodeIds: readonly string[];
};

/** The mounts of an application, with one row for each path and volume, sorted by name. */
export function mountRowsOf(view: View, projectName: string): MountRow[] {
  const nodeIdsOf = ({ service, dataNodeIds }: Use): string[] => [
    ...dataNodeIds,
    ...tasksOfService(view, service.id).flatMap((task) => (isLeaving(task) ? [] : (task.nodeId ?? []))),
  ];
  return [...Map.groupBy(usesOf(view, projectName), (one) => `${one.name} ${one.kind}`)]
    .sort(([a], [b]) => compareText(a, b))
    .flatMap(([, uses]) =>
      uses.slice(0, 1).map(({ name, kind }) => ({
        name,
        kind,
        services: [...new Set(uses.map((one) => one.service.name))].sort(),
        nodes: [...new Set(uses.flatMap(nodeIdsOf))]
          .flatMap((id) => get(view, 'node', id)?.hostname ?? [])
          .sort(),
      })),
    );
}

function usesOf(view: View, projectName: string): Use[] {
  const project = get(view, 'project', projectName);
  if (project === undefined) return [];
  const services = new Map(deployedServices(view, projectName).map((one) => [one.name, one]));
  const specs = Object.fromEntries([...services].map(([name, one]) => [name, one.spec]));
  const locations = Map.groupBy(locationsOf(view, projectName), (one) => one.source);
  const recorded = (source: string): string[] => (locations.get(source) ?? []).map((one) => one.nodeId);
  const named = readMounts({ services: specs }, projectDirsOf(project)).flatMap(
    ({ serviceName, kind, source }): Use[] => {
      const service = services.get(serviceName);
      if (service === undefined || kind === 'temporary' || source === '') return [];
      if (kind !== 'volume')
        return [
          { service, kind, name: mountName(source, project.workingDir), dataNodeIds: recorded(source) },
        ];
      const volume = get(view, 'volume', service.refs.volumes[source] ?? '');
      const name = volume?.name ?? source;
      return volume !== undefined && !isLocalVolume(volume)
        ? [{ service, kind: 'everywhere', name, dataNodeIds: [] }]
        : [{ service, kind, name, dataNodeIds: volume?.nodeId == null ? [] : [volume.nodeId] }];
    },
  );
  const anonymous = [...services.values()]
    .filter(({ id, spec }) => locations.has(id) || hasAnonymousVolumes(spec, undefined))
    .map((service): Use => ({
      service,
      kind: 'volume',
      name: `anonymous, of ${service.name}`,
      dataNodeIds: recorded(service.id),
    }));
  return [...named, ...anonymous];
}
