import {
  type Cidr,
  cidrContains,
  cidrHasIp,
  cidrOverlaps,
  cidrSize,
  formatCidr,
  formatIp,
  parseCidr,
  parseIp,
} from '../../base/cidr.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { limits } from '../../base/limits.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { NetworkObject, NodeObject } from '../../model/objects.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import type { TaskPort } from '../../model/task-object.ts';
import type { IpamPool, Network, Service } from '../../model/project.ts';
import { parseDriverMtu } from '../lower/network-options.ts';
import { allOf, type View } from '../state/view.ts';
import { overlapError } from './allocate.ts';
import { fixedPort } from './allocate-ports.ts';
import { networkKeysOf } from './namespaces.ts';
import { parseConstraint } from './schedule/constraint.ts';
import { unmetConstraint } from './schedule/filters.ts';
import { isGlobal } from './neighbours.ts';
import { clashes } from './port-book.ts';
import { replicasOf } from './replicas.ts';
import { problem } from './stack-objects.ts';
import { scopedName } from '../../model/services/names.ts';

/** Validates the subnets, addresses and constraints in a compose file before anything is changed. */
export function checkNetworks(
  view: View,
  deployment: Deployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  const keys = new Set(chosen.flatMap(([, spec]) => networkKeysOf(spec)));
  const found: Diagnostic[] = [];
  for (const key of [...keys].sort()) {
    const network = deployment.project.networks?.[key];
    if (network === undefined || network.external === true) continue;
    found.push(...checkMtu(key, network));
    if (network.ipam?.config === undefined) continue;
    found.push(
      ...checkPools(network, {
        key,
        name: network.name ?? scopedName(deployment.project.name, key),
        others: [...allOf(view, 'network'), ...earlierNetworks(deployment, key)],
      }),
    );
  }
  return [...found, ...checkAddresses(deployment, chosen), ...checkConstraints(chosen)];
}

/** `others`: the networks that its subnets must not overlap. */
export function checkPools(
  network: Network,
  of: { readonly key: string; readonly name: string; readonly others: readonly SubnetHolder[] },
): Diagnostic[] {
  return (network.ipam?.config ?? []).flatMap((pool, index) =>
    checkPool({ ...of, pool, path: `networks.${of.key}.ipam.config[${index}]` }),
  );
}

/**
 * The smallest MTU for IPv6 (RFC 8200, section 5); the kernel removes IPv6 from interfaces with a smaller
 * one.
 */
const ipv6MtuMin = 1280;

export function checkMtu(key: string, network: Network): Diagnostic[] {
  const mtu = parseDriverMtu(network.driver_opts ?? {});
  const hasIpv6 =
    network.enable_ipv6 === true ||
    (network.ipam?.config ?? []).some((pool) => pool.subnet?.includes(':') === true);
  if (mtu === null || mtu >= ipv6MtuMin || !hasIpv6) return [];
  return [
    problem({
      code: 'CLUSTER_KEY_REFUSED',
      message: `network ${key}: IPv6 requires an MTU of at least ${ipv6MtuMin} bytes, not ${mtu}`,
      hint: `set com.docker.network.driver.mtu to ${ipv6MtuMin} or more, or disable IPv6`,
      path: `networks.${key}.driver_opts`,
    }),
  ];
}

type PoolInput = {
  readonly key: string;
  readonly name: string;
  readonly others: readonly SubnetHolder[];
  readonly pool: IpamPool;
  readonly path: string;
};

