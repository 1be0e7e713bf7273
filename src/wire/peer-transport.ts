import { createServer } from 'node:http';
import type { IncomingMessage, Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { ConnectionOptions, TlsOptions } from 'node:tls';
import { WebSocket, WebSocketServer } from 'ws';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { PeerFrames, PeerLane } from './peer-frames.ts';
import { joinFrames, laneLimits, peerLanes, splitFrames } from './peer-frames.ts';
import { endWhenSilent, heartbeatMs } from './peer-heartbeat.ts';
import { noMask } from './web-socket.ts';

/** TLS between members: both sides present a certificate, from which `memberOf` reads the member's ID. */
export type PeerSecurity = {
  readonly server: TlsOptions;
  readonly client: ConnectionOptions;
  readonly memberOf: (socket: TLSSocket) => string | null;
};

export type PeerTransportOptions = {
  readonly memberId: string;
  /** Where the others reach this member. Each connection tells it to `onIntroduced` at the other end. */
  readonly address?: string;
  readonly onIntroduced?: (member: string, address: string) => void;
  /** What to try if a member doesn't answer at its address. Its certificate tells whether it was found. */
  readonly otherAddresses?: (address: string) => readonly string[];
  /** Cluster and incarnation: connections from others are rejected. */
  readonly clusterKey: string;
  /** An address for a server of its own, or a server that passes on the connections for `peerPath`. */
  readonly listen: { readonly host: string; readonly port: number } | PeerListener;
  /** null: unencrypted, only for loopback and tests. */
  readonly security: PeerSecurity | null;
  readonly clock: Clock;
  readonly log: Log;
  readonly onFrame: (from: string, frame: Uint8Array) => void;
  /** The interval of heartbeats; changed by tests. */
  readonly heartbeatMs?: number;
  /** The connection to a member was lost. */
  readonly onLost: (member: string) => void;
};

export type UpgradeHandler = (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
export type PeerListener = { readonly onPeer: (handler: UpgradeHandler) => void };

export type PeerTransportHandle = PeerFrames & { readonly port: number };

export const peerPath = '/flotilla/peer';
/** RFC 6455 §7.4.1. */
const protocolError = 1002;
const backoffMs = { first: 50, most: 2000 };
/** Heartbeats without a response; on the other lanes, heartbeats wait behind earlier messages. */
const silentMax: Readonly<Record<PeerLane, number>> = { beat: 4, log: 10, bulk: 15 };

type Peer = {
  readonly address: string;
  /** Where the member has last answered. */
  reachedAt: string;
  readonly lanes: ReadonlyMap<PeerLane, Outgoing>;
};

type Outgoing = {
  socket: WebSocket | null;
  /** Whether the member has proved who it is. */
  isOpen: boolean;
  queued: Uint8Array[];
  isFlushPlanned: boolean;
  /** Attempts since the connection was last open. */
  attempts: number;
  retryMs: number;
  cancelRetry: () => void;
};

/**
 * Sends frames between the managers of a cluster over WebSocket. Every member connects to every other one,
 * with one connection per lane, and only sends on the connections that it opened; so a heartbeat never waits
 * behind entries, nor entries behind a snapshot. Nothing is repeated or stored: what can't be sent now is
 * dropped, and so is what would exceed the queue limit of a slow member.
 */
export async function openPeerTransport(options: PeerTransportOptions): Promise<PeerTransportHandle> {
  const incoming = new Set<WebSocket>();
  const accept = acceptInto(incoming, options);
  const own =
    'onPeer' in options.listen ? null : await listenAlone(options.listen, options.security, accept);
  if ('onPeer' in options.listen) options.listen.onPeer(accept);
  const dialler = new Dialler(options);
  return {
    port: own?.port ?? 0,
    send: (member, lane, frame) => dialler.send(member, lane, frame),
    setPeers: (peers) => dialler.setPeers(peers),
    isOpen: (member) => dialler.isOpen(member),
    close: () => {
      dialler.close();
      for (const socket of incoming) socket.terminate();
      own?.server.close();
    },
  };
}

async function listenAlone(
  listen: { readonly host: string; readonly port: number },
  security: PeerSecurity | null,
  accept: UpgradeHandler,
): Promise<{ readonly server: Server; readonly port: number }> {
  const server =
    security === null
      ? createServer()
      : createTlsServer({ ...security.server, requestCert: true, rejectUnauthorized: true });
  server.on('upgrade', accept);
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(listen.port, listen.host, () => {
      server.off('error', reject);
      resolve();
    });
  });
  // NOTE: a TCP server's address is an object; only pipes have a text.
  const { port } = server.address() as AddressInfo;
  return { server, port };
}

