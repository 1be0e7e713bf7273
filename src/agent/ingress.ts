import type { TaskFacts } from '../cluster/lower/task-facts.ts';
import type { Proxy } from '../ingress/proxy.ts';
import type {
  CertificateChanges,
  IngressCertificates,
  IngressState,
  RoutedService,
  RouteServer,
} from '../model/ingress/ingress.ts';

type IngressOptions = {
  readonly proxy: Proxy | null;
  readonly nodeId: string;
  readonly defer: (callback: () => void) => void;
  readonly factsOf: (taskId: string) => TaskFacts;
  readonly hasClosedPort: (taskId: string, port: number) => boolean;
};

/** Keeps the node's proxy equal to the routes of its assignment. Changes that arrive together are applied together. */
export class NodeIngress {
  readonly #options: IngressOptions;
  /** null: there is no assignment yet, so a running proxy stays as it is. */
  #services: readonly RoutedService[] | null = null;
  #tls: IngressCertificates | null = null;
  #latest: Promise<void> = Promise.resolve();
  #isShuttingDown = false;
  #isQueued = false;
  #isClosed = false;

  constructor(options: IngressOptions) {
    this.#options = options;
  }

  /** The node knows the state of its own containers earlier than the manager, and also without one. */
  get state(): IngressState {
    const services = (this.#services ?? []).map((service) => ({
      ...service,
      routes: service.routes.map((route) => ({
        ...route,
        servers: route.servers
          .filter((one) => one.isLocalOnly !== true || one.nodeId === this.#options.nodeId)
          .map((one) => this.#asKnownHere(one)),
      })),
    }));
    return { services, tls: this.#tls, ...(this.#isShuttingDown ? { isShuttingDown: true } : {}) };
  }

  /** The proxy keeps serving, but tells load balancers to leave. */
  failHealthPath(): void {
    this.#isShuttingDown = true;
    this.changed();
  }

  follow(services: readonly RoutedService[]): void {
    const hadNone = this.#services?.length === 0;
    this.#services = services;
    if (!hadNone || services.length > 0) this.#queue();
  }

  /** Certificates are not part of the objects that the agent saves, because they have keys. */
  takeCertificates(changes: CertificateChanges | undefined, isWhole: boolean): void {
    if (!isWhole && changes === undefined) return;
    const { certificates = [], gone = [], acmeThumbprint = null } = changes ?? {};
    const kept = isWhole ? [] : (this.#tls?.certificates ?? []).filter((one) => !gone.includes(one.id));
    void this.setCertificates({ certificates: [...kept, ...certificates], acmeThumbprint });
  }

  setCertificates(tls: IngressCertificates): Promise<void> {
    this.#tls = tls;
    this.changed();
    return this.whenApplied();
  }

  /** A container of this node has started or ended, is being withdrawn, or has another health. */
  changed(): void {
    if ((this.#services?.length ?? 0) > 0) this.#queue();
  }

  /** Resolves when the proxy has applied all changes up to now, or has failed to: see `Proxy.status`. */
  whenApplied(): Promise<void> {
    return this.#latest;
  }

  /** See `Proxy.command`. */
  async command(line: string): Promise<string> {
    return (await this.#options.proxy?.command(line)) ?? '';
  }

  /** The proxy keeps running. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#latest;
    await this.#options.proxy?.close();
  }

  #queue(): void {
    const { proxy, defer } = this.#options;
    if (proxy === null || this.#isQueued || this.#isClosed) return;
    this.#isQueued = true;
    this.#latest = this.#latest.then(async () => {
      await new Promise<void>((resolve) => defer(resolve));
      this.#isQueued = false;
      await proxy.apply(this.state);
    });
  }

  #asKnownHere(assigned: RouteServer): RouteServer {
    if (assigned.nodeId !== this.#options.nodeId || assigned.state === 'leaving') return assigned;
    const { taskId, port, formerPort = port } = assigned;
    const server = this.#options.hasClosedPort(taskId, port)
      ? { ...assigned, port: formerPort }
      : assigned;
    const { isRunning, isHealthy } = this.#options.factsOf(server.taskId);
    const isListening = isRunning && !this.#options.hasClosedPort(server.taskId, server.port);
    if (isListening && isHealthy) return { ...server, state: 'serving' };
    if (isListening && server.state !== 'coming') return { ...server, state: 'running' };
    return server.state === 'coming' ? server : { ...server, state: 'idle' };
  }
}
