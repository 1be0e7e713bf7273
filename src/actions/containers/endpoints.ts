import type { InspectedContainer } from '../../api/inspected-container.ts';
import type { Queries } from '../../manager/queries.ts';
import { macOf } from '../../model/node-network.ts';
import { isStandalone, requestKey } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { specOf, versionOfTask } from './summaries.ts';

type Endpoints = InspectedContainer['NetworkSettings']['Networks'];
type Addresses = Omit<InspectedContainer['NetworkSettings'], 'Ports' | 'SandboxKey' | 'Networks'>;

/** The networks of a container by name, as `inspect` shows them; that of eth0 first. */
export function endpointsOf(queries: Queries, task: TaskObject | null): Endpoints {
  const service = task === null ? undefined : versionOfTask(queries, task);
  const keys = new Map(Object.entries(service?.refs.networks ?? {}).map(([key, id]) => [id, key]));
  const prefixOf = (subnet: string | null | undefined): number => Number(subnet?.split('/')[1] ?? 0);
  const links = service?.spec.external_links ?? [];
  const all = (task?.attachments ?? []).map((attachment): [string, Endpoints[string]] => {
    const { networkId, ip, ip6, aliases, gatewayPriority } = attachment;
    const network = queries.get('network', networkId);
    const use = service?.spec.networks?.[keys.get(networkId) ?? ''] ?? {};
    const fixed = { IPv4Address: use.ipv4_address, IPv6Address: use.ipv6_address };
    const endpoint = {
      NetworkID: networkId,
      Aliases:
        isStandalone(task?.projectName ?? '') || service?.spec[requestKey] !== undefined
          ? (use.aliases ?? [])
          : aliases.filter((one) => one !== task?.containerId.slice(0, 12)),
      DNSNames: aliases,
      ...((use.ipv4_address ?? use.ipv6_address) === undefined ? {} : { IPAMConfig: fixed }),
      ...(attachment.mac === null ? {} : { DesiredMacAddress: attachment.mac }),
      ...(links.length === 0 ? {} : { Links: links }),
      ...(use.interface_name === undefined
        ? {}
        : { DriverOpts: { 'com.docker.network.endpoint.ifname': use.interface_name } }),
      GwPriority: gatewayPriority ?? use.gw_priority ?? 0,
      IPAddress: ip,
      IPPrefixLen: prefixOf(network?.subnet),
      Gateway: network?.gateway ?? '',
      GlobalIPv6Address: ip6 ?? '',
      GlobalIPv6PrefixLen: ip6 === null ? 0 : prefixOf(network?.subnet6),
      IPv6Gateway: ip6 === null ? '' : (network?.gateway6 ?? ''),
      MacAddress: macOf(attachment),
    };
    return [network?.name ?? networkId, endpoint];
  });
  return Object.fromEntries(all);
}

export function addressesOn(endpoint: Endpoints[string] | undefined): Addresses {
  return {
    IPAddress: endpoint?.IPAddress ?? '',
    IPPrefixLen: endpoint?.IPPrefixLen ?? 0,
    Gateway: endpoint?.Gateway ?? '',
    GlobalIPv6Address: endpoint?.GlobalIPv6Address ?? '',
    GlobalIPv6PrefixLen: endpoint?.GlobalIPv6PrefixLen ?? 0,
    IPv6Gateway: endpoint?.IPv6Gateway ?? '',
    MacAddress: endpoint?.MacAddress ?? '',
  };
}

/** The first network, `host`, `none`, or the container whose network it uses. */
export function networkModeOf(queries: Queries, task: TaskObject | null, endpoints: Endpoints): string {
  const mode =
    Object.keys(endpoints)[0] ?? (task === null ? undefined : specOf(queries, task)?.network_mode);
  return mode?.startsWith('service:') === true ? `container:${task?.joins[0]}` : (mode ?? 'none');
}
