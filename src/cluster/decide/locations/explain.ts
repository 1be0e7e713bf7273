import type { NodeData } from '../../../model/data/data-record.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isWithin } from '../../../base/absolute-path.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { projectPathsOf } from './path-volumes.ts';
import { volumeIdsOf } from '../../lower/templates.ts';
import { allOf, get, tasksOfService, type View } from '../../state/view.ts';
import { boundPaths, isLocalVolume, isOverlapping, isProjectPath } from './mounts.ts';
import { dataName } from './node-data.ts';
import { type Location, locationsOf, ownerName } from './record.ts';

/** A path or volume of a service, and a node that has it. `name`: as commands name it. */
type Whereabouts = Pick<NodeData, 'kind' | 'name'> & {
  readonly what: string;
  readonly hostname: string;
};

/** Where the data of a service is: `volume shop_data on node2`. Empty on a single machine. */
export function dataPlaces(view: View, service: ServiceObject): string[] {
  const byWhat = Map.groupBy(whereaboutsOf(view, service), (one) => one.what);
  return [...byWhat].map(
    ([what, all]) => `${what} on ${[...new Set(all.map((one) => one.hostname))].sort().join(', ')}`,
  );
}

/** What to do if a service can't run on the node that has its data. Ways that keep the data come first. */
export function waysOut(view: View, service: ServiceObject): string[] {
  const all = whereaboutsOf(view, service);
  const [first] = all;
  if (first === undefined) return [];
  const path = all.find((one) => one.kind === 'path');
  const file = boundPaths(service).find(
    (one) => !one.isWritable && isProjectPath(view, service.projectName, one.source),
  );
  if (path === undefined && file !== undefined)
    return [
      `deploy it again, so that other nodes get ${file.source}, then: flotilla volume move ${first.name} NODE`,
    ];
  const paths = all.filter((one) => one.kind === 'path');
  const movable = projectPathsOf(view, service).map((one) => one.name);
  if (path === undefined || paths.every(({ name }) => movable.some((one) => isWithin(one, name)))) {
    const name = path === undefined ? first.name : shellWord(movable[0] ?? '');
    return [`to move its data to a node where it can run: flotilla volume move ${name} NODE`];
  }
  return [
    `to move it to another node, scale it to 0, copy ${path.name} there unless that node has files in it, then: ` +
      `flotilla node update --forget-data ${path.name} ${path.hostname}`,
  ];
}

function whereaboutsOf(view: View, service: ServiceObject): Whereabouts[] {
  if (allOf(view, 'node').length < 2) return [];
  const hostname = (id: string): string => get(view, 'node', id)?.hostname ?? id;
  const paths = boundPaths(service);
  const isMounted = ({ kind, source, serviceName }: Location): boolean =>
    serviceName === ownerName(service) &&
    (kind !== 'anonymous' || source === service.id) &&
    (kind !== 'path' || paths.some((one) => isOverlapping(one.source, source)));
  const ids = tasksOfService(view, service.id).flatMap((task) => volumeIdsOf(service.refs, task));
  const volumes = [...new Set([...Object.values(service.refs.volumes), ...ids])].flatMap((id) => {
    const volume = get(view, 'volume', id);
    return volume === undefined || volume.nodeId === null || !isLocalVolume(volume)
      ? []
      : [
          {
            kind: 'volume' as const,
            name: volume.name,
            what: `volume ${volume.name}`,
            hostname: hostname(volume.nodeId),
          },
        ];
  });
  const others = locationsOf(view, service.projectName)
    .filter(isMounted)
    .map((one) => {
      const name = dataName(view, one);
      const what = { path: name, volume: `volume ${name}`, anonymous: 'anonymous volumes' }[one.kind];
      return { kind: one.kind, name, what, hostname: hostname(one.nodeId) };
    });
  return [...volumes, ...others];
}
