import type { ReachableService } from '../../model/assignment.ts';
import type { ServiceMember, VirtualService } from '../../model/node-network.ts';
import type { NetworkObject } from '../../model/objects.ts';
import type { Member } from './rotation.ts';

/** The virtual addresses of a service, on the networks of this node's containers. */
export function lowerAddresses(
  service: ReachableService,
  context: {
    readonly networks: ReadonlyMap<string, NetworkObject>;
    readonly members: readonly Member[];
    /** Also those that are out of rotation. */
    readonly tasks: readonly Pick<Member, 'attachments'>[];
    readonly isAwaited: boolean;
  },
): VirtualService[] {
  return service.addresses.flatMap((address): VirtualService[] => {
    const network = context.networks.get(address.networkId);
    if (network === undefined || network.subnet === null) return [];
    const addressesOf = (tasks: typeof context.tasks): ServiceMember[] =>
      tasks
        .flatMap((one) => one.attachments)
        .flatMap(({ networkId, ip, ip6 }) => (networkId === network.id ? { ip, ip6 } : []));
    return [
      {
        ...address,
        projectName: service.projectName,
        names: virtualNames(service, address.networkId),
        tasksName: `tasks.${service.name}`,
        reverseName: `${service.soleNames?.[0] ?? service.name}.${network.name}`,
        members: addressesOf(context.members),
        ...(service.soleNames !== undefined && { callers: addressesOf(context.tasks) }),
        whenEmpty: context.isAwaited ? 'hold' : 'refuse',
      },
    ];
  });
}

/** Names that resolve to a service's address instead of its containers, by network ID. */
export function virtualNamesOf(
  service: ReachableService | null,
): ReadonlyMap<string, ReadonlySet<string>> {
  return new Map(
    service?.addresses.map(({ networkId }) => [networkId, new Set(virtualNames(service, networkId))]),
  );
}

function virtualNames({ name, aliases, soleNames = [] }: ReachableService, networkId: string): string[] {
  return [...new Set([name, ...soleNames, ...(aliases[networkId] ?? [])])].sort();
}
