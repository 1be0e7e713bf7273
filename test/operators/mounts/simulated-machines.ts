import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isUp } from '../../../src/model/container.ts';
import { openHostPath } from '../../../src/os/paths/own-dir.ts';
import { type Mount, projectDir, repositoryDir, type Way } from '../../lab/mounts/layout.ts';
import { lookOf, mark, topFiles } from '../../lab/mounts/one-machine.ts';
import type { Machines, Outcome, Visit } from '../../lab/mounts/site.ts';
import { Cluster } from '../cluster.ts';
import { runCommand } from '../command.ts';
import { machinesByName } from '../directories.ts';
import { emptyRepository } from '../fake-restic.ts';
import type { Container, Machine } from '../machine.ts';
import { files } from '../memory-files.ts';
import { publish } from '../registry.ts';
import { clientOn } from '../releases/fake-process.ts';
import { transfersOnDisk } from './backups.ts';
import { disks, pathOn, WorldWithDisks } from './disks.ts';

/** Like a real mount, a descriptor stays with its file when another one takes the name. */
type Mounted = { readonly fd: number; readonly isReadOnly: boolean };

const waitMsMax = 300_000;

/** The machines of a story in the simulator. A container reads and writes what its agent has told the engine to mount. */
export class SimulatedMachines implements Machines {
  readonly repositoryUrl = 'https://git.test/repo.git';
  #cluster: Cluster;
  #server: Machine;
  readonly #seed: number;
  readonly #way: Way;
  /** By container and target. */
  readonly #mounted = new Map<string, Mounted>();

  static async open(way: Way, seed: number): Promise<SimulatedMachines> {
    const machines = new SimulatedMachines(way, seed);
    await machines.#install();
    return machines;
  }

  private constructor(way: Way, seed: number) {
    emptyRepository();
    disks.dir = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-mounts-')));
    disks.isClientOnServer = way === 'shell' || way === 'editor';
    this.#way = way;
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
    return `${path}/`.startsWith(`${repositoryDir}/`) ? disks.dir + path : pathOn('n1', path);
  }

  run(args: readonly string[]): Promise<Outcome> {
    return this.#run(args, {
      cwd: this.#way === 'shell' || this.#way === 'laptop' ? this.onDisk(projectDir) : disks.dir,
      remoteHost: this.#way === 'laptop' ? 'server' : undefined,
    });
  }

  async runOnServer(args: readonly string[]): Promise<Outcome> {
    const { isOk, output } = await this.#run(args, { cwd: disks.dir });
    // The story knows its paths without the directory that has them.
    return { isOk, output: output.replaceAll(`${disks.dir}/srv/`, '/srv/') };
  }

  async #run(args: readonly string[], place: { cwd: string; remoteHost?: string }): Promise<Outcome> {
    const lines: string[] = [];
    const outcome = await runCommand(this.#cluster, {
      ...place,
      machine: this.#server,
      line: args.map((one) => `'${one}'`).join(' '),
      msMax: waitMsMax,
      onLine: (line) => void lines.push(line),
      onError: ({ code, message, hint }) => void lines.push(`error ${code}: ${message}`, hint ?? ''),
    });
    const { failure } = this.#cluster.world;
    return {
      isOk: outcome === 'ok' && failure === null,
      output: [...lines, failure?.message ?? ''].join('\n'),
    };
  }

  call: Machines['call'] = async (work) => {
    let outcome: Outcome | undefined;
    void work(clientOn(this.#server, new AbortController().signal)).then((one) => (outcome = one));
    await this.#cluster.world.pass(waitMsMax, () => outcome !== undefined);
    return outcome ?? { isOk: false, output: this.#cluster.world.failure?.message ?? 'the call hangs' };
  };

  async visit(service: string, mounts: readonly Mount[], word: string): Promise<Visit | null> {
    const find = (): Container | undefined =>
      [...this.#cluster.machines]
        .flatMap((one) => one.runningContainers)
        .find((one) => one.service === service);
    if (find() === undefined) await this.#cluster.world.pass(waitMsMax, () => find() !== undefined);
    const container = find();
    if (container === undefined) return null;
    const { id, machine } = container;
    const mounted = mounts.map(({ target }) => this.#mounted.get(`${id} ${target}`));
    return {
      process: `${id} ${machine.engine.containers.get(id).pid}`,
      seen: mounts.map((one, index) => look(pathOf(mounted[index]), one)),
      couldWrite: mounts.map((one, index) => write(mounted[index], one, word)),
    };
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
    const outliving = ['restic', ...(this.#way === 'shell' ? [] : ['srv'])];
    for (const name of readdirSync(disks.dir))
      if (!outliving.includes(name)) rmSync(join(disks.dir, name), { recursive: true });
    await this.#install();
  }

  async close(): Promise<void> {
    if (process.env['VERBOSE']) console.log(this.#cluster.world.trace.map((one) => one.text).join('\n'));
    for (const { fd } of this.#mounted.values()) closeSync(fd);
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
    for (const mount of engine.containers.mounts(id)) {
      if (mount.kind !== 'bind' && mount.kind !== 'volume') continue;
      const path = pathOn(
        name,
        mount.kind === 'bind'
          ? mount.source
          : `${engine.info().dataRoot}/volumes/${mount.volumeName}/_data`,
      );
      world.detail(`  ${mount.target} is ${path}`);
      const key = `${id} ${mount.target}`;
      if (this.#mounted.has(key)) closeSync(this.#mounted.get(key).fd);
      this.#mounted.set(key, { fd: openHostPath(path, { creates: true }), isReadOnly: mount.readOnly });
    }
    const { command, pid } = engine.containers.get(id);
    if (command[0] === 'true')
      world.scheduler.after(300, () => {
        const info = engine.containers.get(id);
        if (info?.pid === pid && isUp(info)) engine.exit(id, 0);
      });
  }
}

function pathOf({ fd }: Mounted): string {
  return `/proc/self/fd/${fd}`;
}

/** As `lookScript`. */
function look(path: string, { isShallow }: Mount): string {
  const words = (file: string): string[] =>
    readFileSync(file, 'utf8')
      .split('\n')
      .flatMap((line) => (line.startsWith(mark) ? line.slice(mark.length) : []));
  if (!statSync(path).isDirectory()) return lookOf(new Map([['', words(path)]]));
  const names =
    isShallow === true ? topFiles.filter((one) => existsSync(join(path, one))) : filesIn(path);
  return lookOf(new Map(names.map((name) => [name, words(join(path, name))])));
}

function filesIn(dir: string): string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((one) => {
    if (one.isDirectory()) return filesIn(join(dir, one.name)).map((name) => join(one.name, name));
    return one.isFile() ? one.name : [];
  });
}

/** As `writeScript`. */
function write(mounted: Mounted, { isFile }: Mount, word: string): boolean {
  const path = pathOf(mounted);
  if (mounted.isReadOnly || statSync(path).isFile() !== isFile) return false;
  appendFileSync(isFile ? path : `${path}/written`, `\n${mark}${word}\n`);
  return true;
}
