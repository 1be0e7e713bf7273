import { servicesUsing } from '../users.ts';
import { type Claims, subnetClaims, writeClaims, writeKey } from '../../../model/machine-survey.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { applyChanges } from '../../state/apply.ts';
import { get, servicesOfProject, type View } from '../../state/view.ts';
import { isGlobal } from '../neighbours.ts';
import { possibleNodes } from '../schedule/schedule.ts';
import { hostNeedsOf } from './host-needs.ts';
import { type BoundPath, boundPaths, isLocalVolume } from './mounts.ts';
import { locationsOf } from './record.ts';

export type ServiceClaims = Omit<Claims, 'projects'> & {
  readonly service: ServiceObject;
  /** The nodes that it may run on. */
  readonly nodeIds: () => readonly string[];
  /** The keys of the claims that it has made before, and whether it was meant to run. */
  readonly formerKeys: readonly string[];
  readonly wasRunning: boolean;
  /** The paths whose files may be on any node. */
  readonly unlocated: readonly BoundPath[];
};

/** What the services of an application use of their machines after these changes. */
export function claimsAfter(
  view: View,
  changes: readonly Change[],
  projectName: string,
): ServiceClaims[] {
  const next = applyChanges(view, { ...view, changes }).view;
  let nodesFor: ReturnType<typeof possibleNodes> | undefined;
  return servicesOfProject(next, projectName).map((service) => {
    const before = get(view, 'service', service.id);
    const writes = before === undefined ? [] : writeClaims(before, (id) => get(view, 'volume', id));
    const networkIds = Object.values(service.refs.networks);
    let nodeIds: string[] | undefined;
    return {
      service,
      nodeIds: () => (nodeIds ??= (nodesFor ??= possibleNodes(next))(service)),
      writes: writeClaims(service, (id) => get(next, 'volume', id)),
      subnets: service.run === undefined ? fixedSubnets(next, networkIds) : [],
      volumes: Object.values(service.refs.volumes)
        .flatMap((id) => (isUnused(view, id) ? (get(next, 'volume', id) ?? []) : []))
        .flatMap((one) => (isLocalVolume(one) && one.options['device'] === undefined ? one.name : [])),
      formerKeys: writes.map(writeKey),
      wasRunning: before?.desired === 'running' && before.replicas > 0,
      unlocated: service === before ? [] : unlocatedPaths(view, service, before),
    };
  });
}

/** The volume is new, or was created by hand and has no service yet. */
function isUnused(view: View, id: string): boolean {
  const volume = get(view, 'volume', id);
  return (
    volume === undefined ||
    (volume.projectName === null && servicesUsing(view, 'volumes', id).length === 0)
  );
}

function fixedSubnets(view: View, networkIds: readonly string[]): Claims['subnets'] {
  return networkIds
    .flatMap((id) => get(view, 'network', id) ?? [])
    .flatMap((one) => subnetClaims({ ...one, subnet: null, subnet6: null }));
}

function unlocatedPaths(
  view: View,
  service: ServiceObject,
  before: ServiceObject | undefined,
): BoundPath[] {
  // Every node has files in a directory of the system, and those of the home are meant.
  const ofHost = hostNeedsOf(view, service)?.uses ?? [];
  const paths = boundPaths(service).filter(
    ({ source }) => !source.includes('{{') && !ofHost.includes(source),
  );
  if (paths.length === 0 || view.tables.node.size < 2 || isGlobal(service) || service.run !== undefined)
    return [];
  const isPlaced = before !== undefined && before.replicas > 0 && before.nodesWithFiles === undefined;
  const known = [...locationsOf(view, service.projectName), ...(isPlaced ? boundPaths(before) : [])];
  return paths.filter((path) => known.every((one) => one.source !== path.source));
}
