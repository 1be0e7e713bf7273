import { closeSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isWithin } from '../../../src/base/absolute-path.ts';
import { isUp } from '../../../src/model/container.ts';
import { openHostPath } from '../../../src/os/paths/own-dir.ts';
import { type Layout, type Mount, otherCheckouts, repositoryDir } from '../../lab/mounts/layout.ts';
import type { Caller, Machines, Outcome, Visit } from '../../lab/mounts/machines.ts';
import type { Write } from '../../lab/mounts/probe.ts';
import { Cluster } from '../cluster.ts';
import { runCommand } from '../command.ts';
import { machinesByName } from '../directories.ts';
import { emptyRepository } from '../fake-restic.ts';
import type { Container, Machine } from '../machine.ts';
import { files } from '../memory-files.ts';
import { epochMs } from '../process.ts';
import { publish } from '../registry.ts';
import { clientOn } from '../releases/fake-process.ts';
import { disks, pathOn, WorldWithDisks } from './disks.ts';
import { look, type Mounted, write } from './mounted.ts';
import { transfersOnDisk } from './transfers.ts';

const waitMsMax = 300_000;

/** The machines of a story in the simulator. A container has what its agent has told the engine to mount. */
export class SimulatedMachines implements Machines {
  readonly repositoryUrl = 'https://git.test/repo.git';
  readonly lacksRollback = false;
  #cluster: Cluster;
  #server: Machine;
  readonly #seed: number;
  /** By container and target. */
  readonly #mounted = new Map<string, Map<string, Mounted>>();

  static async open({ ways }: Layout, seed: number): Promise<SimulatedMachines> {
    emptyRepository();
    disks.dir = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-mounts-')));
    disks.isClientOnServer = ways.includes('shell');
    const machines = new SimulatedMachines(seed);
    await machines.#install();
    return machines;
  }

  private constructor(seed: number) {
    this.#seed = seed;
  }

