import {
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { networkShape } from '../model/project-shape.ts';
import { resourceOwnerShape } from '../model/services/resource-owner.ts';
import { message, operation } from './operation.ts';

const texts = listOf(text);

export type ListedNetwork = ValueOf<typeof network>;
const network = named(
  'Network',
  'A network. `projectName` is null if it does not belong to an application, `subnet` until it has one.',
  object({
    id: text,
    name: text,
    projectName: nullable(text),
    driver: text,
    isInternal: flag,
    hasIpv6: flag,
    subnet: nullable(text),
    gateway: nullable(text),
    labels: mapOf(text),
    createdMs: number,
    /** Whether containers on several nodes can share it. */
    spansNodes: flag,
    /** Whether a container, running or not, or a service uses it. */
    isInUse: flag,
  }),
);

export const listNetworks = operation({
  method: 'GET',
  path: '/v1/networks',
  permission: 'read',
  runsOn: 'here',
  summary: 'List networks',
  response: message(listOf(network)),
});

export type InspectedNetwork = ValueOf<(typeof inspectNetwork)['response']['shape']>;
export const inspectNetwork = operation({
  method: 'GET',
  path: '/v1/networks/{name}',
  permission: 'read',
  runsOn: 'here',
  summary:
    'Inspect a network by name, ID, or a prefix of its ID. `running`: only with the containers that run on this node',
  parameters: { name: text, running: optional(flag) },
  response: message(
    named(
      'InspectedNetwork',
      'With the field names of `docker network inspect`.',
      object({
        Name: text,
        Id: text,
        Created: text,
        Scope: text,
        Driver: text,
        EnableIPv4: flag,
        EnableIPv6: flag,
        Internal: flag,
        Attachable: flag,
        Labels: mapOf(text),
        IPAM: object({
          Driver: text,
          Config: listOf(
            object({
              Subnet: nullable(text),
              Gateway: nullable(text),
              /** The network was given this subnet, but no gateway. */
              IsGatewayImplied: optional(flag),
              IPRange: optional(text),
              AuxiliaryAddresses: optional(mapOf(text)),
            }),
          ),
        }),
        Containers: mapOf(
          object({
            Name: text,
            MacAddress: text,
            IPv4Address: text,
            IPv6Address: text,
            /** The host name of its node. */
            Node: text,
          }),
        ),
        /**
         * The nodes with containers on it, if it spans nodes: the parts of the subnet that they have, and whether the
         * managers have contact with them (`ready` or `down`).
         */
        Peers: optional(listOf(object({ Name: text, IP: text, State: text, Subnets: texts }))),
        Options: mapOf(text),
      }),
    ),
  ),
});

export const createNetwork = operation({
  method: 'POST',
  path: '/v1/networks',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Create a network. Without `owner`, it belongs to no application, and compose files declare it as `external`',
  body: message(object({ name: text, network: networkShape, owner: optional(resourceOwnerShape) })),
  response: message(object({ id: text })),
});

export const createDefaultNetwork = operation({
  method: 'POST',
  path: '/v1/default-network',
  permission: 'change',
  runsOn: 'thisManager',
  summary:
    'Create the network `bridge` unless it exists; otherwise the first container that needs it does',
  response: message(object({})),
});

export const removeNetwork = operation({
  method: 'DELETE',
  path: '/v1/networks/{name}',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Remove a network, unless a running container or a service uses it',
  parameters: { name: text },
  response: message(object({ name: text })),
});

export const connectNetwork = operation({
  method: 'POST',
  path: '/v1/networks/{name}/connect',
  permission: 'change',
  runsOn: 'leader',
  summary:
    'Connect an existing container to a network. `ip` and `ip6` null: a free address. It keeps the ' +
    'connection until it is removed or replaced',
  parameters: { name: text },
  body: message(
    object({
      container: text,
      aliases: texts,
      ip: nullable(text),
      ip6: nullable(text),
      gatewayPriority: number,
      mac: optional(text),
      /** `container:alias` */
      links: optional(texts),
    }),
  ),
  response: message(object({})),
});

export const disconnectNetwork = operation({
  method: 'POST',
  path: '/v1/networks/{name}/disconnect',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Disconnect a container from a network',
  parameters: { name: text },
  body: message(object({ container: text })),
  response: message(object({})),
});

export const pruneNetworks = operation({
  method: 'POST',
  path: '/v1/networks/prune',
  permission: 'change',
  runsOn: 'leader',
  summary: 'Remove networks that no container and no service uses',
  body: message(
    object({
      untilMs: optional(nullable(number)),
      labels: optional(texts),
      withoutLabels: optional(texts),
    }),
  ),
  response: message(object({ removed: texts })),
});

export type NetworkOverlap = ValueOf<typeof networkOverlap>;
const networkOverlap = named(
  'NetworkOverlap',
  'A network whose subnet overlaps with other routes of the host, `meets`. `isOfFile`: the subnet is ' +
    'set in the compose file.',
  object({ networkName: text, projectName: nullable(text), subnet: text, isOfFile: flag, meets: texts }),
);

export const listNetworkOverlaps = operation({
  method: 'GET',
  path: '/v1/network-overlaps',
  permission: 'read',
  runsOn: 'here',
  summary:
    'List networks whose addresses overlap with other routes of the host, for example through a VPN',
  response: message(listOf(networkOverlap)),
});

export const listTrafficProblems = operation({
  method: 'POST',
  path: '/v1/traffic-problems',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  isBrief: true,
  summary:
    "Send packets from this node's containers on these networks, and to these published ports (`8080/tcp`), and " +
    'name the rules of other programs that drop them',
  body: message(object({ networkIds: texts, ports: texts })),
  /** `silentNode`: the other node, if the problem is that it doesn't answer. */
  response: message(
    listOf(object({ code: text, message: text, commands: texts, silentNode: optional(text) })),
  ),
});

export const checkNodeNetwork = operation({
  method: 'POST',
  path: '/v1/network-check',
  isQuery: true,
  permission: 'change',
  runsOn: 'here',
  summary: "Test this node's container network with packets between throwaway namespaces",
  response: message(
    listOf(object({ name: text, isOk: flag, isRequired: flag, found: text, fix: nullable(text) })),
  ),
});
