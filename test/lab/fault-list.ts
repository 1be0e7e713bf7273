import { setTimeout as sleep } from 'node:timers/promises';
import { type Random, randomBelow } from '../../src/base/random.ts';
import type { Lab } from './lab.ts';
import type { Machine } from './machine.ts';

export type Fault = {
  /** Its name in `make lab-faults ONLY=…`. */
  readonly id: string;
  readonly name: (machine: Machine, seconds: number) => string;
  /** How long it may last. */
  readonly seconds: readonly number[];
  /** What it affects: the processes of one node or all, the network or the pace of one, or its clock. */
  readonly kind: 'restart' | 'restart-all' | 'disturbance' | 'clock';
  readonly begin: (lab: Lab, machine: Machine, other: Machine) => Promise<void> | void;
  readonly end: (lab: Lab, machine: Machine) => Promise<unknown> | void;
};

export const faults: readonly Fault[] = [
  {
    id: 'daemon-killed',
    name: ({ name }) => `the daemon of ${name} is killed`,
    seconds: [0],
    kind: 'restart',
    begin: (_, machine) => machine.signalDaemon('SIGKILL'),
    end: (_, machine) => machine.ok(['info']),
  },
  {
    id: 'daemon-hangs',
    name: ({ name }, seconds) => `the daemon of ${name} hangs for ${seconds} s`,
    seconds: [1.5, 20],
    kind: 'disturbance',
    begin: (_, machine) => machine.signalDaemon('SIGSTOP'),
    end: (_, machine) => machine.signalDaemon('SIGCONT'),
  },
  {
    id: 'short-power-cut',
    name: ({ name }, seconds) => `${name} is off for ${seconds} s`,
    seconds: [1, 20],
    kind: 'restart',
    begin: (_, machine) => machine.powerOff(),
    end: async (_, machine) => {
      await machine.powerOn();
      await machine.ok(['info'], { timeoutMs: 60_000 });
    },
  },
  {
    id: 'all-off',
    name: (_, seconds) => `all nodes are off for ${seconds} s`,
    seconds: [1],
    kind: 'restart-all',
    begin: async ({ machines }) => {
      await Promise.all(machines.map((one) => one.powerOff()));
    },
    end: async ({ machines }) => {
      for (const one of machines) await one.powerOn();
      await Promise.all(machines.map((one) => one.run(['info'], { timeoutMs: 60_000 })));
    },
  },
  {
    id: 'partition',
    name: ({ name }, seconds) => `${name} and another node are separated for ${seconds} s`,
    seconds: [5, 20, 60],
    kind: 'disturbance',
    begin: (lab, machine, other) => lab.isolate(machine.name, other.name),
    end: (lab) => lab.heal(),
  },
  {
    id: 'deaf',
    name: ({ name }, seconds) => `${name} can send, but not receive, for ${seconds} s`,
    seconds: [5, 20],
    kind: 'disturbance',
    begin: (lab, machine) => {
      for (const one of lab.machines) if (one !== machine) lab.lose(one.name, machine.name, 100);
    },
    end: (lab) => lab.heal(),
  },
  {
    id: 'packet-loss',
    name: ({ name }, seconds) => `a third of the packets of ${name} is lost for ${seconds} s`,
    seconds: [20],
    kind: 'disturbance',
    begin: (lab, machine) => {
      for (const one of lab.machines) if (one !== machine) lab.lose(machine.name, one.name, 33);
    },
    end: (lab) => lab.heal(),
  },
  {
    id: 'slow-network',
    name: ({ name }, seconds) => `the packets of ${name} take 200 ms for ${seconds} s`,
    seconds: [20],
    kind: 'disturbance',
    begin: (lab, machine) => lab.delay(machine.name, 200),
    end: (lab) => lab.heal(),
  },
  {
    id: 'short-disk-full',
    name: ({ name }, seconds) => `the disk of ${name} is full for ${seconds} s`,
    seconds: [20],
    kind: 'restart',
    begin: (_, machine) =>
      void machine.shell(`cat /dev/zero >${machine.dir}/root/filler 2>/dev/null || true`),
    end: (_, machine) => void machine.shell(`rm ${machine.dir}/root/filler`),
  },
  {
    id: 'clock-ahead',
    name: ({ name }, seconds) => `the clock of ${name} is an hour ahead for ${seconds} s`,
    seconds: [20],
    kind: 'clock',
    begin: (_, machine) => machine.setClock(3600),
    end: (_, machine) => machine.setClock(0),
  },
  {
    id: 'clock-behind',
    name: ({ name }, seconds) => `the clock of ${name} is two days behind for ${seconds} s`,
    seconds: [20],
    kind: 'clock',
    begin: (_, machine) => machine.setClock(-2 * 86_400),
    end: (_, machine) => machine.setClock(0),
  },
];

export function pick<T>(random: Random, items: readonly T[]): T {
  const item = items[randomBelow(random, items.length)];
  if (item === undefined) throw new Error('nothing to choose from');
  return item;
}

/** Lets a fault happen to a machine, and ends it. Returns its description. */
export async function inject(
  fault: Fault,
  { lab, machine, random }: { readonly lab: Lab; readonly machine: Machine; readonly random: Random },
): Promise<string> {
  const seconds = pick(random, fault.seconds);
  const other = pick(
    random,
    lab.machines.filter((one) => one !== machine),
  );
  await fault.begin(lab, machine, other);
  await sleep(seconds * 1000);
  await fault.end(lab, machine);
  return fault.name(machine, seconds);
}
