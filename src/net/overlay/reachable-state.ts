import { cidrHasIp, parseCidr, parseIp } from '../../base/cidr.ts';
import { derived } from '../../base/derived.ts';
import type {
  NodeNetworkState,
  OverlayPeer,
  PublishedPort,
  RemoteEndpoint,
  VirtualService,
} from '../../model/node-network.ts';
import type { Path } from './path-rules.ts';

/** Leaves the containers behind broken paths out of this node's balancing, unless no others would remain. Pure. */
export type ReachableState = {
  readonly of: (state: NodeNetworkState, pathOf: (peer: OverlayPeer) => Path) => NodeNetworkState;
  /** For the address of a container, according to the last call of `of`. */
  readonly isReachable: (ip: string) => boolean;
};

/** `exceptions`: a fixed address can be in the block of another node. */
type Unreachable = { readonly subnets: readonly string[]; readonly exceptions: readonly string[] };

type Filter = Pick<ReachableState, 'isReachable'> & {
  readonly apply: (state: NodeNetworkState) => NodeNetworkState;
};

const answersMax = 20_000;

/** In: what to call when `isReachable` has changed. */
export function createReachableState(onChange: () => void): ReachableState {
  let last: (Filter & { readonly key: string }) | null = null;
  return {
    of: (state, pathOf) => {
      const unreachable = unreachableIn(state, pathOf);
      const key = JSON.stringify(unreachable);
      if (last?.key !== key && (last ?? unreachable) !== null) {
        last = unreachable === null ? null : { key, ...createFilter(unreachable) };
        onChange();
      }
      return last?.apply(state) ?? state;
    },
    isReachable: (ip) => last?.isReachable(ip) ?? true,
  };
}

function unreachableIn(
  { overlay, endpoints }: NodeNetworkState,
  pathOf: (peer: OverlayPeer) => Path,
): Unreachable | null {
  const { broken = [], working = [] } = Object.groupBy(overlay?.peers ?? [], (peer) =>
    pathOf(peer).isBroken ? 'broken' : 'working',
  );
  // A tunnel that has never worked says nothing about unencrypted networks, which use another port.
  const subnets = broken.flatMap((peer) =>
    peer.subnets.flatMap((one) => (one.isEncrypted || pathOf(peer).answersProbes ? one.subnet : [])),
  );
  if (subnets.length === 0) return null;
  const elsewhere = [
    ...endpoints.flatMap((one) => one.attachments.flatMap(({ ip, ip6 }) => [ip, ip6 ?? ip])),
    ...working.flatMap((one) =>
      one.subnets.flatMap(({ subnet }) => /^(.*)\/(?:32|128)$/.exec(subnet)?.[1] ?? []),
    ),
  ];
  return { subnets, exceptions: elsewhere.filter(isWithin(subnets)) };
}

function isWithin(subnets: readonly string[]): (ip: string) => boolean {
  const cidrs = subnets.flatMap((one) => parseCidr(one) ?? []);
  return (text) => {
    const ip = parseIp(text);
    return ip !== null && cidrs.some((one) => cidrHasIp(one, ip));
  };
}

/** Objects that don't change stay the same, so that nothing is derived from them again. */
function createFilter({ subnets, exceptions }: Unreachable): Filter {
  const isBehind = isWithin(subnets);
  // Every change of a service asks about all its containers again.
  const answers = new Map<string, boolean>();
  const isReachable = (ip: string): boolean => {
    const known = answers.get(ip);
    if (known !== undefined) return known;
    if (answers.size >= answersMax) answers.clear();
    const answer = !isBehind(ip) || exceptions.includes(ip);
    answers.set(ip, answer);
    return answer;
  };
  const preferred = <T extends { readonly ip: string }>(all: readonly T[]): readonly T[] => {
    const left = all.filter((one) => isReachable(one.ip));
    return left.length === 0 || left.length === all.length ? all : left;
  };
  const serviceOf = derived((service: VirtualService): VirtualService => {
    const members = preferred(service.members);
    return members === service.members ? service : { ...service, members };
  });
  const portOf = derived((port: PublishedPort): PublishedPort => {
    // The kernel balances each address family by itself.
    const families = Map.groupBy(port.targets, (one) => one.ip.includes(':'));
    const targets = [...families.values()].flatMap(preferred);
    return targets.length === port.targets.length ? port : { ...port, targets };
  });
  const isLost = (one: RemoteEndpoint): boolean => one.attachments.some(({ ip }) => !isReachable(ip));
  const outOfRotation = (endpoint: RemoteEndpoint): RemoteEndpoint => ({
    ...endpoint,
    attachments: endpoint.attachments.map((one) =>
      isReachable(one.ip) ? one : { ...one, isInRotation: false },
    ),
  });
  const namesOf = derived((all: readonly RemoteEndpoint[]) =>
    all.some(isLost) ? all.map(outOfRotation) : all,
  );
  return {
    isReachable,
    apply: ({ overlay, ...state }) => ({
      ...state,
      services: state.services.map(serviceOf),
      publishedPorts: state.publishedPorts.map(portOf),
      ...(overlay && { overlay: { ...overlay, endpoints: overlay.endpoints.map(namesOf) } }),
    }),
  };
}