function checkPool(input: PoolInput): Diagnostic[] {
  const { pool, path, key, name } = input;
  if (pool.subnet === undefined) return [];
  const subnet = parseCidr(pool.subnet);
  if (subnet === null)
    return [
      problem({
        code: 'CLUSTER_SUBNET_INVALID',
        message: `network ${key}: ${pool.subnet} is not a subnet`,
        hint: 'write it as 10.20.0.0/24',
        path: `${path}.subnet`,
      }),
    ];
  const unusable = whyUnusable(subnet);
  if (unusable !== null)
    return [
      problem({
        code: 'CLUSTER_SUBNET_INVALID',
        message: `network ${key}: ${pool.subnet} ${unusable}`,
        hint: 'choose a private subnet such as 10.20.0.0/24 or fd20::/64',
        path: `${path}.subnet`,
      }),
    ];
  const found: Diagnostic[] = [];
  const outside = (address: string, what: string): void => {
    const ip = parseIp(address);
    if (ip === null || !cidrHasIp(subnet, ip))
      found.push(
        problem({
          code: 'CLUSTER_SUBNET_INVALID',
          message: `network ${key}: the ${what} ${address} is not in ${pool.subnet ?? ''}`,
          hint: 'use an address in the subnet',
          path: `${path}.${what.split(' ')[0] ?? ''}`,
        }),
      );
  };
  if (pool.gateway !== undefined) outside(pool.gateway, 'gateway');
  for (const [name, address] of Object.entries(pool.aux_addresses ?? {}))
    outside(address, `aux_addresses ${name}`);
  const range = pool.ip_range === undefined ? null : parseCidr(pool.ip_range);
  if (pool.ip_range !== undefined && (range === null || !cidrContains(subnet, range))) {
    found.push(
      problem({
        code: 'CLUSTER_SUBNET_INVALID',
        message: `network ${key}: the range ${pool.ip_range} is not in ${pool.subnet}`,
        hint: 'use a range within the subnet',
        path: `${path}.ip_range`,
      }),
    );
  }
  for (const other of input.others) {
    const taken = parseCidr((subnet.family === 4 ? other.subnet : other.subnet6) ?? '');
    if (
      taken === null ||
      other.name === name ||
      other.desired === 'removed' ||
      !cidrOverlaps(taken, subnet)
    )
      continue;
    const { message, hint, fact } = overlapError(key, subnet, other);
    found.push(
      problem({
        code: 'CLUSTER_SUBNET_OVERLAP',
        message,
        fact,
        ...(hint === null ? {} : { hint }),
        path: `${path}.subnet`,
      }),
    );
  }
  return found;
}

type SubnetHolder = Pick<NetworkObject, 'name' | 'subnet' | 'subnet6' | 'desired'>;

/** The subnets of the networks before this one in the file. */
function earlierNetworks({ project }: Deployment, key: string): SubnetHolder[] {
  return Object.entries(project.networks ?? {})
    .filter(([other, network]) => other < key && network.external !== true)
    .flatMap(([other, network]) =>
      (network.ipam?.config ?? []).map(({ subnet = '' }) => ({
        name: network.name ?? scopedName(project.name, other),
        desired: 'present' as const,
        subnet: subnet.includes(':') ? null : subnet,
        subnet6: subnet.includes(':') ? subnet : null,
      })),
    );
}

/** Reserved by the kernel: `this` network, loopback, link-local, multicast. */
const reserved = ['0.0.0.0/8', '127.0.0.0/8', '224.0.0.0/3', '::/8', 'fe80::/10', 'ff00::/8']
  .map(parseCidr)
  .filter((one) => one !== null);

function whyUnusable(subnet: Cidr): string | null {
  const kept = reserved.find((one) => cidrOverlaps(one, subnet));
  if (kept !== undefined) return `overlaps ${formatCidr(kept)}, which is reserved`;
  return cidrSize(subnet) < 2n ? 'has no free address besides the gateway' : null;
}

function checkAddresses(
  deployment: Deployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  const found: Diagnostic[] = [];
  const seen = new Map<string, string>();
  for (const [name, spec] of chosen) {
    const replicas = replicasOf(name, spec, deployment.options);
    for (const key of networkKeysOf(spec)) {
      for (const field of ['ipv4_address', 'ipv6_address'] as const) {
        const text = spec.networks?.[key]?.[field];
        if (text === undefined) continue;
        const path = `services.${name}.networks.${key}.${field}`;
        const ip = parseIp(text);
        if (ip === null) {
          found.push(
            problem({
              code: 'CLUSTER_ADDRESS_INVALID',
              message: `service ${name}: ${text} is not an address`,
              fact: { kind: 'bad-value', key: 'ipv4_address', value: text, reason: '' },
              hint: 'write it as 10.20.0.5',
              path,
            }),
          );
          continue;
        }
        if (replicas > 1)
          found.push(
            problem({
              code: 'CLUSTER_SCALE_REFUSED',
              message: `service ${name}: ${replicas} containers can't all have the address ${text}`,
              hint: 'remove the address, or run one container',
              path,
            }),
          );
        const subnets = (deployment.project.networks?.[key]?.ipam?.config ?? [])
          .map((pool) => parseCidr(pool.subnet ?? ''))
          .filter((one) => one !== null);
        const isExternal = deployment.project.networks?.[key]?.external === true;
        if (!isExternal && !subnets.some((one) => cidrHasIp(one, ip)))
          found.push(
            problem({
              code: 'CLUSTER_ADDRESS_INVALID',
              message: `service ${name}: ${text} is not in any configured subnet of network ${key}`,
              hint: `name the subnet under networks.${key}.ipam.config`,
              path,
            }),
          );
        const holder = seen.get(`${key}/${formatIp(ip)}`);
        if (holder !== undefined)
          found.push(
            problem({
              code: 'CLUSTER_ADDRESS_IN_USE',
              message: `services ${holder} and ${name} both use ${text} on network ${key}`,
              hint: 'give each a different address',
              path,
            }),
          );
        seen.set(`${key}/${formatIp(ip)}`, name);
      }
    }
  }
  return found;
}

