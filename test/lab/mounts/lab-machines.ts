import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { createClient } from '../../../src/api/client.ts';
import { isWithin } from '../../../src/base/absolute-path.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { eventually } from '../../e2e/product/world.ts';
import { type Ran, runProcess } from '../../run-process.ts';
import { type Lab, openLab } from '../lab.ts';
import { flotilla, type Machine } from '../machine.ts';
import { startSwarm } from '../start-swarm.ts';
import { type Layout, type Mount, otherCheckouts, repositoryDir, systemDir } from './layout.ts';
import type { Caller, Machines, Outcome, Visit } from './machines.ts';
import { lookScript, type Write, writeScript } from './probe.ts';

const slow = { timeoutMs: 300_000 };

/** The command of a release. `isUpgraded`: the story only begins on it. */
export type Release = { readonly program: string; readonly isUpgraded: boolean };

/** The machines of a story, with real daemons and containers. */
export class LabMachines implements Machines {
  readonly repositoryUrl = 'git://node1/repo';
  readonly lacksRollback: boolean;
  readonly upgrade: Machines['upgrade'];
  readonly #lab: Lab;
  readonly #server: Machine;
  readonly #isShell: boolean;
  /** A script that runs the installed version. */
  readonly #program: string;
  /** What outlives the servers: the laptops, the repository of a push, and the backup. */
  readonly #safeDir: string;
  #isCluster = false;

  static async open(layout: Layout, mirror: string | null, release?: Release): Promise<LabMachines> {
    const program = join(mkdtempSync(join(tmpdir(), 'flotilla-installed-')), 'flotilla');
    install(program, release?.program ?? flotilla);
    return new LabMachines(await openLab({ nodes: 3, mirror, program }), layout, { program, release });
  }

