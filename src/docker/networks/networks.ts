import type { InspectedNetwork } from '../../api/networks.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { Network } from '../../model/project.ts';
import { defaultNetwork } from '../../model/standalone.ts';
import { badRequest } from '../errors.ts';
import type { Settings } from '../settings.ts';

/** `bridge` always exists. This stands for it where it can't be created, as on a worker. */
export const unusedBridge: InspectedNetwork = {
  Name: defaultNetwork,
  Id: defaultNetwork,
  Created: '1970-01-01T00:00:00.000Z',
  Scope: 'local',
  Driver: 'bridge',
  EnableIPv4: true,
  EnableIPv6: false,
  Internal: false,
  Attachable: false,
  Labels: {},
  IPAM: { Driver: 'default', Config: [] },
  Containers: {},
  Options: {},
};

export function networkDetails({ Containers, Peers, IPAM, ...network }: InspectedNetwork): object {
  const endpoints = Object.entries(Containers).map(
    ([id, { Name, MacAddress, IPv4Address, IPv6Address }]) => [
      id,
      { Name, EndpointID: endpointIdOf(id, network.Id), MacAddress, IPv4Address, IPv6Address },
    ],
  );
  return {
    ...network,
    IPAM: { ...shownPools(IPAM, { isDocker: true }), Options: null },
    Ingress: false,
    ConfigFrom: { Network: '' },
    ConfigOnly: false,
    Containers: Object.fromEntries(endpoints),
    ...(Peers === undefined ? {} : { Peers: Peers.map(({ Name, IP }) => ({ Name, IP })) }),
  };
}

/** Docker shows a pool as it was given. Terraform replaces a network that shows a gateway which it has not set. */
export function shownPools(
  { Config, ...rest }: InspectedNetwork['IPAM'],
  { isDocker }: { readonly isDocker: boolean },
): object {
  return {
    ...rest,
    Config: Config.map(({ IsGatewayImplied = false, ...one }) =>
      present({
        ...one,
        Gateway: isDocker && IsGatewayImplied ? undefined : (one.Gateway ?? undefined),
      }),
    ),
  };
}

/** The body of `network create` as a network of a compose file, whose rules the action applies. */
export function wantedNetwork(given: Settings): Network {
  const driver = given.text('Driver') ?? (given.text('Scope') === 'swarm' ? 'overlay' : undefined);
  given.ignore('CheckDuplicate');
  given.refuseUnless('Ingress', [], 'published ports need no such network');
  given.refuse('ConfigOnly', 'ConfigFrom');
  given.refuseUnless('Scope', [driver === 'overlay' ? 'swarm' : 'local'], 'it follows from the driver');
  const ipam = given.object('IPAM');
  ipam.refuseUnless('Driver', ['default']);
  ipam.refuse('Options');
  const config = ipam.objects('Config').map((pool) =>
    present({
      subnet: pool.text('Subnet'),
      gateway: pool.text('Gateway'),
      ip_range: pool.text('IPRange'),
      aux_addresses: unlessEmpty(pool.textMap('AuxiliaryAddresses')),
    }),
  );
  return {
    ipam: config.length === 0 ? {} : { config },
    ...present({
      driver,
      driver_opts: unlessEmpty(given.textMap('Options')),
      labels: given.textMap('Labels'),
      internal: given.flag('Internal'),
      attachable: given.flag('Attachable'),
      enable_ipv4: given.flag('EnableIPv4'),
      enable_ipv6: given.flag('EnableIPv6'),
    }),
  };
}

/** The body of `network connect`. Clients may send what `inspect` has shown; only these keys are settings. */
export function wantedConnection(given: Settings) {
  const endpoint = given.object('EndpointConfig');
  const ipam = endpoint.object('IPAMConfig');
  ipam.refuse('LinkLocalIPs');
  endpoint.refuse('DriverOpts');
  return {
    container: containerOf(given),
    aliases: endpoint.texts('Aliases') ?? [],
    ip: ipam.text('IPv4Address') ?? null,
    ip6: ipam.text('IPv6Address') ?? null,
    gatewayPriority: endpoint.integer('GwPriority') ?? 0,
    ...present({ mac: endpoint.text('MacAddress'), links: unlessEmpty(endpoint.texts('Links') ?? []) }),
  };
}

export function containerOf(given: Settings): string {
  const container = given.text('Container');
  if (container === undefined) throw badRequest('Container is missing');
  return container.replace(/^\//, '');
}

function unlessEmpty<T extends object>(map: T): T | undefined {
  return Object.keys(map).length === 0 ? undefined : map;
}

function present<T extends object>(all: T): { [Key in keyof T]?: Exclude<T[Key], undefined> } {
  // NOTE: the same keys, without those that are undefined.
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined)) as never;
}

export function endpointIdOf(containerId: string, networkId: string): string {
  return sha256Hex(`${containerId} ${networkId}`);
}