function checkConstraints(chosen: readonly (readonly [string, Service])[]): Diagnostic[] {
  return chosen.flatMap(([name, spec]) =>
    (spec.deploy?.placement?.constraints ?? []).flatMap((text, index) => {
      const constraint = parseConstraint(text);
      return constraint.ok
        ? []
        : [
            problem({
              code: 'CLUSTER_CONSTRAINT_INVALID',
              message:
                `service ${name}: the constraint ${JSON.stringify(text)} is invalid: ` +
                constraint.message,
              hint: 'write it as node.labels.disk==ssd',
              path: `services.${name}.deploy.placement.constraints[${index}]`,
            }),
          ];
    }),
  );
}

/**
 * A single host port can only be published by one service of a file. For ranges, a free port is chosen later.
 */
export function checkPorts(
  view: View,
  deployment: Deployment,
  chosen: readonly (readonly [string, Service])[],
): Diagnostic[] {
  // Containers that are only created can take turns.
  if (deployment.options.noStart) return [];
  const seen = new Map<
    number,
    { readonly name: string; readonly port: TaskPort; readonly ownNodeOf: Service | null }[]
  >();
  const found: Diagnostic[] = [];
  for (const [name, spec] of chosen) {
    if (networkKindOf(spec) !== 'own' || replicasOf(name, spec, deployment.options) === 0) continue;
    for (const [index, requested] of (spec.ports ?? []).entries()) {
      const port = fixedPort(requested, false);
      if (port === null) continue;
      const same = seen.get(port.hostPort) ?? [];
      const ownNodeOf = requested.mode === 'host' ? spec : null;
      const rival = same.find(
        (one) =>
          one.name !== name && clashes(one.port, port) && !canKeepApart(view, one.ownNodeOf, ownNodeOf),
      );
      if (rival !== undefined && found.length < limits.diagnosticsMax)
        found.push(
          problem({
            code: 'CLUSTER_PORT_IN_USE',
            message: `services ${rival.name} and ${name} both publish port ${port.hostPort}/${port.protocol}`,
            hint: 'change the port of one of them',
            path: `services.${name}.ports[${index}]`,
          }),
        );
      same.push({ name, port, ownNodeOf });
      seen.set(port.hostPort, same);
    }
  }
  return found;
}

/** Whether two services with a port of mode host can run on different nodes. null: the port is on every node. */
function canKeepApart(view: View, a: Service | null, b: Service | null): boolean {
  if (a === null || b === null) return false;
  const nodesOf = ({ deploy }: Service): NodeObject[] =>
    allOf(view, 'node').filter(
      (node) => unmetConstraint(deploy?.placement?.constraints ?? [], node) === undefined,
    );
  const [ofA, ofB] = [nodesOf(a), nodesOf(b)];
  const common = ofA.filter((node) => ofB.includes(node)).length;
  const needs = (spec: Service, nodes: readonly NodeObject[]): number =>
    isGlobal({ spec }) ? nodes.length : 1;
  return common === 0 || needs(a, ofA) + needs(b, ofB) <= ofA.length + ofB.length - common;
}

/** Signals that programs use to reload their configuration. */
const reloadSignals: readonly string[] = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'];

/** `x-reload` is our own extension, so the loader has not validated it. */
export function checkReloads(chosen: readonly (readonly [string, Service])[]): Diagnostic[] {
  return chosen.flatMap(([name, spec]) => {
    const signal = spec['x-reload'];
    if (signal === undefined || (typeof signal === 'string' && reloadSignals.includes(signal)))
      return [];
    return [
      problem({
        code: 'CLUSTER_KEY_REFUSED',
        message: `service ${name}: x-reload can't be ${JSON.stringify(signal)}`,
        hint: `use the signal that makes the program read its files again: ${reloadSignals.join(', ')}`,
        path: `services.${name}.x-reload`,
      }),
    ];
  });
}

/** Like `x-reload`, `x-prefer-local` is our own extension. */
export function checkPreferLocal(chosen: readonly (readonly [string, Service])[]): Diagnostic[] {
  return chosen
    .filter(([, spec]) => typeof (spec['x-prefer-local'] ?? false) !== 'boolean')
    .map(([name, spec]) =>
      problem({
        code: 'CLUSTER_KEY_REFUSED',
        message: `service ${name}: x-prefer-local can't be ${JSON.stringify(spec['x-prefer-local'])}`,
        hint: 'use true or false, without quotes',
        path: `services.${name}.x-prefer-local`,
      }),
    );
}