function acceptInto(incoming: Set<WebSocket>, options: PeerTransportOptions): UpgradeHandler {
  const servers = new Map(
    peerLanes.map((lane) => [
      lane,
      new WebSocketServer({
        noServer: true,
        perMessageDeflate: false,
        maxPayload: laneLimits[lane].messageBytesMax,
      }),
    ]),
  );
  return (request, stream, head) => {
    // NOTE: the streams of a TCP server are sockets.
    const socket = stream as Socket;
    // NOTE: from here on, the socket is ours. Without this listener, a reset before the upgrade would crash
    // the process.
    socket.on('error', (error) => options.log.warn('peer.error', { error: error.message }));
    const lane = peerLanes.find((one) => one === request.headers['x-flotilla-lane']);
    const from = request.headers['x-flotilla-member'];
    const server = lane === undefined ? undefined : servers.get(lane);
    const isKnown =
      typeof from === 'string' &&
      request.url === peerPath &&
      request.headers['x-flotilla-cluster'] === options.clusterKey;
    const isProven =
      options.security === null ||
      (socket instanceof TLSSocket && options.security.memberOf(socket) === from);
    if (server === undefined || lane === undefined || !isKnown || !isProven) {
      options.log.warn('peer.refused', {
        from,
        lane,
        isProven,
        cluster: request.headers['x-flotilla-cluster'],
      });
      // NOTE: the client might never close its end.
      socket.end('HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n', () => socket.destroy());
      return;
    }
    server.handleUpgrade(request, socket, head, (connection) => {
      incoming.add(connection);
      const address = request.headers['x-flotilla-address'];
      if (
        typeof address === 'string' &&
        /^[\w.:[\]-]+$/.test(address) &&
        URL.canParse(`ws://${address}`)
      )
        options.onIntroduced?.(from, address);
      // NOTE: twice as long as on the other side, which sends the heartbeats.
      const heard = endWhenSilent(
        connection,
        {
          clock: options.clock,
          everyMs: options.heartbeatMs ?? heartbeatMs,
          silentMax: silentMax[lane] * 2,
        },
        false,
      );
      connection.on('message', (message, isBinary) => {
        heard();
        if (
          isBinary &&
          Buffer.isBuffer(message) &&
          splitFrames(message, (frame) => options.onFrame(from, frame))
        )
          return;
        options.log.warn('peer.error', { from, lane, error: 'a message that cannot be read' });
        connection.removeAllListeners('message');
        connection.close(protocolError);
      });
      connection.on('close', () => incoming.delete(connection));
      connection.on('error', (error) =>
        options.log.warn('peer.error', { from, lane, error: error.message }),
      );
    });
  };
}

class Dialler {
  readonly #options: PeerTransportOptions;
  readonly #peers: Map<string, Peer> = new Map();
  #isClosed = false;

  constructor(options: PeerTransportOptions) {
    this.#options = options;
  }

