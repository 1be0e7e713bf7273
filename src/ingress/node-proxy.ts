import { availableParallelism, networkInterfaces } from 'node:os';
import { AppError, isAppError } from '../base/app-error.ts';
import type { IngressSettings, IngressState } from '../model/ingress/ingress.ts';
import type { RouteHistory } from '../model/problems/route-history.ts';
import { innerAddressOf } from '../os/rootless/inner-address.ts';
import { AccessLog } from './access-log.ts';
import { buildConfig, type ProxyConfig, type ProxyHost } from './haproxy-config.ts';
import { Haproxy } from './haproxy.ts';
import { HealthWatch } from './health-watch.ts';
import { ask } from './master-socket.ts';
import { ProxyFiles } from './proxy-files.ts';
import type { NewLines, Proxy, ProxyOptions, ProxyStatus } from './proxy.ts';
import { hostPortsFor, listenAddresses, portError, workerUser } from './requirements.ts';
import { RouteWatch } from './route-watch.ts';
import { parseServers, serverCommands, withReachableServers } from './servers.ts';
import { aroundServerCommands, showWaiting } from './waiting.ts';
import { UiSocket } from './ui-socket.ts';
import { Lingering } from './lingering.ts';
import { showVersions, withVersionCommands } from './versions.ts';

const checkMs = 250;
const retryMsMax = 5_000;
const updateCheckMs = 60_000;
const threadsMax = 8;

/** Makes HAProxy match a state. What it has is read from HAProxy itself, so a new daemon adopts it as it is. */
export class NodeProxy implements Proxy {
  readonly settings: IngressSettings;
  readonly #options: ProxyOptions;
  readonly #haproxy: Haproxy;
  readonly #files: ProxyFiles;
  readonly #accessLog: AccessLog;
  readonly #uiSocket: UiSocket;
  readonly #watch: RouteWatch;
  readonly #health: HealthWatch;
  readonly #lingering = new Lingering();
  #host: ProxyHost | null = null;
  #state: IngressState = { services: [], tls: null };
  /** The configuration that HAProxy is known to match; null: it has to be compared again. */
  #matched: string | null = null;
  #updateCheckedMs = -Infinity;
  /** The files for which it was last reloaded, so that a reload that does not help is not repeated. */
  #replaced = '';
  #error: AppError | null = null;
  /** Since the last run that left nothing to do. */
  #attempts = 0;
  #queue: Promise<void> = Promise.resolve();
  #cancelCheck = (): void => undefined;
  #isClosed = false;

