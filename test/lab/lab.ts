import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mountControllers, strayControllers } from '../../src/os/cgroup.ts';
import { flotilla, Machine } from './machine.ts';
import { addressOf, Switch, switchAddress } from './switch.ts';

/** Simulated machines with their own network, on this host: node1, node2 … */
export type Lab = {
  readonly machines: readonly Machine[];
  /** Blocks all traffic between these machines and all others. */
  readonly isolate: (...names: readonly string[]) => void;
  /** The percentage of packets from `from` to `to` that are lost; 100 interrupts this direction. */
  readonly lose: (from: string, to: string, percent: number) => void;
  /** Drops the UDP packets above this size between a machine and the others, and tells no sender. */
  readonly loseLarge: (name: string, aboveBytes: number) => void;
  /** Delays all packets from and to this machine, until `heal`. */
  readonly delay: (name: string, delayMs: number) => Promise<void>;
  /**
   * Moves a machine behind a router that translates its address (NAT). Each router has a number.
   * `isForwarding`: all ports of the router lead to the machine, as in a cloud.
   */
  readonly moveBehind: (
    name: string,
    router: number,
    options?: { isForwarding: boolean },
  ) => Promise<void>;
  /** Lets the machines reach a port on this host's loopback. Returns its address for them, as host:port. */
  readonly relay: (port: number) => string;
  /** A network namespace outside the machines, which reaches each of them also when they are isolated. */
  readonly outsideNetPath: string;
  readonly outsideAddress: string;
  /** Removes all network faults. */
  readonly heal: () => void;
  /** Stops all machines and removes their files. */
  readonly close: () => Promise<void>;
};

/** In: `mirror`, a registry on this host's loopback from which they pull images. Needs root. */
export async function openLab(options: {
  readonly nodes: number;
  readonly mirror: string | null;
  /** Gives each machine a disk of this size, and a clock of its own (libfaketime): see Machine. */
  readonly diskMb?: number;
  readonly fileSystem?: 'ext4' | 'xfs';
  readonly clockLibrary?: string;
  /** The command of the machines, such as that of a release. By default, it is the one of this checkout. */
  readonly program?: string;
  /** The same for single machines, by their names. */
  readonly programs?: Readonly<Record<string, string>>;
}): Promise<Lab> {
  // The machines would mount them for themselves only, and their groups could not be removed from here.
  mountControllers(strayControllers());
  const dir = mkdtempSync(join(tmpdir(), 'lab-'));
  const lan = await Switch.open();
  const numbers = Array.from({ length: options.nodes }, (_, index) => index + 1);
  const machines: Machine[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(machines.map((one) => one.powerOff()));
    await lan.close();
    rmSync(dir, { recursive: true, force: true });
  };
  try {
    const mirror = options.mirror === null ? null : lan.relay(Number(new URL(options.mirror).port));
    const hosts = ['127.0.0.1 localhost', ...numbers.map((one) => `${addressOf(one)} node${one}`)];
    for (const number of numbers) {
      const name = `node${number}`;
      machines.push(
        new Machine({
          name,
          address: addressOf(number),
          dir: join(dir, name),
          config: configOf(mirror),
          hosts: `${hosts.join('\n')}\n`,
          plug: (pid) => lan.plug(name, number, pid),
          diskMb: options.diskMb ?? null,
          fileSystem: options.fileSystem ?? 'ext4',
          clockLibrary: options.clockLibrary ?? null,
          program: options.programs?.[name] ?? options.program ?? flotilla,
        }),
      );
    }
    await Promise.all(machines.map((one) => one.powerOn()));
  } catch (error) {
    await close();
    throw error;
  }
  const names = machines.map((one) => one.name);
  return {
    machines,
    isolate: (...inside) => {
      const outside = names.filter((name) => !inside.includes(name));
      const cuts = inside.flatMap((one) =>
        outside.flatMap((other) => [
          { from: one, to: other, lostPercent: 100 },
          { from: other, to: one, lostPercent: 100 },
        ]),
      );
      lan.setFaults([...lan.faults, ...cuts]);
    },
    lose: (from, to, lostPercent) => lan.setFaults([...lan.faults, { from, to, lostPercent }]),
    loseLarge: (name, aboveBytes) => {
      const holes = names.flatMap((other) => [
        { from: name, to: other, lostPercent: 100, aboveBytes },
        { from: other, to: name, lostPercent: 100, aboveBytes },
      ]);
      lan.setFaults([...lan.faults, ...holes]);
    },
    delay: (name, delayMs) => lan.delay(name, delayMs),
    moveBehind: async (name, router, { isForwarding } = { isForwarding: false }) => {
      await lan.addRouter(router, isForwarding);
      machines.find((one) => one.name === name)?.replug((pid) => lan.plugBehind(router, name, pid));
    },
    relay: (port) => lan.relay(port),
    outsideNetPath: lan.netPath,
    outsideAddress: switchAddress,
    heal: () => {
      lan.setFaults([]);
      lan.endDelays();
    },
    close,
  };
}

function configOf(mirror: string | null): unknown {
  if (mirror === null) return {};
  return { registries: { mirrors: { 'docker.io': [`http://${mirror}`] }, insecure: [mirror] } };
}

/**
 * The link goes first: otherwise the kernel would close the machine's connections, and so tell the others at once.
 * `heal` gives the link back.
 */
export function cutPower(lab: Lab, machine: Machine): Promise<void> {
  lab.isolate(machine.name);
  return machine.powerOff();
}
