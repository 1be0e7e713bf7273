import { AppError } from '../base/app-error.ts';
import { type Clock, timeout } from '../base/clock.ts';
import { readTextIfThere, removeFile } from '../os/files.ts';
import { killServices } from '../os/node-service.ts';
import {
  commandLineOf,
  hasEnded,
  type ProcessId,
  processId,
  signalProcess,
} from '../os/process-handle.ts';
import { run, signalNumber } from '../os/spawn.ts';
import { configFile } from './haproxy-config.ts';
import { ask } from './master-socket.ts';
import { findHaproxy } from './requirements.ts';

const startMsMax = 30_000;
const againMs = 10;
/** The master reads a line into a buffer of 16 kB. */
const commandsPerLine = 50;
/**
 * A thread's own cache only holds six buffers that have room for 64 kB of headers. Without the shared pools, the others
 * go back to the C library and to the kernel, and each request pays for page faults.
 */
const sharedPools = '-dMglobal';

/** HAProxy's processes: a master, which runs as root and only starts workers, and the workers. */
export class Haproxy {
  readonly socketPath: string;
  readonly #dir: string;
  readonly #clock: Clock;
  #master: ProcessId | null = null;

  constructor({ dir, clock }: { readonly dir: string; readonly clock: Clock }) {
    this.#dir = dir;
    this.#clock = clock;
    this.socketPath = `${dir}/master.sock`;
  }

  /** Also finds one that an earlier daemon has started. */
  async isRunning(): Promise<boolean> {
    if (this.#master !== null && !hasEnded(this.#master)) return true;
    const pid = Number.parseInt((await readTextIfThere(this.#pidFile)) ?? '', 10);
    this.#master = commandLineOf(pid)?.includes(this.#pidFile) === true ? processId(pid) : null;
    return this.#master !== null;
  }

  /** Errors: INGRESS_NO_PROGRAM, INGRESS_PROXY_FAILED. */
  async start(structure: string): Promise<void> {
    await this.kill();
    const socket = `${this.socketPath},mode,600`;
    await this.#run([sharedPools, '-W', '-D', '-S', socket, '-p', this.#pidFile]);
    await this.#whenLoaded(structure, null);
  }

  /** If the files are invalid, the former worker keeps serving. Errors: INGRESS_PROXY_FAILED. */
  async reload(structure: string): Promise<void> {
    const before = { failed: await this.#failedReloads(), pid: (await this.#worker()).pid };
    // The master may close the connection before it answers.
    await ask(this.socketPath, 'reload').catch(() => undefined);
    await this.#whenLoaded(structure, before);
  }

  /** The structure of the configuration that the current worker has: see `ProxyConfig`. */
  async structure(): Promise<string | null> {
    return (await this.#worker()).structure;
  }

  /** The program and libraries that it runs, but that an update has replaced. A reload executes the new ones. */
  async replacedFiles(): Promise<string[]> {
    const maps = await readTextIfThere(`/proc/${this.#master?.pid}/maps`).catch(() => null);
    const found = (maps ?? '').matchAll(/^\S+ r-xp \S+ \S+ (\d+) +(\/.*) \(deleted\)$/gm);
    return Array.from(found, ([, inode, path]) => `${path} (inode ${inode})`);
  }

  /** Sends commands to the current worker, and returns their answers. */
  async tell(commands: readonly string[]): Promise<string> {
    let answers = '';
    for (let index = 0; index < commands.length; index += commandsPerLine) {
      const some = commands.slice(index, index + commandsPerLine);
      answers += await ask(this.socketPath, some.map((one) => `@1 ${one}`).join('; '));
    }
    return answers;
  }

  /** Closes all connections at once. Workers may have survived their master. */
  async kill(): Promise<void> {
    // NOTE: a worker exits when its master dies. It can't be found from then on, although it may still listen.
    await killServices(this.#pidFile, this.#clock);
    if ((await this.isRunning()) && this.#master !== null)
      signalProcess(this.#master, signalNumber('KILL'));
    await killServices(this.#pidFile, this.#clock);
    await removeFile(this.#pidFile);
    this.#master = null;
  }

  get #pidFile(): string {
    return `${this.#dir}/haproxy.pid`;
  }

  async #run(options: readonly string[]): Promise<void> {
    const argv = [await findHaproxy(), ...options, '-f', `${this.#dir}/${configFile}`];
    const { code, stderr } = await run(argv, {
      cwd: this.#dir,
      signal: timeout(this.#clock, startMsMax),
    });
    if (code === 0) return;
    const alerts = [...stderr.matchAll(/^\[ALERT\][^:]*: (.*)$/gm)].map(([, text]) => text);
    throw failure(alerts.slice(0, 2).join(' ') || `exit code ${code}`);
  }

  async #worker(): Promise<{ readonly pid: string | null; readonly structure: string | null }> {
    const info = await ask(this.socketPath, '@1 show info');
    return {
      pid: /^Pid: (\d+)$/m.exec(info)?.[1] ?? null,
      structure: /^description: (\w+)$/m.exec(info)?.[1] ?? null,
    };
  }

  /** `before`: the number of failed reloads, and the worker; null after a start. */
  async #whenLoaded(
    structure: string,
    before: { readonly failed: number; readonly pid: string | null } | null,
  ): Promise<void> {
    const endMs = this.#clock.monotonicMs() + startMsMax;
    // The socket refuses connections while the master executes itself again.
    const orNull = <T>(answer: Promise<T>): Promise<T | null> => answer.catch(() => null);
    for (;;) {
      const worker = await orNull(this.#worker());
      if (worker?.structure === structure && worker.pid !== before?.pid) return;
      const hasFailed = before !== null && ((await orNull(this.#failedReloads())) ?? 0) > before.failed;
      if (hasFailed) await this.#run(['-c']);
      if (hasFailed || this.#clock.monotonicMs() > endMs)
        throw failure('it has not loaded its configuration');
      if (before !== null && this.#master !== null && hasEnded(this.#master))
        throw failure('it has ended');
      await this.#clock.sleep(againMs);
    }
  }

  async #failedReloads(): Promise<number> {
    return Number(/\[failed: (\d+)\]/.exec(await ask(this.socketPath, 'show proc'))?.[1] ?? 0);
  }
}

function failure(reason: string): AppError {
  return new AppError({ code: 'INGRESS_PROXY_FAILED', message: `HAProxy failed: ${reason}` });
}