  async #install(): Promise<void> {
    files.clear();
    machinesByName.clear();
    mkdirSync(pathOn('n1', '/'), { recursive: true });
    const witness = { started: (one: Container) => this.#start(one), finished: () => undefined };
    this.#cluster = new Cluster(new WorldWithDisks(this.#seed), witness);
    this.#cluster.dir = disks.dir;
    publish(this.#cluster.registry, {
      name: 'busybox',
      tag: 'latest',
      version: 1,
      behaviour: 'serves',
      volumes: [],
    });
    this.#cluster.transfersOf = transfersOnDisk;
    this.#server = this.#cluster.begin();
    await this.#cluster.world.pass(100);
  }

  onDisk(path: string): string {
    const isUsers = [repositoryDir, ...Object.values(otherCheckouts)].some((one) => isWithin(one, path));
    return isUsers ? disks.dir + path : pathOn('n1', path);
  }

  async run(args: readonly string[], { dir = '', isRemote, token }: Caller = {}): Promise<Outcome> {
    const lines: string[] = [];
    const outcome = await runCommand(this.#cluster, {
      cwd: disks.dir + dir,
      remoteHost: isRemote === true ? 'server' : undefined,
      token,
      machine: this.#server,
      line: args.map((one) => `'${one}'`).join(' '),
      msMax: waitMsMax,
      onLine: (line) => void lines.push(line),
      onError: ({ code, message, hint }) => void lines.push(`error ${code}: ${message}`, hint ?? ''),
    });
    const { failure } = this.#cluster.world;
    const output = lines.join('\n');
    if (failure !== null || outcome === 'waiting')
      throw new Error(`${args.join(' ')}: ${failure?.message ?? 'it hangs'}\n${output}`);
    // The story knows the paths of a restore without the directory that has them.
    const isOk = outcome === 'ok';
    return { isOk, output: isOk ? output.replaceAll(`${disks.dir}/srv/`, '/srv/') : output };
  }

  call: Machines['call'] = async (work) => {
    let isOver = false;
    const result = work(clientOn(this.#server, new AbortController().signal));
    void Promise.allSettled([result]).then(() => (isOver = true));
    await this.#cluster.world.pass(waitMsMax, () => isOver);
    if (!isOver) throw new Error(this.#cluster.world.failure?.message ?? 'the call hangs');
    return result;
  };

  async visit(
    service: string,
    mounts: readonly Mount[],
    writes: readonly Write[],
  ): Promise<Visit | null> {
    const find = (): Container | undefined =>
      [...this.#cluster.machines]
        .flatMap((one) => one.runningContainers)
        .find((one) => one.service === service);
    if (find() === undefined) await this.#cluster.world.pass(waitMsMax, () => find() !== undefined);
    const container = find();
    if (container === undefined) return null;
    const { id, machine } = container;
    const { environment, user } = machine.engine.containers.spec(id);
    const mounted = this.#mounted.get(id);
    return {
      process: `${id} ${machine.engine.containers.get(id).pid}`,
      variables: [environment['CODE'], environment['PASSWORD']],
      seen: mounts.map((one) => look(mounted, one)),
      couldWrite: writes.map((one) => write(mounted, one, { user, nowMs: this.nowMs() })),
    };
  }

  /** The simulator can't attach to a container. */
  async runOnce(service: string, given: Write, caller: Caller): Promise<Outcome> {
    const begun = await this.run(
      ['compose', '-p', 'app', 'run', '-d', '--name', 'once', service],
      caller,
    );
    if (!begun.isOk) return begun;
    const visit = await this.visit(service, [], [given]);
    const removed = await this.run(['rm', '-f', 'once']);
    return {
      isOk: visit?.couldWrite[0] === true && removed.isOk,
      output: begun.output + removed.output,
    };
  }

  wait(ms: number): Promise<void> {
    return this.#cluster.world.pass(ms);
  }

  nowMs(): number {
    return epochMs + this.#cluster.world.nowMs;
  }

  async grow(): Promise<void> {
    await this.#cluster.init(this.#server);
    await this.#cluster.world.pass(500);
    await this.#cluster.join('worker');
    await this.#cluster.join('worker');
    await this.#untilReady();
  }

  async reboot(): Promise<void> {
    for (const machine of this.#cluster.machines) machine.cutPower();
    for (const machine of this.#cluster.machines) this.#cluster.start(machine);
    await this.#untilReady();
  }

  async replaceServers(): Promise<void> {
    for (const machine of this.#cluster.machines) machine.cutPower();
    const outliving = ['restic', ...(disks.isClientOnServer ? [] : ['srv'])];
    for (const name of readdirSync(disks.dir))
      if (!outliving.includes(name)) rmSync(join(disks.dir, name), { recursive: true });
    await this.#install();
  }

  async close(): Promise<void> {
    if (process.env['VERBOSE'] === '2')
      console.log(this.#cluster.world.trace.map((one) => one.text).join('\n'));
    for (const id of this.#mounted.keys()) this.#unmount(id);
    rmSync(disks.dir, { recursive: true });
  }

  async #untilReady(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.world.pass(2_000);
    await cluster.world.pass(waitMsMax, () =>
      cluster.machines.values().every((one) => cluster.nodeOf(one)?.status === 'ready'),
    );
  }

  #start({ id, machine: { name, engine } }: Container): void {
    const { world } = this.#cluster;
    this.#unmount(id);
    const mounted = new Map<string, Mounted>();
    this.#mounted.set(id, mounted);
    for (const mount of engine.containers.mounts(id)) {
      if (mount.kind !== 'bind' && mount.kind !== 'volume') continue;
      const path = pathOn(
        name,
        mount.kind === 'bind'
          ? mount.source
          : `${engine.info().dataRoot}/volumes/${mount.volumeName}/_data`,
      );
      world.detail(`  ${mount.target} is ${path}`);
      mounted.set(mount.target, {
        fd: openHostPath(path, { creates: true }),
        isReadOnly: mount.readOnly,
      });
    }
    const { command, pid } = engine.containers.get(id);
    if (command[0] === 'true' || command[0] === 'false')
      world.scheduler.after(100, () => {
        const info = engine.containers.get(id);
        if (info?.pid === pid && isUp(info)) engine.exit(id, command[0] === 'true' ? 0 : 1);
      });
  }

  #unmount(id: string): void {
    for (const { fd } of this.#mounted.get(id)?.values() ?? []) closeSync(fd);
  }
}