  private constructor(
    lab: Lab,
    { ways }: Layout,
    { program, release }: { program: string; release?: Release },
  ) {
    this.lacksRollback = release?.isUpgraded === false;
    this.upgrade = release?.isUpgraded === true ? () => this.#upgrade() : undefined;
    this.#lab = lab;
    this.#server = lab.machines[0];
    this.#isShell = ways.includes('shell');
    this.#program = program;
    this.#safeDir = join(this.#server.dir, '..', 'user');
    mkdirSync(join(this.#safeDir, 'srv'), { recursive: true });
    for (const machine of lab.machines) this.#setUp(machine);
  }

  onDisk = (path: string): string => {
    const isUsers = [repositoryDir, ...Object.values(otherCheckouts)].some((one) => isWithin(one, path));
    return (isUsers && !this.#isShell ? this.#safeDir : diskOf(this.#server)) + path;
  };

  async run(args: readonly string[], caller: Caller = {}): Promise<Outcome> {
    if (caller.isRemote === true) return outcomeOf(await this.#onLaptop(args, caller));
    const env = { RESTIC_REPOSITORY: join(this.#safeDir, 'restic'), RESTIC_PASSWORD: 'horse' };
    const script = `cd ${caller.dir ?? '/'} && exec flotilla "$@"`;
    const start = () => this.#server.start(['sh', '-c', script, 'sh', ...args], { env });
    return outcomeOf(await runProcess(start, slow));
  }

  call: Machines['call'] = async (work) => {
    const socketPath = this.#server.pathOnHost(join(this.#server.dir, 'run', 'flotilla.sock'));
    if (!existsSync(socketPath)) await this.#server.ok(['info']);
    return work(createClient(httpTransport({ socketPath })));
  };

  async visit(
    service: string,
    mounts: readonly Mount[],
    writes: readonly Write[],
  ): Promise<Visit | null> {
    const facts = ["echo $(hostname) $(cut -d' ' -f22 /proc/1/stat)", 'echo $CODE $PASSWORD'];
    const [ofRoot, ofUser] = [
      writes.filter((one) => !one.isAsUser),
      writes.filter((one) => one.isAsUser),
    ];
    const lines = await this.#exec(
      ['-u', '0', service],
      [...facts, ...mounts.map(lookScript), ...ofRoot.map(writeScript)],
    );
    const more =
      ofUser.length === 0 || lines === null ? [] : await this.#exec([service], ofUser.map(writeScript));
    if (lines === null || more === null) return null;
    const [process, variables, ...rest] = [...lines, ...more];
    const answers = rest.slice(mounts.length);
    return {
      process,
      variables: variables.split(' '),
      seen: rest.slice(0, mounts.length),
      couldWrite: writes.map((one) => answers[[...ofRoot, ...ofUser].indexOf(one)] === 'true'),
    };
  }

  runOnce(service: string, write: Write, caller: Caller): Promise<Outcome> {
    const script = `[ $( ${writeScript(write)} ) = true ]`;
    return this.run(['compose', '-p', 'app', 'run', '--rm', '-T', service, 'sh', '-c', script], caller);
  }

  wait(ms: number): Promise<void> {
    return setTimeout(ms);
  }

  nowMs(): number {
    return Date.now();
  }

  async grow(): Promise<void> {
    await startSwarm(this.#lab.machines);
    this.#isCluster = true;
  }

  async reboot(): Promise<void> {
    await this.#powerOff();
    await Promise.all(this.#lab.machines.map((machine) => this.#boot(machine)));
    await Promise.all(this.#inUse.map((machine) => machine.run(['info'])));
  }

  async replaceServers(): Promise<void> {
    await this.#powerOff();
    for (const dir of this.#lab.machines.flatMap((one) => [join(one.dir, 'root'), diskOf(one)])) {
      rmSync(dir, { recursive: true });
      mkdirSync(dir);
    }
    this.#isCluster = false;
    await Promise.all(this.#lab.machines.map((machine) => this.#boot(machine)));
  }

  async close(): Promise<void> {
    await this.#lab.close();
    rmSync(dirname(this.#program), { recursive: true });
  }

  get #inUse(): readonly Machine[] {
    return this.#isCluster ? this.#lab.machines : [this.#server];
  }

  /** Returns the lines of the output. null: the container doesn't start. */
  async #exec(target: readonly string[], script: readonly string[]): Promise<string[] | null> {
    const args = ['compose', '-p', 'app', 'exec', '-T', ...target, 'sh', '-c', script.join('\n')];
    const ran = await eventually(
      () => this.#server.run(args),
      ({ code }) => code === 0,
      90_000,
    ).catch(() => null);
    return ran?.stdout.trim().split('\n') ?? null;
  }

  /** Ends each daemon as systemd does, and starts ours. */
  async #upgrade(): Promise<void> {
    install(this.#program, flotilla);
    for (const machine of this.#inUse) {
      const pid = machine.shell('cat $FLOTILLA_RUN/daemon.pid').trim();
      machine.signalDaemon('SIGTERM');
      await eventually(
        () => machine.shell(`cat /proc/${pid}/cmdline 2>/dev/null || true`),
        (command) => command === '',
      );
      await machine.ok(['info']);
    }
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
    if (isServer && !this.#isShell)
      machine.shell(`git daemon --detach --export-all --base-path=${this.#safeDir}/srv`);
  }

  /** The laptop has its own /srv. Its `ssh` only enters the server, so it sends no packets. */
  #onLaptop(args: readonly string[], { dir, token = '' }: Caller): Promise<Ran> {
    const home = this.#safeDir;
    const ssh = `#!/bin/sh\nexec ${this.#server.dir}/shell flotilla system serve-stdio\n`;
    writeFileSync(join(home, 'ssh'), ssh, { mode: 0o755 });
    const script = `mount --bind ${home}/srv /srv && cd ${dir} && exec "$@"`;
    const argv = ['--mount', '--net', 'sh', '-c', script, 'sh', this.#program, '--host', 'ssh://server'];
    const env = { HOME: home, PATH: `${home}:${process.env['PATH']}`, FLOTILLA_ACCESS_TOKEN: token };
    return runProcess(() => spawn('unshare', [...argv, ...args], { env }), slow);
  }
}

function install(script: string, program: string): void {
  writeFileSync(script, `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
}

function diskOf(machine: Machine): string {
  return join(machine.dir, 'paths');
}

function outcomeOf({ code, stdout, stderr }: Ran): Outcome {
  return { isOk: code === 0, output: stdout + stderr };
}
