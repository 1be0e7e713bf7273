import { isDeepStrictEqual as isSame } from 'node:util';
import type { WireguardEndpoint } from '../../os/wireguard.ts';
import type { Path } from './path-rules.ts';

/** The search for an address at which a peer answers. Its key proves who answers, so any address may be tried. */
export type EndpointSearch = {
  /** Where the peer was last heard from. Every second try goes there, because most breaks heal. */
  readonly home: WireguardEndpoint;
  /** WireGuard's endpoint after the last round. */
  readonly current: WireguardEndpoint;
  readonly tries: number;
  readonly roundsLeft: number;
  /** After how many answers elsewhere the advertised address is tried again; Infinity if it has never worked. */
  readonly returnAfter: number;
};

type Tunnel = {
  readonly path: Path;
  readonly endpoint: WireguardEndpoint;
  readonly hasSession: boolean;
  readonly advertised: WireguardEndpoint;
  readonly others: readonly WireguardEndpoint[];
};

/** WireGuard repeats a handshake after a little more than five seconds. With a session, one probe is enough. */
const handshakeRounds = 6;
const returnFactor = 10;

/** Pure. The caller gives `current` to WireGuard, if that has another endpoint. */
export function searchEndpoint(before: EndpointSearch | undefined, tunnel: Tunnel): EndpointSearch {
  const { path, endpoint, hasSession, advertised, others } = tunnel;
  const returnAfter = before?.returnAfter ?? Infinity;
  const settled = {
    home: endpoint,
    current: endpoint,
    tries: 0,
    roundsLeft: hasSession ? handshakeRounds : 0,
    returnAfter,
  };
  if (path.answers > 0 && isSame(endpoint, advertised)) return { ...settled, returnAfter: returnFactor };
  // If the advertised address still fails, the peer's next packet takes WireGuard back.
  if (path.answers >= returnAfter && others.some((one) => isSame(one, endpoint)))
    return { ...settled, current: advertised, returnAfter: path.answers * returnFactor };
  if (!path.isBroken || path.misses === 0) return settled;
  const search = before ?? settled;
  if (!isSame(endpoint, search.current))
    return { ...settled, tries: search.tries, roundsLeft: handshakeRounds };
  if (search.roundsLeft > 1) return { ...search, roundsLeft: search.roundsLeft - 1 };
  const { home, tries } = search;
  const roundsLeft = hasSession ? 1 : handshakeRounds;
  if (!isSame(endpoint, home)) return { ...search, current: home, roundsLeft };
  const candidates = [advertised, ...others].filter((one) => !isSame(one, home));
  return {
    ...search,
    current: candidates[tries % candidates.length] ?? home,
    tries: tries + 1,
    roundsLeft,
  };
}
