import { eventually } from '../e2e/product/world.ts';
import { recovered } from './fault-app.ts';
import type { JudgedFault, Target } from './fault-catalog.ts';
import { limits } from './fault-rules.ts';
import { boot, succeed } from './fault-steps.ts';
import { cutPower } from './lab.ts';
import type { Machine } from './machine.ts';
import { restoreSnapshot, takeSnapshot } from './snapshot.ts';

// Faults of `make lab-faults` in which a node loses its power without a word to the others, and returns.

const waitMsMax = 90_000;

const silentCut = {
  layer: 'node',
  seconds: [20],
  isUnpaired: true,
  culprits: ({ machine }: Target) => [machine.name],
  switchesOff: ({ machine }: Target) => [machine],
  begin: ({ lab, machine }: Target) => cutPower(lab, machine),
} as const;

/** The server accepts a connection and never writes. The client only connects again when that connection ends. */
function queueOf({ machine, other }: Target): string {
  const on = ({ name }: Machine, command: string) => ({
    image: 'busybox',
    command: ['sh', '-c', command],
    restart: 'always',
    stop_grace_period: '0s',
    deploy: { placement: { constraints: [`node.hostname==${name}`] } },
  });
  const db = { ...on(machine, 'nc -l -p 81 -e sleep 74000'), volumes: ['data:/data'] };
  const client = on(other, 'while :; do nc -w 2 db 81 -e cat; sleep 0.5; done');
  return JSON.stringify({ name: 'queue', services: { db, client }, volumes: { data: {} } });
}

function whenConnected(server: Machine, msMax: number): Promise<unknown> {
  return eventually(
    () => server.shell("pgrep -cf '^sleep 74000' || true").trim(),
    (count) => count !== '0',
    msMax,
  );
}

const waitingClient: JudgedFault = {
  ...silentCut,
  id: 'waiting-client',
  prepare: async (target) => {
    await target.machine.ok(['compose', '-f', '-', 'up', '-d'], { input: queueOf(target) });
    await whenConnected(target.machine, waitMsMax);
  },
  end: async ({ lab, machine, other }) => {
    lab.heal();
    await boot(machine);
    try {
      await whenConnected(machine, limits.reconnectMs);
    } catch {
      throw new Error(
        `the client has not connected again ${limits.reconnectMs / 1000} s after the boot`,
      );
    } finally {
      await other.ok(['compose', '-p', 'queue', 'down', '-v', '-t', '0'], { timeoutMs: waitMsMax });
    }
  },
};

type Role = 'leader' | 'follower' | 'worker' | 'only-manager';

/** The node has the role when its snapshot is taken, and when its power is cut. A deployment lies in between. */
function snapshotOf(role: Role): JudgedFault {
  let snapshot = '';
  /** The nodes that are workers meanwhile, and one that stays a manager. */
  const rolesOf = ({ machine, other, third }: Target) =>
    role === 'only-manager'
      ? { workers: [other, third], manager: machine }
      : { workers: role === 'worker' ? [machine] : [], manager: other };
  return {
    ...silentCut,
    id: `snapshot-${role}`,
    isWithoutData: true,
    demotes: (target) => rolesOf(target).workers,
    prepare: async (target) => {
      const { workers, manager } = rolesOf(target);
      for (const { name } of workers) await manager.ok(['node', 'demote', name]);
      await whenVoters(manager, 3 - workers.length);
      snapshot = takeSnapshot(target.machine, role);
      await recovered(target.lab);
      await makeLeader(manager, role === 'leader' ? target.machine : manager);
      await deployNext(target, manager);
    },
    end: async (target) => {
      const { lab, machine } = target;
      const { workers, manager } = rolesOf(target);
      restoreSnapshot(machine, snapshot);
      lab.heal();
      await boot(machine);
      if (role === 'only-manager') await recoverStore(target);
      for (const { name } of workers) await manager.ok(['node', 'promote', name]);
    },
    check: ({ machine }) => whenVoters(machine, 3),
  };
}

function deployNext({ shop }: Target, manager: Machine): Promise<void> {
  return succeed(shop.up(manager, { number: shop.version.number + 1 }, '--wait'));
}

/** Follows the advice of `status`. */
async function recoverStore(target: Target): Promise<void> {
  const { machine } = target;
  await eventually(
    async () => (await machine.run(['status'])).stdout,
    (text) => text.includes('store recover --yes'),
    waitMsMax,
  );
  machine.signalDaemon('SIGKILL');
  await machine.ok(['store', 'recover', '--yes']);
  await boot(machine);
  await recovered(target.lab);
  await deployNext(target, machine);
}

async function storeOf(manager: Machine) {
  const { stdout } = await manager.run(['store', 'status', '--format', 'json']);
  return JSON.parse(stdout || '{"members": []}');
}

function whenVoters(manager: Machine, count: number): Promise<unknown> {
  return eventually(
    async () => (await storeOf(manager)).members,
    (members) => members.length === count && members.every((one) => one.role === 'voter'),
    waitMsMax,
  );
}

function makeLeader(manager: Machine, leader: Machine): Promise<unknown> {
  return eventually(
    async () => {
      await manager.run(['store', 'members', 'transfer', leader.name]);
      return storeOf(leader);
    },
    ({ leadership }) => leadership?.isLeader === true,
    waitMsMax,
  );
}

export const returnFaults: readonly JudgedFault[] = [
  waitingClient,
  ...(['leader', 'follower', 'worker', 'only-manager'] as const).map(snapshotOf),
];
