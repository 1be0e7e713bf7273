import { formatIp, type Ip } from '../../base/cidr.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { flag, integer, listOf, nullable, object, pair, parseJsonText } from '../../base/shape.ts';
import { type EchoSocket, openEchoSocket } from '../../os/sockets/echo-socket.ts';
import { readTextSync, replaceVolatileSync } from '../../os/sync-files.ts';
import type { WireguardPeer } from '../../os/wireguard.ts';
import type { CheckedOverlay, CheckedPeer } from './checked-overlay.ts';
import { sessionS } from './encryption-rules.ts';
import type { Encryption } from './encryption.ts';
import { type EndpointSearch, searchEndpoint } from './endpoint-rules.ts';
import { factsText } from './facts-text.ts';
import {
  afterRound,
  isSilent,
  newPath,
  type Path,
  peersOfRound,
  probeSizes,
  roundsToDecide,
} from './path-rules.ts';
import { nodeIp } from './ways.ts';

export type PathWatchOptions = {
  readonly linkName: string;
  /** Keeps the results for the next daemon, which would otherwise use a broken path again. */
  readonly file: string;
  readonly encryption: Pick<Encryption, 'peers' | 'setEndpoints'>;
  readonly fullBytesOf: (peer: CheckedPeer, overlay: CheckedOverlay) => number;
  /** A path has broken or recovered, or has another limit or address. */
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly log: Log;
  readonly openSocket?: (linkName: string) => EchoSocket;
};

const roundMs = 1000;
/** How often WireGuard is asked for the addresses of peers that answer. */
const roundsPerLook = 10;
const savedShape = listOf(
  pair(integer, object({ answersProbes: flag, isBroken: flag, limitBytes: nullable(integer) })),
);

/** Pings the other nodes through the tunnel. Their kernels answer, also while their daemons are busy or stopped. */
export class PathWatch {
  readonly #options: PathWatchOptions;
  /** By node number. */
  #paths: Map<number, Path>;
  #saved: string;
  readonly #searches = new Map<number, EndpointSearch>();
  #overlay: CheckedOverlay | null = null;
  #socket: EchoSocket | null = null;
  #asked: readonly CheckedPeer[] = [];
  #round = 0;
  #cancel: (() => void) | null = null;

  constructor(options: PathWatchOptions) {
    this.#options = options;
    this.#saved = readTextSync(options.file) ?? '[]';
    const saved = parseJsonText(savedShape, this.#saved, 'paths');
    this.#paths = new Map(
      saved.kind === 'parsed'
        ? saved.value.map(([number, one]) => [number, { ...newPath, ...one }])
        : [],
    );
  }

