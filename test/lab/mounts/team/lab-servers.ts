import { spawn } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { createClient } from '../../../../src/api/client.ts';
import { listContainers } from '../../../../src/api/containers.ts';
import { httpTransport } from '../../../../src/wire/http-client.ts';
import { type Ran, type RunOptions, runProcess } from '../../../run-process.ts';
import { type Lab, openLab } from '../../lab.ts';
import { flotilla, type Machine } from '../../machine.ts';
import { otherNames, postgresPaths, usualNames } from './project.ts';
import { type Crash, type Host, hosts, type Running, type Servers } from './servers.ts';

const timeoutMs = 300_000;
const filesScript = 'grep -qx postgres /proc/1/comm && stat -c %d:%i "$PGDATA"';

/** The machines of a team, with real daemons, containers and PostgreSQL. */
export class LabServers implements Servers {
  readonly backupUrl: string;
  readonly #lab: Lab;
  readonly #program: string;
  /** Has an `ssh` that only enters a machine of the lab, so it sends no packets. */
  readonly #binDir: string;
  /** By process. */
  readonly #files = new Map<string, string | null>();

  static async open(mirror: string | null, program = flotilla, diskMb?: number): Promise<LabServers> {
    const servers = new LabServers(
      await openLab({ nodes: hosts.length, mirror, program, diskMb }),
      program,
    );
    try {
      await servers.#machine('laptop').ok(['info']);
      for (const host of ['prod', 'staging'] as const) await buildPostgres(servers.#machine(host));
    } catch (error) {
      await servers.close();
      throw error;
    }
    return servers;
  }

  private constructor(lab: Lab, program: string) {
    this.#program = program;
    this.#lab = lab;
    this.backupUrl = join(lab.machines[0].dir, '../restic');
    this.#binDir = join(lab.machines[0].dir, '../bin');
    const cases = hosts.map(
      (one) => `*${one}.test*) exec ${this.#machine(one).dir}/shell flotilla system serve-stdio;;`,
    );
    mkdirSync(this.#binDir);
    writeFileSync(`${this.#binDir}/ssh`, `#!/bin/sh\ncase "$*" in ${cases.join(' ')} esac\nexit 255\n`, {
      mode: 0o755,
    });
  }

  dirOn: Servers['dirOn'] = (host) => join(this.#machine(host).dir, 'home');

  type: Servers['type'] = async ({ host, home, dir }, args, input, crash) => {
    const options = { cwd: dir, input, timeoutMs };
    const ran =
      host === 'laptop' ? this.#onLaptop(args, home, options) : this.#machine(host).run(args, options);
    if (crash !== undefined) await this.#crash(crash, ran);
    const { code, stdout, stderr } = await ran;
    return { isOk: code === 0, output: stdout + stderr, stdout };
  };

  freeBytes(host: Host): number {
    const machine = this.#machine(host);
    const { bavail, bsize } = statfsSync(machine.pathOnHost(join(machine.dir, 'root')));
    return bavail * bsize;
  }

  async #crash({ host, afterMs, isPowerCut }: Crash, command: Promise<unknown>): Promise<void> {
    const machine = this.#machine(host);
    // A real command takes longer than a simulated one to reach the daemon.
    await Promise.race([setTimeout(500 + afterMs), command]);
    if (isPowerCut) await machine.powerOff().then(() => machine.powerOn());
    else machine.signalDaemon('SIGKILL');
    await machine.ok(['info']);
  }

  call: Servers['call'] = (host, work) =>
    work(createClient(httpTransport({ socketPath: `${this.#runDir(host)}/flotilla.sock` })));

  running: Servers['running'] = async (host) => {
    const all = await this.call(host, (client) => client.call(listContainers, { details: true }));
    const found: Running[] = [];
    for (const { id, startedMs, projectName: application, serviceName: service, details } of all) {
      const process = `${id} ${startedMs}`;
      if (!this.#files.has(process)) {
        const { isOk, output } = await this.exec(host, id, ['sh', '-c', filesScript]);
        this.#files.set(process, isOk ? output.trim() : null);
      }
      const mounts = details.mounts.map((one) => one.Destination + (one.Name ? `=${one.Name}` : ''));
      found.push({ id, application, service, process, files: this.#files.get(process), mounts });
    }
    return found;
  };

  exec: Servers['exec'] = async (host, id, argv) => {
    const { code, stdout, stderr } = await this.#machine(host).run(['container', 'exec', id, ...argv]);
    return { isOk: code === 0, output: code === 0 ? stdout : stderr };
  };

  async backUpStore(host: Host): Promise<void> {
    rmSync(this.#storeFile(host), { force: true });
    await this.#machine(host).ok(['store', 'backup', this.#storeFile(host)]);
  }

  async replace(host: Host): Promise<void> {
    const machine = this.#machine(host);
    await machine.powerOff();
    rmSync(join(machine.dir, 'root'), { recursive: true });
    mkdirSync(join(machine.dir, 'root'));
    await machine.powerOn();
    await machine.ok(['store', 'restore', this.#storeFile(host)]);
    await buildPostgres(machine);
  }

  #storeFile(host: Host): string {
    return join(this.#machine(host).dir, 'store.backup');
  }

  wait(ms: number): Promise<void> {
    return setTimeout(ms);
  }

  close(): Promise<void> {
    return this.#lab.close();
  }

  /** It runs outside of the machines, because one can't enter another. Its own daemon is that of the third. */
  #onLaptop(args: readonly string[], home: string, options: RunOptions): Promise<Ran> {
    const env = {
      HOME: home,
      PATH: `${this.#binDir}:${process.env['PATH']}`,
      FLOTILLA_RUN: this.#runDir('laptop'),
      FLOTILLA_ROOT: join(this.#machine('laptop').dir, 'root'),
    };
    return runProcess(
      () => spawn('unshare', ['--net', this.#program, ...args], { env, cwd: options.cwd }),
      options,
    );
  }

  #machine(host: Host): Machine {
    return this.#lab.machines[hosts.indexOf(host)];
  }

  #runDir(host: Host): string {
    return this.#machine(host).pathOnHost(join(this.#machine(host).dir, 'run'));
  }
}

/** Each version of a story is PostgreSQL 15, with the version's place for its files. */
async function buildPostgres(machine: Machine): Promise<void> {
  for (const [major, { data }] of Object.entries(postgresPaths)) {
    const tags = [usualNames, otherNames].flatMap(({ image }) => [
      '-t',
      `${image}:${major}`,
      '-t',
      `${image}:${major}-trixie`,
    ]);
    const input = `FROM postgres:15\nENV PGDATA=${data} POSTGRES_INITDB_ARGS=--no-sync\n`;
    await machine.ok(['build', ...tags, '-'], { input, timeoutMs });
  }
}
