import { spawn } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '../../../src/api/client.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { eventually } from '../../e2e/product/world.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import { type Lab, openLab } from '../lab.ts';
import { flotilla, type Machine } from '../machine.ts';
import { startSwarm } from '../start-swarm.ts';
import { type Mount, projectDir, repositoryDir, systemDir, type Way } from './layout.ts';
import { lookScript, writeScript } from './one-machine.ts';
import type { Machines, Outcome, Visit } from './site.ts';

const slow = { timeoutMs: 300_000 };

/** The machines of a story, with real daemons and containers. */
export class LabMachines implements Machines {
  readonly repositoryUrl = 'git://node1/repo';
  readonly #lab: Lab;
  readonly #server: Machine;
  readonly #way: Way;
  readonly #program: string;
  /** What outlives the servers: the laptop, the repository of a push, and the backup. */
  readonly #safeDir: string;

  static async open(way: Way, mirror: string | null, program = flotilla): Promise<LabMachines> {
    return new LabMachines(await openLab({ nodes: 3, mirror, program }), way, program);
  }

  private constructor(lab: Lab, way: Way, program: string) {
    this.#lab = lab;
    this.#server = lab.machines[0];
    this.#way = way;
    this.#program = program;
    this.#safeDir = join(this.#server.dir, '..', 'user');
    mkdirSync(join(this.#safeDir, 'srv'), { recursive: true });
    for (const machine of lab.machines) this.#setUp(machine);
  }

  onDisk(path: string): string {
    const isUsers = this.#way !== 'shell' && `${path}/`.startsWith(`${repositoryDir}/`);
    return (isUsers ? this.#safeDir : diskOf(this.#server)) + path;
  }

  async run(args: readonly string[]): Promise<Outcome> {
    if (this.#way === 'laptop') return outcomeOf(await this.#onLaptop(args));
    const script = `cd ${this.#way === 'shell' ? projectDir : '/'} && exec flotilla "$@"`;
    const start = () => this.#server.start(['sh', '-c', script, 'sh', ...args]);
    return outcomeOf(await runProcess(start, slow));
  }

  call: Machines['call'] = async (work) => {
    await this.#server.ok(['info']);
    const socketPath = this.#server.pathOnHost(join(this.#server.dir, 'run', 'flotilla.sock'));
    return work(createClient(httpTransport({ socketPath })));
  };

  async visit(service: string, mounts: readonly Mount[], word: string): Promise<Visit | null> {
    const script = [
      "echo $(hostname) $(cut -d' ' -f22 /proc/1/stat)",
      ...mounts.map(lookScript),
      ...mounts.map((one) => writeScript(one, word)),
    ].join('\n');
    const args = ['compose', '-p', 'app', 'exec', '-T', '-u', '0', service, 'sh', '-c', script];
    const ran = await eventually(
      () => this.#server.run(args),
      ({ code }) => code === 0,
      90_000,
    ).catch(() => null);
    if (ran === null) return null;
    const [process, ...lines] = ran.stdout.trim().split('\n');
    const couldWrite = lines.slice(mounts.length).map((line) => line === 'true');
    return { process, seen: lines.slice(0, mounts.length), couldWrite };
  }

  async grow(): Promise<void> {
    await startSwarm(this.#lab.machines);
  }

  async reboot(): Promise<void> {
    await this.#powerOff();
    await Promise.all(this.#lab.machines.map((machine) => this.#boot(machine)));
    await Promise.all(this.#lab.machines.map((machine) => machine.run(['info'])));
  }

  async runOnServer(args: readonly string[]): Promise<Outcome> {
    const env = { RESTIC_REPOSITORY: join(this.#safeDir, 'restic'), RESTIC_PASSWORD: 'horse' };
    return outcomeOf(await this.#server.run(args, { env, ...slow }));
  }

  async replaceServers(): Promise<void> {
    const server = this.#server;
    await this.#powerOff();
    for (const dir of [join(server.dir, 'root'), diskOf(server)]) {
      rmSync(dir, { recursive: true });
      mkdirSync(dir);
    }
    await this.#boot(server);
  }

  close(): Promise<void> {
    return this.#lab.close();
  }

  async #powerOff(): Promise<void> {
    await Promise.all(this.#lab.machines.map((machine) => machine.powerOff()));
  }

  async #boot(machine: Machine): Promise<void> {
    await machine.powerOn();
    this.#setUp(machine);
  }

  /** The machines of a lab share this host's files. This gives one its own paths for mounts. */
  #setUp(machine: Machine): void {
    const isServer = machine === this.#server;
    const paths = ['/srv', systemDir, ...(isServer ? [] : [join(this.#server.dir, 'root', 'projects')])];
    const disk = diskOf(machine);
    machine.shell(
      paths
        .map((one) => `mkdir -p ${disk}${one} ${one} && mount --bind ${disk}${one} ${one}`)
        .join(' && '),
    );
    if (isServer && this.#way === 'push')
      machine.shell(`git daemon --detach --export-all --base-path=${this.#safeDir}/srv`);
  }

  /** The laptop has its own /srv. Its `ssh` only enters the server, so it sends no packets. */
  #onLaptop(args: readonly string[]): Promise<Ran> {
    const home = this.#safeDir;
    const ssh = `#!/bin/sh\nexec ${this.#server.dir}/shell flotilla system serve-stdio\n`;
    writeFileSync(join(home, 'ssh'), ssh, { mode: 0o755 });
    const script = `mount --bind ${home}/srv /srv && cd ${projectDir} && exec "$@"`;
    const argv = ['--mount', '--net', 'sh', '-c', script, 'sh', this.#program, '--host', 'ssh://server'];
    const env = { HOME: home, PATH: `${home}:${process.env['PATH']}` };
    return runProcess(() => spawn('unshare', [...argv, ...args], { env }), slow);
  }
}

function diskOf(machine: Machine): string {
  return join(machine.dir, 'paths');
}

function outcomeOf({ code, stdout, stderr }: Ran): Outcome {
  return { isOk: code === 0, output: stdout + stderr };
}
