import { join } from 'node:path';
import { eventually } from '../e2e/product/world.ts';
import { type Fault, faults } from './fault-list.ts';
import { returnFaults } from './fault-returns.ts';
import { setFlaw, type Shop, shop, type ShopVersion } from './fault-shop.ts';
import { boot, shutDown, succeed } from './fault-steps.ts';
import { cutPower, type Lab } from './lab.ts';
import type { Machine } from './machine.ts';

/** Where a fault happens: to `machine`, or between it and `other`. `third` is the remaining node. */
export type Target = {
  readonly lab: Lab;
  readonly shop: Shop;
  readonly machine: Machine;
  readonly other: Machine;
  readonly third: Machine;
};

/** The faults of a pair begin in this order, so that each finds the nodes running. */
export const layers = ['application', 'disk', 'network', 'node', 'harmless'] as const;

/** A fault or a harmless event of `make lab-faults`. */
export type JudgedFault = {
  readonly id: string;
  readonly layer: (typeof layers)[number];
  /** How long it may last. `untilJudged`: as long as the rules need. */
  readonly seconds: readonly number[] | 'untilJudged';
  /** The services and nodes of which `status` has to name one. */
  readonly culprits: (target: Target) => readonly string[];
  readonly switchesOff?: (target: Target) => readonly Machine[];
  /** The nodes that are workers meanwhile, so that the operator can't use them. */
  readonly demotes?: (target: Target) => readonly Machine[];
  /** Its node keeps running, but can't serve, so its health path has to fail. */
  readonly isDisabling?: boolean;
  /** It doesn't happen to the first node, which has all volumes. */
  readonly isWithoutData?: boolean;
  /** A seed never pairs it, because it needs a working deployment. */
  readonly isUnpaired?: boolean;
  /** Runs before the timeline begins. */
  readonly prepare?: (target: Target) => unknown;
  readonly begin: (target: Target) => unknown;
  readonly end: (target: Target) => unknown;
  /** Runs after the recovery, and throws if something is wrong. */
  readonly check?: (target: Target) => unknown;
};

const ofApplication = {
  layer: 'application',
  seconds: 'untilJudged',
  culprits: () => [shop.web],
} as const;
const ofNode = { culprits: ({ machine }: Target) => [machine.name] };
const ofNetwork = { ...ofNode, layer: 'network', end: ({ lab }: Target) => lab.heal() } as const;
const ofPower = {
  ...ofNode,
  layer: 'node',
  switchesOff: ({ machine }: Target) => [machine],
  end: ({ machine }: Target) => boot(machine),
} as const;
const harmless = { ...ofApplication, layer: 'harmless', seconds: [0], end: () => undefined } as const;

/** How the faults of fault-list.ts differ from a short fault of one node that stays on. */
const details: Readonly<Record<string, Partial<JudgedFault>>> = {
  'daemon-hangs': { isDisabling: true },
  'short-power-cut': { switchesOff: ofPower.switchesOff },
  'all-off': {
    switchesOff: ({ lab }) => lab.machines,
    culprits: ({ lab }) => lab.machines.map(({ name }) => name),
  },
  partition: { layer: 'network', culprits: ({ third }) => [third.name] },
  'short-disk-full': { layer: 'disk' },
  deaf: { layer: 'network' },
  'packet-loss': { layer: 'network' },
  'slow-network': { layer: 'network' },
};

function judged({ id, seconds, begin, end }: Fault): JudgedFault {
  return {
    ...ofNode,
    id,
    layer: 'node',
    seconds,
    begin: ({ lab, machine, other }) => begin(lab, machine, other),
    end: ({ lab, machine }) => end(lab, machine),
    ...details[id],
  };
}

function flaw(id: 'hangs' | 'errors'): JudgedFault {
  return {
    ...ofApplication,
    id: `app-${id}`,
    begin: ({ lab }) => setFlaw(lab.machines, id, true),
    end: ({ lab }) => setFlaw(lab.machines, id, false),
  };
}

/** The product may refuse a bad version, but it has to accept the correction. */
function badVersion(id: string, bad: Partial<ShopVersion>, good: Partial<ShopVersion>): JudgedFault {
  return {
    ...ofApplication,
    id,
    begin: (target) => target.shop.up(target.machine, bad),
    end: (target) => succeed(target.shop.up(target.machine, good)),
  };
}

