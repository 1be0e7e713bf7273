import { availableParallelism } from 'node:os';
import { AppError, isAppError } from '../base/app-error.ts';
import type { IngressSettings, IngressState } from '../model/ingress.ts';
import { AccessLog } from './access-log.ts';
import { buildConfig, type ProxyConfig, type ProxyHost } from './haproxy-config.ts';
import { Haproxy } from './haproxy.ts';
import { ask } from './master-socket.ts';
import { ProxyFiles } from './proxy-files.ts';
import type { Proxy, ProxyOptions, ProxyStatus } from './proxy.ts';
import { listenAddresses, portError, workerUser } from './requirements.ts';
import { parseServers, serverCommands } from './servers.ts';
import { aroundServerCommands, showWaiting } from './waiting.ts';

const checkMs = 250;
const retryMsMax = 5_000;
const threadsMax = 8;

/** Makes HAProxy match a state. What it has is read from HAProxy itself, so a new daemon adopts it as it is. */
export class NodeProxy implements Proxy {
  readonly settings: IngressSettings;
  readonly #options: ProxyOptions;
  readonly #haproxy: Haproxy;
  readonly #files: ProxyFiles;
  readonly #accessLog: AccessLog;
  #host: ProxyHost | null = null;
  #state: IngressState = { services: [], tls: null };
  /** The configuration that HAProxy is known to match; null: it has to be compared again. */
  #matched: string | null = null;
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
    this.#accessLog = new AccessLog({ ...options, socketPath: this.#haproxy.socketPath });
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

  accessLog(following: AbortSignal | null): AsyncIterable<readonly string[]> {
    return this.#accessLog.lines(following);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelCheck();
    await this.#queue;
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
      if (this.#matched === null || !(await this.#haproxy.isRunning())) await this.apply(this.#state);
      else this.#checkLater();
    };
    this.#cancelCheck();
    const ms = Math.min(checkMs * 2 ** this.#attempts, retryMsMax);
    this.#cancelCheck = this.#options.clock.after(ms, () => void check(), true);
  }

  async #end(): Promise<void> {
    await this.#haproxy.kill();
    await this.#files.remove();
    this.#matched = null;
  }

  async #match({ services, tls }: IngressState): Promise<void> {
    await this.#files.create();
    const certificates = await this.#files.certificates(tls);
    const config = buildConfig(services, certificates, (this.#host ??= await this.#readHost()));
    const text = JSON.stringify([config.structure, config.servers, config.waiting]);
    const isRunning = await this.#haproxy.isRunning();
    if (isRunning && text === this.#matched) return;
    this.#matched = null;
    await this.#files.write(config.files);
    if (!isRunning) await this.#start(config);
    else if ((await this.#haproxy.structure()) !== config.structure) await this.#reload(config);
    await this.#files.removeOtherCertificates(certificates);
    if (await this.#matchServers(config)) this.#matched = text;
  }

  async #start({ structure }: ProxyConfig): Promise<void> {
    await this.#haproxy.kill();
    for (const port of [this.settings.httpPort, this.settings.httpsPort]) {
      const error = await portError(this.settings, port);
      if (error !== null) throw error;
    }
    await this.#haproxy.start(structure);
    this.#options.log.info('ingress.started');
  }

  /** Even if that fails, the worker that keeps serving must not send requests to containers that are gone. */
  async #reload(config: ProxyConfig): Promise<void> {
    try {
      await this.#accessLog.around(() => this.#haproxy.reload(config.structure));
    } catch (error) {
      await this.#matchServers(config).catch(() => undefined);
      throw error;
    }
  }

  /** Returns false if servers remain that can't be deleted yet. */
  async #matchServers({ servers, waiting }: ProxyConfig): Promise<boolean> {
    const missing = async (): Promise<string[]> => {
      const shown = await this.#haproxy.tell(['show servers state', showWaiting]);
      return aroundServerCommands(shown, waiting, serverCommands(parseServers(shown), servers));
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
    return {
      dir: this.#options.dir,
      settings: this.settings,
      addresses: await listenAddresses(this.settings),
      user: await workerUser(),
      threads: Math.min(availableParallelism(), threadsMax),
    };
  }
}