  constructor(options: ProxyOptions) {
    this.settings = options.settings;
    this.#options = options;
    this.#haproxy = new Haproxy(options);
    this.#files = new ProxyFiles(options);
    this.#uiSocket = new UiSocket(options.dir, options.acceptUi ?? ((socket) => socket.destroy()));
    this.#accessLog = new AccessLog({ ...options, socketPath: this.#haproxy.socketPath });
    this.#watch = new RouteWatch(options.clock, (line) => this.command(line));
    this.#health = new HealthWatch({
      ...options,
      services: () => this.#state.services,
      tell: async (commands) => ((await this.#haproxy.isRunning()) ? this.#haproxy.tell(commands) : ''),
      onSilent: () => this.#replace(),
    });
    options.paths?.onChange(() => {
      if (!this.#isClosed && this.#state.services.length > 0) void this.apply(this.#state);
    });
  }

  apply(state: IngressState): Promise<void> {
    this.#state = state;
    return (this.#queue = this.#queue.then(() => this.#run()));
  }

  remove(): Promise<void> {
    return this.apply({ services: [], tls: null });
  }

  async status(): Promise<ProxyStatus> {
    await this.#queue;
    return { isRunning: await this.#haproxy.isRunning(), error: this.#error };
  }

  async command(line: string): Promise<string> {
    await this.#queue;
    return (await this.#haproxy.isRunning()) ? ask(this.#haproxy.socketPath, line) : '';
  }

  history(): Promise<readonly RouteHistory[]> {
    return Promise.resolve(this.#watch.history());
  }

  accessLog(following: AbortSignal | null): AsyncIterable<readonly string[]> {
    return this.#accessLog.lines(following);
  }

  accessLogAfter(mark: string): Promise<NewLines> {
    return this.#accessLog.after(mark);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelCheck();
    await this.#queue;
    this.#watch.stop();
    this.#uiSocket.close();
    await this.#health.close();
  }

  /** It doesn't wait for its turn, because the work in the queue waits for the proxy that hangs. */
  #replace(): void {
    const { log } = this.#options;
    log.error('ingress.hangs', { message: 'HAProxy does not answer, and is replaced' });
    void this.#haproxy.kill().then(
      () => (this.#isClosed ? undefined : this.apply(this.#state)),
      (error: unknown) => log.error('ingress.not-replaced', { error: String(error) }),
    );
  }

  async #run(): Promise<void> {
    this.#cancelCheck();
    try {
      await (this.#state.services.length === 0 ? this.#end() : this.#match(this.#state));
      this.#error = null;
    } catch (cause) {
      const error = isAppError(cause)
        ? cause
        : new AppError({
            code: 'INGRESS_PROXY_FAILED',
            message: `the proxy failed: ${String(cause)}`,
            cause,
          });
      if (error.message !== this.#error?.message)
        this.#options.log.error('ingress.not-applied', { code: error.code, message: error.message });
      this.#error = error;
      this.#matched = null;
    }
    this.#attempts = this.#matched === null ? this.#attempts + 1 : 0;
    if (this.#state.services.length > 0 || this.#error !== null) this.#checkLater();
  }

  /** Nothing tells a process about the end of one that is not its child. */
  #checkLater(): void {
    if (this.#isClosed) return;
    const check = async (): Promise<void> => {
      const isDue =
        this.#matched === null || this.#lingering.taskIds.length > 0 || this.#isUpdateCheckDue();
      if (isDue || !(await this.#haproxy.isRunning())) await this.apply(this.#state);
      else this.#checkLater();
    };
    this.#cancelCheck();
    const ms = Math.min(checkMs * 2 ** this.#attempts, retryMsMax);
    this.#cancelCheck = this.#options.clock.after(ms, () => void check(), true);
  }

  async #end(): Promise<void> {
    this.#watch.stop();
    this.#health.stop();
    this.#uiSocket.close();
    await this.#haproxy.kill();
    await this.#forward([]);
    await this.#files.remove();
    this.#matched = null;
  }

  async #match({ services, tls, isShuttingDown = false }: IngressState): Promise<void> {
    if (!this.#isClosed) this.#watch.start();
    if (!this.#isClosed) this.#health.start();
    await this.#files.create();
    if (services.some(({ routes }) => routes[0]?.isUi === true)) await this.#uiSocket.open();
    else this.#uiSocket.close();
    const certificates = await this.#files.certificates(tls);
    const isReachable = this.#options.paths?.isReachable ?? (() => true);
    const reachable = services.map((one) => ({
      ...one,
      routes: one.routes.map((route) => withReachableServers(route, isReachable)),
    }));
    this.#host ??= await this.#readHost();
    const served = this.#lingering.addTo(reachable, this.#options.clock.monotonicMs());
    const lingering = this.#lingering.taskIds;
    const lease = this.#health.firstLease;
    const config = buildConfig(served, certificates, {
      ...this.#host,
      isShuttingDown,
      lingering,
      lease,
    });
    const text = JSON.stringify([config.structure, config.servers, config.waiting, config.versions]);
    const isRunning = await this.#haproxy.isRunning();
    const isUpdated = isRunning && (await this.#isUpdated());
    if (isRunning && !isUpdated && text === this.#matched) return;
    this.#matched = null;
    await this.#files.write(config.files);
    if (!isRunning) await this.#start(config);
    else if (isUpdated || (await this.#haproxy.structure()) !== config.structure)
      await this.#reload(config);
    await this.#forward([this.settings.httpPort, this.settings.httpsPort]);
    await this.#files.removeOtherCertificates(certificates);
    await this.#files.removeOtherPages(config.files);
    if (await this.#matchServers(config)) this.#matched = text;
  }

  /** Without root, the proxy listens in the daemon's namespace. Exactly these ports of the host lead there. */
  async #forward(ports: readonly number[]): Promise<void> {
    const { hostPorts } = this.#options;
    const [refused] = (await hostPorts?.set('routes', await hostPortsFor(this.settings, ports))) ?? [];
    if (refused !== undefined) throw refused.error;
  }

  #isUpdateCheckDue(): boolean {
    return this.#options.clock.monotonicMs() - this.#updateCheckedMs >= updateCheckMs;
  }

  /** Whether a new version of HAProxy or of one of its libraries was installed. */
  async #isUpdated(): Promise<boolean> {
    if (!this.#isUpdateCheckDue()) return false;
    this.#updateCheckedMs = this.#options.clock.monotonicMs();
    const files = (await this.#haproxy.replacedFiles()).join(', ');
    if (files === '' || files === this.#replaced) return false;
    this.#replaced = files;
    this.#options.log.info('ingress.updated', { files });
    return true;
  }

  async #start({ structure }: ProxyConfig): Promise<void> {
    await this.#haproxy.kill();
    for (const port of [this.settings.httpPort, this.settings.httpsPort]) {
      const error = await portError(this.#options, port);
      if (error !== null) throw error;
    }
    await this.#health.around(() => this.#haproxy.start(structure));
    this.#options.log.info('ingress.started');
  }

  /** Even if that fails, the worker that keeps serving must not send requests to containers that are gone. */
  async #reload(config: ProxyConfig): Promise<void> {
    try {
      await this.#health.around(() =>
        this.#accessLog.around(() => this.#haproxy.reload(config.structure)),
      );
    } catch (error) {
      await this.#matchServers(config).catch(() => undefined);
      throw error;
    }
  }

  /** Returns false if servers remain that can't be deleted yet. */
  async #matchServers({ servers, waiting, versions }: ProxyConfig): Promise<boolean> {
    const missing = async (): Promise<string[]> => {
      const shown = await this.#haproxy.tell(['show servers state', showWaiting, showVersions]);
      const ofServers = serverCommands(parseServers(shown), servers);
      return aroundServerCommands(shown, waiting, withVersionCommands(shown, versions, ofServers));
    };
    const commands = await missing();
    if (commands.length === 0) return true;
    const answers = await this.#haproxy.tell(commands);
    const left = await missing();
    const refused = left.find((one) => !one.startsWith('del server '));
    if (refused === undefined) return left.length === 0;
    throw new AppError({
      code: 'INGRESS_PROXY_FAILED',
      message: `HAProxy refused \`${refused}\`: ${answers.replace(/\s+/g, ' ').trim().slice(0, 300)}`,
    });
  }

  async #readHost(): Promise<ProxyHost> {
    const addresses = await listenAddresses(this.settings);
    return {
      dir: this.#options.dir,
      settings: this.settings,
      addresses: this.#options.hostPorts ? addresses.map(innerAddressOf) : addresses,
      ownAddresses: Object.values(networkInterfaces()).flatMap((some = []) =>
        some.map((one) => one.address),
      ),
      user: await workerUser(),
      threads: Math.min(availableParallelism(), threadsMax),
    };
  }
}
