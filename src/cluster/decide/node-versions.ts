import type { Diagnostic } from '../../base/diagnostic.ts';
import { isCdiName, requestedDevicesOf } from '../../model/device-names.ts';
import { isForwardingDriver } from '../../model/log-driver.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { Project, Service } from '../../model/project.ts';
import { hasTriggers } from '../../model/service-kinds.ts';
import { routesOf } from '../../model/routes.ts';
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

/** The first key of a service that version 0.1 does not support; null if there is none. */
export function recentKeyOf(
  spec: Service,
  networks: readonly { readonly driver?: string }[],
): string | null {
  if (networks.some(isMacvlan)) return 'networks';
  return Object.entries(usesOf).find(([, isUsed]) => isUsed(spec))?.[0] ?? null;
}

export function isOutdated({ daemonVersion }: Pick<NodeObject, 'daemonVersion'>): boolean {
  return daemonVersion.startsWith('0.1.');
}

/** Any manager can become the leader, and an outdated one would place such services on any node. */
export function checkManagerVersions(
  view: View,
  { networks = {} }: Project,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  const outdated = allOf(view, 'node').filter((one) => one.role === 'manager' && isOutdated(one));
  if (outdated.length === 0) return [];
  return chosen.flatMap(([name, spec]) => {
    const key = recentKeyOf(
      spec,
      Object.keys(spec.networks ?? {}).flatMap((key) => networks[key] ?? []),
    );
    if (key === null) return [];
    return problem({
      code: 'CLUSTER_KEY_REFUSED',
      message: `service ${name}: ${key} needs version 0.2 on all managers`,
      hint: `upgrade ${outdated.map((one) => one.hostname).join(', ')}: see "Upgrading" in docs/cluster.md`,
      path: `services.${name}.${key}`,
    });
  });
}
