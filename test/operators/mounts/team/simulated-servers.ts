import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import type { Dispatch } from '../../../../src/actions/dispatch.ts';
import { createClient } from '../../../../src/api/client.ts';
import { derived } from '../../../../src/base/derived.ts';
import { run } from '../../../../src/cli/run.ts';
import { decideRestore } from '../../../../src/cluster/decide/restore.ts';
import { pauseBackups } from '../../../../src/cluster/schedules/pause-backups.ts';
import { applyChanges } from '../../../../src/cluster/state/apply.ts';
import type { View } from '../../../../src/cluster/state/view.ts';
import type { Change } from '../../../../src/model/transaction.ts';
import { isUp } from '../../../../src/model/container.ts';
import { nativeRoutes } from '../../../../src/server/native-routes.ts';
import type { HttpTransport } from '../../../../src/wire/http-client.ts';
import { type Crash, type Host, hosts, type Servers } from '../../../lab/mounts/team/servers.ts';
import { Cluster } from '../../cluster.ts';
import { machinesByName } from '../../directories.ts';
import { emptyRepository } from '../../fake-restic.ts';
import type { Machine } from '../../machine.ts';
import { files, hostPaths, syncedFiles } from '../../memory-files.ts';
import { epochMs } from '../../process.ts';
import { SharedStore } from '../../shared-store.ts';
import { dispatchOn } from '../../releases/fake-process.ts';
import { respond } from '../../respond.ts';
import { disks, pathOn, WorldWithDisks } from '../disks.ts';
import { transfersOnDisk } from '../transfers.ts';
import { registry, resetRegistry } from './images.ts';
import { Programs } from './programs.ts';
import { terminal } from './terminal.ts';

const waitMsMax = 600_000;
const routesOf = derived((dispatch: Dispatch) =>
  nativeRoutes(dispatch, { via: 'socket', nodeId: dispatch.context.nodeId }),
);

/** The machines of a team in the simulator. A command runs in this process, with the variables of its shell. */
export class SimulatedServers implements Servers {
  readonly backupUrl = 'rest:https://backups.test';
  readonly #world: WorldWithDisks;
  readonly #hosts = new Map<string, { machine: Machine; programs: Programs; cluster: Cluster }>();
  readonly #stores = new Map<Host, View>();
  #machineCount = 0;

  static async open(seed: number): Promise<SimulatedServers> {
    emptyRepository();
    resetRegistry();
    for (const one of [files, syncedFiles, machinesByName]) one.clear();
    disks.dir = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-team-')));
    const servers = new SimulatedServers(seed);
    await servers.wait(100);
    return servers;
  }

  private constructor(seed: number) {
    this.#world = new WorldWithDisks(seed);
    for (const host of hosts) this.#install(host);
  }

