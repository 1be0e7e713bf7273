import type { Diagnostic } from '../../base/diagnostic.ts';
import { isRecord } from '../../base/record.ts';
import { isCdiName, requestedDevicesOf } from '../../model/services/device-names.ts';
import { isForwardingDriver } from '../../model/services/log-driver.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { Project, Service } from '../../model/project.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import type { Route } from '../../model/ingress/ingress.ts';
import { isStricter, routesBelow } from '../../model/ingress/route-options.ts';
import { recentRouteKeys, routesOf } from '../../model/ingress/routes.ts';
import { isOfEarlierRelease, type RecentKey } from '../../model/node-version.ts';
import { isMacvlan } from '../lower/network-options.ts';
import { allOf, type View } from '../state/view.ts';
import { problem } from './stack-objects.ts';

/** The keys whose use needs version 0.2: nodes of 0.1 reject some of them, and ignore others. */
const usesOf: Readonly<Record<string, (spec: Service) => boolean>> = {
  volumes_from: ({ volumes_from = [] }) => volumes_from.length > 0,
  logging: ({ logging }) => isForwardingDriver(logging?.driver),
  ipc: ({ ipc = '' }) => ipc.includes(':'),
  runtime: ({ runtime = '' }) => runtime !== '',
  security_opt: ({ security_opt = [] }) => security_opt.some((one) => one.startsWith('systempaths')),
  devices: ({ devices = [] }) => devices.some(({ source = '' }) => isCdiName(source)),
  gpus: (spec) => requestedDevicesOf(spec).length > 0,
  volumes: ({ volumes = [] }) => volumes.some((one) => one.type === 'image'),
  external_links: ({ external_links = [] }) => external_links.length > 0,
  pre_start: ({ pre_start = [] }) => pre_start.length > 0,
  post_start: ({ post_start = [] }) => post_start.length > 0,
  triggers: hasTriggers,
  'x-autoscale': (spec) => spec['x-autoscale'] !== undefined,
  pre_stop: ({ pre_stop = [] }) => pre_stop.length > 0,
  'x-ingress': (spec) => routesOf(spec).length > 0,
};

/** A key of a service that needs the latest version; null if version 0.1 supports all of them. */
export function recentKeyOf(
  spec: Service,
  networks: readonly { readonly driver?: string }[],
): RecentKey | null {
  const ofRoute = recentRouteKeyOf(spec);
  if (ofRoute !== undefined) return { key: `x-ingress with ${ofRoute}`, version: '0.3' };
  if (spec.ipc === 'none') return { key: 'ipc', version: '0.3' };
  const key = networks.some(isMacvlan)
    ? 'networks'
    : Object.entries(usesOf).find(([, isUsed]) => isUsed(spec))?.[0];
  return key === undefined ? null : { key, version: '0.2' };
}

function recentRouteKeyOf(spec: Service): string | undefined {
  const routes = routesOf(spec);
  if (routes.length === 0) return undefined;
  const given: unknown[] = [spec['x-ingress']].flat();
  const key = recentRouteKeys.find((one) => given.some((item) => isRecord(item) && one in item));
  return (
    key ?? (routes.some((route) => hasStricterPath(route, routes)) ? '`allow` for a path' : undefined)
  );
}

/** Version 0.2 accepted a path that repeats the `allow` of its host. */
export function hasStricterPath(route: Route, routes: readonly Route[]): boolean {
  return routesBelow(route, routes).some((one) => isStricter(one, route));
}

export function isOutdated({ daemonVersion }: Pick<NodeObject, 'daemonVersion'>): boolean {
  return daemonVersion.startsWith('0.1.');
}

export function lacksKey(node: Pick<NodeObject, 'daemonVersion'>, { version }: RecentKey): boolean {
  return version === '0.2' ? isOutdated(node) : isOfEarlierRelease(node);
}

/**
 * Any manager can become the leader, and an outdated one would place such services on any node. The recent keys of
 * routes also concern workers, because every node has a proxy.
 */
export function checkNodeVersions(
  view: View,
  { networks = {} }: Project,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  const earlier = allOf(view, 'node').filter(isOfEarlierRelease);
  if (earlier.length === 0) return [];
  return chosen.flatMap(([name, spec]) => {
    const recent = recentKeyOf(
      spec,
      Object.keys(spec.networks ?? {}).flatMap((key) => networks[key] ?? []),
    );
    if (recent === null) return [];
    const needsAll = recent.version === '0.3';
    const outdated = earlier.filter(
      (one) => lacksKey(one, recent) && (needsAll || one.role === 'manager'),
    );
    if (outdated.length === 0) return [];
    return problem({
      code: 'CLUSTER_KEY_REFUSED',
      message:
        `service ${name}: ${recent.key} needs version ${recent.version} ` +
        `on all ${needsAll ? 'nodes' : 'managers'}`,
      hint: `upgrade ${outdated.map((one) => one.hostname).join(', ')}: see "Upgrading" in docs/cluster.md`,
      path: `services.${name}.${recent.key.split(' ')[0]}`,
    });
  });
}