  follow(overlay: CheckedOverlay | null): void {
    this.#overlay = overlay;
    if (this.#cancel === null) this.#runLater();
  }

  readonly pathOf = ({ nodeNumber }: Pick<CheckedPeer, 'nodeNumber'>): Path =>
    this.#paths.get(nodeNumber) ?? newPath;

  /** Which of a peer's addresses the tunnel uses. */
  ipOf({ nodeNumber, ip, otherIps }: CheckedPeer): Ip {
    return otherIps.find((one) => one.value === this.#searches.get(nodeNumber)?.home.ip.value) ?? ip;
  }

  silentPeers(): CheckedPeer[] {
    return this.#peers().filter((one) => isSilent(this.pathOf(one)));
  }

  close(): void {
    this.#overlay = null;
    this.#cancel?.();
    this.#socket?.close();
    this.#socket = null;
  }

  #peers(): CheckedPeer[] {
    return this.#overlay?.peers.filter((one) => one.publicKey !== null) ?? [];
  }

  #runLater(): void {
    const { clock, log } = this.#options;
    const sentMs = clock.monotonicMs();
    const run = (): void =>
      void this.#run({ isStalled: clock.monotonicMs() - sentMs > 1.5 * roundMs })
        .catch((error: unknown) => log.error('net.paths', { error: String(error) }))
        .finally(() => this.#runLater());
    const hasWork = this.#overlay !== null && this.#overlay.peers.length + this.#paths.size > 0;
    this.#cancel = hasWork ? clock.after(roundMs, run, true) : null;
  }

  async #run({ isStalled }: { readonly isStalled: boolean }): Promise<void> {
    const { encryption, clock, fullBytesOf, linkName, openSocket = openEchoSocket } = this.#options;
    const needsTunnels =
      this.#round % roundsPerLook === 2 ||
      this.#asked.some((one) => this.pathOf(one).misses >= roundsToDecide - 1);
    const tunnels = needsTunnels ? await encryption.peers() : null;
    const overlay = this.#overlay;
    if (overlay === null) return;
    const socket = (this.#socket ??= openSocket(linkName));
    const replies = socket.replies();
    const before = new Map(this.#asked.map((one) => [one, factsText(this.#resultOf(one))]));
    const moved: WireguardPeer[] = [];
    for (const peer of this.#asked) {
      const answerBytes = replies.get(nodeIp(peer.nodeNumber, overlay.ports).value) ?? 0;
      // Whatever has held up this process may also have held up `wireguard-go`, or the whole machine.
      if (isStalled && answerBytes === 0) continue;
      const tunnel = tunnels?.get(peer.publicKey ?? '');
      const handshakeS = tunnel?.lastHandshakeS ?? 0;
      const handshakeAgeS = handshakeS === 0 ? Infinity : clock.nowMs() / 1000 - handshakeS;
      const round = { answerBytes, handshakeAgeS, fullBytes: fullBytesOf(peer, overlay) };
      this.#paths.set(peer.nodeNumber, afterRound(this.pathOf(peer), round));
      if (tunnel !== undefined)
        moved.push(
          ...this.#search(peer, tunnel, {
            port: overlay.ports.encrypted,
            hasSession: handshakeAgeS <= sessionS,
          }),
        );
    }
    this.#announce(before);
    if (moved.length > 0) await encryption.setEndpoints(moved);
    if (this.#overlay !== null) this.#ask(socket, this.#overlay);
    this.#save();
  }

  /** Out: the peer for WireGuard, if it needs another endpoint. */
  #search(
    peer: CheckedPeer,
    tunnel: WireguardPeer,
    { port, hasSession }: { readonly port: number; readonly hasSession: boolean },
  ): WireguardPeer[] {
    const { endpoint } = tunnel;
    if (endpoint === null) return [];
    const search = searchEndpoint(this.#searches.get(peer.nodeNumber), {
      path: this.pathOf(peer),
      endpoint,
      hasSession,
      advertised: { ip: peer.ip, port },
      others: peer.otherIps.map((ip) => ({ ip, port })),
    });
    this.#searches.set(peer.nodeNumber, search);
    return factsText(search.current) === factsText(endpoint)
      ? []
      : [{ ...tunnel, endpoint: search.current }];
  }

  #ask(socket: EchoSocket, overlay: CheckedOverlay): void {
    const { fullBytesOf } = this.#options;
    // A new peer waits for one round, or both nodes would begin a handshake at once (see `peersToGreetLater`).
    const known = this.#peers().filter((one) => this.#paths.has(one.nodeNumber));
    this.#paths = new Map(this.#peers().map((one) => [one.nodeNumber, this.pathOf(one)]));
    this.#asked = socket.attach() ? peersOfRound(known, (this.#round += 1), this.pathOf) : [];
    for (const peer of this.#asked)
      for (const sizeBytes of probeSizes(this.pathOf(peer), fullBytesOf(peer, overlay)))
        socket.send(nodeIp(peer.nodeNumber, overlay.ports), sizeBytes);
  }

  #resultOf(peer: CheckedPeer): Readonly<Record<string, unknown>> {
    const { isBroken, limitBytes } = this.pathOf(peer);
    return { node: peer.hostname, address: formatIp(this.ipOf(peer)), isBroken, limitBytes };
  }

  #announce(before: ReadonlyMap<CheckedPeer, string>): void {
    const changes = [...before].flatMap(([peer, text]) =>
      factsText(this.#resultOf(peer)) === text ? [] : [this.#resultOf(peer)],
    );
    for (const change of changes) this.#options.log.info('net.path-changed', change);
    if (changes.length > 0) this.#options.onChange();
  }

  #save(): void {
    const text = JSON.stringify([...this.#paths], ['answersProbes', 'isBroken', 'limitBytes']);
    if (text === this.#saved) return;
    this.#saved = text;
    replaceVolatileSync(this.#options.file, text);
  }
}
