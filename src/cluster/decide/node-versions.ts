import type { Diagnostic } from '../../base/diagnostic.ts';
import { isRecord } from '../../base/record.ts';
import { isCdiName, requestedDevicesOf } from '../../model/services/device-names.ts';
import { isForwardingDriver } from '../../model/services/log-driver.ts';
import type { Project, Service } from '../../model/project.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import type { Route } from '../../model/ingress/ingress.ts';
import { isStricter, routesBelow } from '../../model/ingress/route-options.ts';
import { recentRouteKeys, routesOf } from '../../model/ingress/routes.ts';
import type { Feature } from '../../model/node-features.ts';
import { clusterGap, nodesLacking, type RecentKey } from '../../model/node-version.ts';
import { isMacvlan } from '../lower/network-options.ts';
import { allOf, type View } from '../state/view.ts';
import { problem } from './stack-objects.ts';
import { backupKey, isReplicated } from '../../model/backups/backup-key.ts';

type Driven = { readonly driver?: string };
type KeyUse = readonly [key: string, isUsed: (spec: Service, networks: readonly Driven[]) => boolean];

/** The keys that older nodes reject or ignore, by the feature that they need. The newest feature comes first. */
const keysByFeature: readonly (readonly [Feature, readonly KeyUse[]])[] = [
  [
    'keysOf03',
    [
      ...recentRouteKeys.map((key): KeyUse => [
        `x-ingress with ${key}`,
        (spec) => hasRouteKey(spec, key),
      ]),
      [
        'x-ingress with `allow` for a path',
        (spec) => routesOf(spec).some((route, _at, routes) => hasStricterPath(route, routes)),
      ],
      ['ipc', ({ ipc }) => ipc === 'none'],
    ],
  ],
  [
    'keysOf02',
    [
      ['networks', (_spec, networks) => networks.some(isMacvlan)],
      ['volumes_from', ({ volumes_from = [] }) => volumes_from.length > 0],
      ['logging', ({ logging }) => isForwardingDriver(logging?.driver)],
      ['ipc', ({ ipc = '' }) => ipc.includes(':')],
      ['runtime', ({ runtime = '' }) => runtime !== ''],
      [
        'security_opt',
        ({ security_opt = [] }) => security_opt.some((one) => one.startsWith('systempaths')),
      ],
      ['devices', ({ devices = [] }) => devices.some(({ source = '' }) => isCdiName(source))],
      ['gpus', (spec) => requestedDevicesOf(spec).length > 0],
      ['volumes', ({ volumes = [] }) => volumes.some((one) => one.type === 'image')],
      ['external_links', ({ external_links = [] }) => external_links.length > 0],
      ['pre_start', ({ pre_start = [] }) => pre_start.length > 0],
      ['post_start', ({ post_start = [] }) => post_start.length > 0],
      ['pre_stop', ({ pre_stop = [] }) => pre_stop.length > 0],
    ],
  ],
  ['scheduledJobs', [['triggers', hasTriggers]]],
  ['autoscaling', [['x-autoscale', (spec) => spec['x-autoscale'] !== undefined]]],
  ['routes', [['x-ingress', (spec) => routesOf(spec).length > 0]]],
];

/** The keys of a service that version 0.1 lacks. The first one needs the latest version. */
export function recentKeysOf(spec: Service, networks: readonly Driven[]): RecentKey[] {
  return keysByFeature.flatMap(([feature, uses]) =>
    uses.flatMap(([key, isUsed]) => (isUsed(spec, networks) ? { key, feature } : [])),
  );
}

function hasRouteKey(spec: Service, key: string): boolean {
  const given: unknown[] = [spec['x-ingress']].flat();
  return given.some((item) => isRecord(item) && key in item) && routesOf(spec).length > 0;
}

/** Version 0.2 accepted a path that repeats the `allow` of its host. */
export function hasStricterPath(route: Route, routes: readonly Route[]): boolean {
  return routesBelow(route, routes).some((one) => isStricter(one, route));
}

/** Refuses a key that nodes of the cluster lack: an older leader would place its service on any node. */
export function checkNodeVersions(
  view: View,
  { networks = {}, volumes = {} }: Project,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  const nodes = allOf(view, 'node');
  const ofVolumes = Object.keys(volumes).flatMap((key) => {
    const gap = isReplicated(volumes[key]) ? clusterGap(nodes, 'replicatedDumps') : null;
    if (gap === null) return [];
    const [message, path] = [`volume ${key}: ${gap.message}`, `volumes.${key}.${backupKey}`];
    return problem({ code: 'CLUSTER_KEY_REFUSED', message, hint: gap.hint, path });
  });
  if (keysByFeature.every(([feature]) => nodesLacking(nodes, feature).length === 0)) return ofVolumes;
  const ofServices = chosen.flatMap(([name, spec]) => {
    const used = Object.keys(spec.networks ?? {}).flatMap((key) => networks[key] ?? []);
    for (const { key, feature } of recentKeysOf(spec, used)) {
      const gap = clusterGap(nodes, feature, `service ${name}: ${key}`);
      if (gap !== null)
        return problem({
          code: 'CLUSTER_KEY_REFUSED',
          message: gap.message,
          hint: gap.hint,
          path: `services.${name}.${key.split(' ')[0]}`,
        });
    }
    return [];
  });
  return [...ofVolumes, ...ofServices];
}