/** A program that runs `fill` every second, so that it also takes whatever becomes free on the daemon's disk. */
function runaway(id: string, fill: string): JudgedFault {
  const loop = `round=0; while [ -e running ]; do round=$((round + 1)); ${fill}; sleep 1; done`;
  const dirOf = ({ dir }: Machine): string => join(dir, 'root', 'runaway');
  return {
    ...ofNode,
    id,
    layer: 'disk',
    seconds: 'untilJudged',
    begin: async ({ machine }) => {
      const dir = dirOf(machine);
      machine.shell(
        `mkdir ${dir} && cd ${dir} && touch running && { flock . sh -c '${loop}' >/dev/null 2>&1 & }`,
      );
      await eventually(
        () => machine.shell(`stat -f -c '%a %d' ${dir}`),
        (free) => /\b0\b/.test(free),
        120_000,
      );
    },
    end: ({ machine }) => machine.shell(`cd ${dirOf(machine)} && rm running && flock . rm -r "$PWD"`),
  };
}

export const catalog: readonly JudgedFault[] = [
  flaw('hangs'),
  flaw('errors'),
  badVersion('app-leaks', { isLeaking: true }, { isLeaking: false }),
  badVersion('wrong-port', { port: 81 }, { port: 80 }),
  // A large write fails while there is still room for small ones.
  runaway('disk-full', 'for size in 1M 4k; do dd if=/dev/zero bs=$size >>filler; done'),
  runaway('no-inodes', 'seq -f "$round-%.0f" $(stat -f -c %d .) | xargs -r touch'),
  { ...ofNetwork, id: 'blip', seconds: [5], begin: ({ lab, machine }) => lab.isolate(machine.name) },
  {
    ...ofNetwork,
    id: 'broken-path',
    seconds: 'untilJudged',
    culprits: ({ machine, other }) => [machine.name, other.name],
    begin: ({ lab, machine, other }) => {
      lab.lose(machine.name, other.name, 100);
      lab.lose(other.name, machine.name, 100);
    },
  },
  {
    ...ofNetwork,
    id: 'mtu-hole',
    seconds: 'untilJudged',
    begin: ({ lab, machine }) => lab.loseLarge(machine.name, 1400),
  },
  {
    ...ofNetwork,
    id: 'link-fails',
    seconds: 'untilJudged',
    isDisabling: true,
    isWithoutData: true,
    begin: ({ lab, machine }) => lab.isolate(machine.name),
  },
  {
    ...ofNode,
    id: 'hang-in-update',
    layer: 'node',
    seconds: 'untilJudged',
    isDisabling: true,
    isUnpaired: true,
    begin: (target) => {
      target.machine.signalDaemon('SIGSTOP');
      return target.shop.up(target.other, { number: target.shop.version.number + 1 });
    },
    end: ({ machine }) => machine.signalDaemon('SIGCONT'),
  },
  {
    ...ofPower,
    id: 'silent-power-cut',
    seconds: 'untilJudged',
    isWithoutData: true,
    begin: ({ lab, machine }) => cutPower(lab, machine),
    end: ({ lab, machine }) => {
      lab.heal();
      return boot(machine);
    },
  },
  ...returnFaults,
  { ...ofPower, id: 'reboot', seconds: [20], begin: ({ machine }) => shutDown(machine) },
  { ...ofPower, id: 'power-cut', seconds: 'untilJudged', begin: ({ machine }) => machine.powerOff() },
  ...faults.map(judged),
  {
    ...harmless,
    id: 'deployment',
    begin: (target) =>
      succeed(target.shop.up(target.machine, { number: target.shop.version.number + 1 }, '--wait')),
  },
  {
    ...harmless,
    id: 'backup',
    begin: (target) =>
      target.machine.ok(['compose', 'backup', '--init'], {
        cwd: target.shop.dir,
        env: { RESTIC_REPOSITORY: join(target.shop.dir, '..', 'backups'), RESTIC_PASSWORD: 'horse' },
        timeoutMs: 180_000,
      }),
  },
  {
    ...ofPower,
    id: 'planned-reboot',
    layer: 'harmless',
    seconds: [40],
    isWithoutData: true,
    begin: ({ machine }) => shutDown(machine),
  },
];
