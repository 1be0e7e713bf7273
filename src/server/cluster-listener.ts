import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { kernelHasIpv6 } from '../os/sysctl.ts';
import { codeOf } from '../wire/http-client.ts';
import { type ApiServer, createApiServer, type Route } from '../wire/http-server.ts';
import { createNodeServer, type NodeAddress } from '../wire/node-tls.ts';
import { type PeerListener, peerPath, type UpgradeHandler } from '../wire/peer-transport.ts';
import { isWildcard, managerAddress } from '../membership/addresses.ts';
import type { OwnMembership } from '../membership/membership.ts';

const listenRetryMs = 1_000;

/**
 * Accepts a manager's connections from other nodes: from members of the store, sessions of agents, and API
 * calls. Calls wait until there are routes.
 */
export class ClusterListener implements PeerListener {
  readonly #api: ApiServer;
  /** For this manager's calls to itself, if it listens on a single address: the machine may lose that one. */
  readonly #loopback = createServer({ noDelay: true }, (socket) => this.#api.accept(socket));
  #peer: UpgradeHandler | null = null;
  #cancelRetry = (): void => undefined;

  private constructor(membership: OwnMembership, log: Log) {
    const { server, remoteEndOf, replaceCredentials } = createNodeServer(membership.now.credentials);
    membership.onChange(({ credentials }) => replaceCredentials(credentials));
    this.#api = createApiServer({
      server,
      remoteOf: remoteEndOf,
      routes: null,
      log,
      takeUpgrade: (request, socket, head) => {
        if (request.url !== peerPath || this.#peer === null) return false;
        this.#peer(request, socket, head);
        return true;
      },
    });
  }

  static async open(membership: OwnMembership, clock: Clock, log: Log): Promise<ClusterListener> {
    const listener = new ClusterListener(membership, log);
    const { listenAddress } = membership.now;
    const given = managerAddress(listenAddress);
    const address = given.host === '::' && !kernelHasIpv6() ? { ...given, host: '0.0.0.0' } : given;
    try {
      await listener.#api.listen(address);
    } catch (error) {
      if (codeOf(error) !== 'EADDRNOTAVAIL') throw error;
      log.error('cluster.not-listening', {
        code: 'DAEMON_ADDRESS_UNCLEAR',
        message: `other nodes can't connect until this machine has the address ${address.host} again`,
      });
      listener.#listenLater(address, clock);
    }
    const port = isWildcard(address) ? address.port : await listener.#listenOnLoopback();
    membership.setLoopbackAddress(`127.0.0.1:${port}`);
    return listener;
  }

  #listenLater(address: NodeAddress, clock: Clock): void {
    const listen = (): void =>
      void this.#api.listen(address).catch(() => this.#listenLater(address, clock));
    this.#cancelRetry = clock.after(listenRetryMs, listen, true);
  }

  /** Returns the port. */
  async #listenOnLoopback(): Promise<number> {
    await once(this.#loopback.listen(0, '127.0.0.1'), 'listening');
    // NOTE: a TCP server's address is an object; only pipes have a text.
    return (this.#loopback.address() as AddressInfo).port;
  }

  readonly onPeer = (handler: UpgradeHandler): void => {
    this.#peer = handler;
  };

  serve(routes: readonly Route[]): void {
    this.#api.replaceRoutes(routes);
  }

  /** Cuts off agents and calls; the connections of the store's members stay. */
  pause(): void {
    this.#api.replaceRoutes(null);
  }

  close(): Promise<void> {
    this.#cancelRetry();
    this.#loopback.close();
    return this.#api.close();
  }
}

/** Errors: DAEMON_ADDRESS_UNCLEAR if it can't listen on this address. */
export async function checkListen(address: string): Promise<void> {
  const probe = createServer();
  try {
    await once(probe.listen(managerAddress(address)), 'listening');
  } catch (cause) {
    throw new AppError({
      code: 'DAEMON_ADDRESS_UNCLEAR',
      message: `this node cannot listen at ${address}: ${codeOf(cause)}`,
      hint: 'another port: --listen-addr 0.0.0.0:2378',
      cause,
    });
  } finally {
    probe.close();
  }
}