  setPeers(peers: ReadonlyMap<string, string>): void {
    for (const [member, peer] of this.#peers) {
      if (peers.get(member) === peer.address) continue;
      this.#peers.delete(member);
      for (const lane of peer.lanes.values()) hangUp(lane);
    }
    for (const [member, address] of peers) {
      if (this.#peers.has(member) || address === '') continue;
      const lanes = new Map(
        peerLanes.map((lane): [PeerLane, Outgoing] => [
          lane,
          {
            socket: null,
            isOpen: false,
            queued: [],
            isFlushPlanned: false,
            attempts: 0,
            retryMs: backoffMs.first,
            cancelRetry: () => undefined,
          },
        ]),
      );
      this.#peers.set(member, { address, reachedAt: address, lanes });
      for (const lane of ['beat', 'log'] as const) this.#dial(member, lane);
    }
  }

  isOpen(member: string): boolean {
    return this.#peers.get(member)?.lanes.get('beat')?.isOpen === true;
  }

  send(member: string, lane: PeerLane, frame: Uint8Array): void {
    const outgoing = this.#peers.get(member)?.lanes.get(lane);
    if (outgoing === undefined) return;
    if (outgoing.socket === null) this.#dial(member, lane);
    const waitingBytes = outgoing.isOpen
      ? (outgoing.socket?.bufferedAmount ?? 0)
      : outgoing.queued.reduce((sum, one) => sum + one.length, frame.length);
    if (waitingBytes > laneLimits[lane].queuedBytesMax) return;
    if (!outgoing.isOpen) {
      // NOTE: this lane is opened by its first message, which waits for it; on the other lanes, important
      // messages are repeated.
      if (lane === 'bulk') outgoing.queued.push(frame);
      return;
    }
    outgoing.queued.push(frame);
    if (outgoing.isFlushPlanned) return;
    outgoing.isFlushPlanned = true;
    // All frames from one turn of the event loop are sent together.
    queueMicrotask(() => {
      outgoing.isFlushPlanned = false;
      flush(outgoing, lane);
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const peer of this.#peers.values()) for (const lane of peer.lanes.values()) hangUp(lane);
    this.#peers.clear();
  }

  /** Every second attempt goes where the member has last answered, because it usually returns there. */
  #addressFor({ address, reachedAt }: Peer, attempt: number): string {
    if (attempt % 2 === 1) return reachedAt;
    const taken = [
      this.#options.address,
      ...Array.from(this.#peers.values(), (one) =>
        one.lanes.get('beat')?.isOpen === true ? one.reachedAt : '',
      ),
    ];
    const others = [...new Set([address, ...(this.#options.otherAddresses?.(address) ?? [])])].filter(
      (one) => one !== reachedAt && !taken.includes(one) && URL.canParse(`ws://${one}`),
    );
    return others[(attempt / 2 - 1) % others.length] ?? reachedAt;
  }

  #dial(member: string, lane: PeerLane): void {
    const peer = this.#peers.get(member);
    const outgoing = peer?.lanes.get(lane);
    if (peer === undefined || outgoing === undefined || outgoing.socket !== null || this.#isClosed)
      return;
    // NOTE: a message dials before the timer does. Each timer that stayed would begin its own series of attempts.
    outgoing.cancelRetry();
    const { security, clusterKey, memberId, address = '', clock, onLost } = this.#options;
    const target = this.#addressFor(peer, (outgoing.attempts += 1));
    const socket = new WebSocket(`${security === null ? 'ws' : 'wss'}://${target}${peerPath}`, {
      perMessageDeflate: false,
      maxPayload: 1024,
      handshakeTimeout: 2000,
      generateMask: noMask,
      headers: {
        'x-flotilla-cluster': clusterKey,
        'x-flotilla-member': memberId,
        'x-flotilla-address': address,
        'x-flotilla-lane': lane,
      },
      ...(security === null ? {} : security.client),
    });
    outgoing.socket = socket;
    let raw: Socket | null = null;
    socket.on('upgrade', (response) => {
      raw = response.socket;
    });
    socket.on('open', () => {
      // NOTE: a certificate of this cluster is not sufficient: it must belong to the member that we connected
      // to.
      if (security !== null && !(raw instanceof TLSSocket && security.memberOf(raw) === member)) {
        this.#options.log.warn('peer.other-member', { dialled: member, address: target });
        socket.terminate();
        return;
      }
      outgoing.isOpen = true;
      outgoing.attempts = 0;
      peer.reachedAt = target;
      endWhenSilent(
        socket,
        { clock, everyMs: this.#options.heartbeatMs ?? heartbeatMs, silentMax: silentMax[lane] },
        true,
      );
      outgoing.retryMs = backoffMs.first;
      flush(outgoing, lane);
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      if (outgoing.socket !== socket) return;
      const wasOpen = outgoing.isOpen;
      outgoing.socket = null;
      outgoing.isOpen = false;
      outgoing.queued = [];
      if (wasOpen) onLost(member);
      if (lane === 'bulk' || this.#isClosed) return;
      outgoing.cancelRetry = clock.after(outgoing.retryMs, () => this.#dial(member, lane), true);
      outgoing.retryMs = Math.min(backoffMs.most, outgoing.retryMs * 2);
    });
  }
}

function flush(outgoing: Outgoing, lane: PeerLane): void {
  const frames = outgoing.queued;
  outgoing.queued = [];
  if (!outgoing.isOpen || outgoing.socket?.readyState !== WebSocket.OPEN) return;
  for (const message of joinFrames(frames, laneLimits[lane].messageBytesMax))
    outgoing.socket.send(message);
}

function hangUp(outgoing: Outgoing): void {
  outgoing.cancelRetry();
  const { socket } = outgoing;
  outgoing.socket = null;
  outgoing.isOpen = false;
  socket?.terminate();
}