  /** `saved`: the state of a store that the new machine restores. */
  #install(host: Host, saved?: View): void {
    const started = ({ id }): void => this.#hosts.get(host).programs.start(id);
    const cluster = new Cluster(this.#world, { started, finished: () => undefined });
    const machineCount = this.#machineCount++;
    Object.assign(cluster, { dir: disks.dir, registry, transfersOf: transfersOnDisk, machineCount });
    const machine = cluster.newMachine();
    if (saved !== undefined) {
      const view = restoredView(saved, machine, epochMs + Math.floor(this.#world.nowMs));
      cluster.store = new SharedStore(this.#world, { view, incarnation: this.#machineCount });
    }
    mkdirSync(pathOn(machine.name, '/'), { recursive: true });
    this.#hosts.set(host, { machine, programs: new Programs(machine), cluster });
    hostPaths.run(machine.binds, () => cluster.begin(machine));
  }

  async backUpStore(host: Host): Promise<void> {
    this.#stores.set(host, this.#hosts.get(host).cluster.store.log.view());
  }

  async replace(host: Host): Promise<void> {
    const { machine, cluster } = this.#hosts.get(host);
    hostPaths.run(machine.binds, () => cluster.discard(machine));
    await this.wait(1_000);
    this.#install(host, this.#stores.get(host));
    await this.wait(1_000);
  }

  dirOn: Servers['dirOn'] = (host) => pathOn(this.#hosts.get(host).machine.name, '/home');

  type: Servers['type'] = async ({ host, home, dir }, args, input = '', crash) => {
    const [env, cwd] = [process.env, process.cwd()];
    const printed = { output: '', stdout: '' };
    terminal.commandCount += 1;
    // A command that a crash has ended never removes its own.
    for (const name of ['SIGINT', 'SIGTERM']) process.removeAllListeners(name);
    terminal.print = (fd, text) => {
      printed.output += text;
      if (fd === 1) printed.stdout += text;
    };
    process.env = {
      PATH: env['PATH'],
      HOME: home,
      DOCKER_CONFIG: `${home}/.docker`,
      FLOTILLA_RUN: `${home}/run`,
    };
    process.chdir(dir);
    Object.defineProperty(process, 'stdin', { value: Readable.from([Buffer.from(input)]) });
    try {
      const crashMs = this.#world.nowMs + (crash?.afterMs ?? Infinity);
      const work = (connect: typeof terminal.connect) => {
        terminal.connect = connect;
        return run(args);
      };
      const code = await this.#complete(host, work, crashMs);
      if (crash !== undefined) await this.#crash(crash);
      return { isOk: code === 0, ...printed };
    } catch (error) {
      throw new Error(`${error.message}\n$ flotilla ${args.join(' ')}\n${printed.output}`, {
        cause: error,
      });
    } finally {
      process.env = env;
      process.chdir(cwd);
    }
  };

  call: Servers['call'] = (host, work) =>
    this.#complete(host, (connect) => work(createClient(connect())));

  running: Servers['running'] = async (host) => {
    const { machine, programs } = this.#hosts.get(host);
    return machine.engine.containers
      .list()
      .filter(isUp)
      .map(({ id, pid, labels }) => ({
        id,
        application: labels['com.docker.compose.project'],
        service: labels['com.docker.compose.service'],
        process: `${id} ${pid}`,
        files: programs.filesOf(id),
        mounts: machine.engine.containers
          .mounts(id)
          .map((one) => one.target + (one.kind === 'volume' ? `=${one.volumeName}` : '')),
      }));
  };

  exec: Servers['exec'] = async (host, id, argv) => {
    const { code, output } = this.#hosts.get(host).programs.run(id, { argv });
    return { isOk: code === 0, output };
  };

  wait(ms: number): Promise<void> {
    return this.#world.pass(ms);
  }

  async close(): Promise<void> {
    if (process.env['VERBOSE'] === '2') console.log(this.#world.trace.map((one) => one.text).join('\n'));
    rmSync(disks.dir, { recursive: true });
  }

  async #crash({ host, isPowerCut }: Crash): Promise<void> {
    const { machine, cluster } = this.#hosts.get(host);
    hostPaths.run(machine.binds, () => {
      if (isPowerCut) machine.cutPower();
      cluster.restart(machine);
    });
    await this.#world.pass(waitMsMax, () => cluster.leader !== null);
  }

  /** Time only passes while the work waits for a daemon. At `crashMs`, the work is left as it is. */
  async #complete<T>(
    host: Host,
    work: (connect: typeof terminal.connect) => Promise<T>,
    crashMs = Infinity,
  ): Promise<T> {
    const world = this.#world;
    const calls = { openCount: 0, ended: new AbortController() };
    const connect = (name: string = host) =>
      transportTo(this.#hosts.get(name.split('.')[0]).machine, calls);
    const result = hostPaths.run(this.#hosts.get(host).machine.binds, () => work(connect));
    void Promise.allSettled([result]).then(() => calls.ended.abort());
    const { signal } = calls.ended;
    const untilMs = Math.min(world.nowMs + waitMsMax, crashMs);
    while (!signal.aborted && world.failure === null && world.nowMs < untilMs)
      if (calls.openCount === 0) await setTimeout(1);
      else await world.pass(untilMs - world.nowMs, () => signal.aborted || calls.openCount === 0);
    if (!signal.aborted && world.failure === null && world.nowMs >= crashMs) return undefined;
    if (!signal.aborted || world.failure !== null) throw new Error(world.failure?.message ?? 'it hangs');
    return result;
  }
}

/** What `store restore` makes of a state. */
function restoredView(saved: View, { nodeId, name }: Machine, nowMs: number): View {
  const after = (view: View, changes: readonly Change[]): View =>
    applyChanges(view, { revision: view.revision, timeMs: nowMs, changes }).view;
  const own = { nodeId, hostname: name };
  const options = { own, memberId: nodeId, addresses: new Map(), waitMs: 0, incarnation: 1, nowMs };
  const view = after(saved, decideRestore(saved, options));
  return after(view, pauseBackups(view, nowMs));
}

function transportTo(
  machine: Machine,
  calls: { openCount: number; ended: AbortController },
): HttpTransport {
  const { process, binds } = machine;
  const server = {
    routes: routesOf(dispatchOn(machine)),
    log: dispatchOn(machine).context.log,
    connect: () => process.connect(process),
    onEnd: () => void (calls.openCount -= 1),
  };
  return async (request) => {
    calls.openCount += 1;
    // `backup run` pauses between these calls.
    await process.clock.sleep(request.target === '/v1/backup-schedules' ? 200 : 1);
    const signal = AbortSignal.any([calls.ended.signal, request.signal ?? calls.ended.signal]);
    const response = await hostPaths.run(binds, () => respond({ ...request, signal }, server));
    // The daemon's work goes on whenever the client reads, and has to find the daemon's disk then.
    const chunks = response.body[Symbol.asyncIterator]();
    const next = chunks.next.bind(chunks);
    chunks.next = () => hostPaths.run(binds, next);
    return response;
  };
}
