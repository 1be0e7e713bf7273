import { join } from 'node:path';
import { needDebian } from '../e2e/programs.ts';
import { line, median, timed } from './harness.ts';
import type { Bench } from './harness.ts';
import { healthTimes } from './health-times.ts';
import type { NameRates } from './name-rates.ts';
import type { ChangeFigures } from './one-change.ts';
import type { EncryptedRates } from './overlay-encrypted.ts';
import type { Way } from './overlay-rounds.ts';
import type { ScaleFigures } from './overlay-scale.ts';

/** NOTE: a process of its own, because it moves into an empty network namespace. */
async function rates(runs: number, ours: Way, peer: Way): Promise<{ ours: number; peer: number }> {
  await needDebian('iperf3=iperf3');
  const program = join(import.meta.dirname, 'overlay-rounds.ts');
  return JSON.parse((await timed([process.execPath, program, String(runs), ours, peer])).stdout);
}

/**
 * TCP between containers of two nodes, which are namespaces of this machine, through an unencrypted network. It is
 * compared with a VXLAN link inside the containers, without routing and rules.
 */
const throughput: Bench = {
  name: 'overlay/tcp',
  needsRoot: true,
  run: async ({ runs }) => [
    line({
      name: 'overlay/tcp',
      unit: 'Gbit/s',
      ...(await rates(runs, 'overlay', 'bare')),
      peerName: 'a bare VXLAN link',
      bar: '>= 0.62',
      goal: '>= 0.7',
    }),
  ],
};

/**
 * The same through an encrypted network, which is the default. If the kernel has no WireGuard, the wireguard-go of
 * Debian 12's backports encrypts, and is also compared with that of Debian 12 itself, with VXLAN inside.
 */
const encrypted: Bench = {
  name: 'overlay/encrypted',
  needsRoot: true,
  run: async ({ runs }) => {
    await needDebian('iperf3=iperf3', 'ping=iputils-ping', 'wireguard-go=wireguard-go');
    const ratesWith = async (suite: string, way: 'direct' | 'vxlan'): Promise<EncryptedRates> => {
      const program = await timed([join(import.meta.dirname, 'peers/wireguard-go.sh'), suite]);
      const argv = [
        join(import.meta.dirname, 'overlay-encrypted.ts'),
        String(runs),
        way,
        program.stdout.trim(),
      ];
      return JSON.parse((await timed([process.execPath, ...argv])).stdout);
    };
    const { isInKernel, overlay, bare } = await ratesWith('bookworm-backports', 'direct');
    const ours = { unit: 'Gbit/s', ours: overlay };
    const peerName = `a bare link of ${isInKernel ? "the kernel's WireGuard" : 'wireguard-go'}`;
    const first = line({
      name: 'overlay/encrypted',
      ...ours,
      peer: bare,
      peerName,
      bar: '>= 0.65',
      goal: '>= 0.85',
    });
    if (isInKernel) return [first];
    const { overlay: peer } = await ratesWith('bookworm', 'vxlan');
    const without = { peer, peerName: 'VXLAN in wireguard-go without offloads' };
    return [first, line({ name: 'overlay/encrypted-offloads', ...ours, ...without, bar: '>= 3' })];
  },
};

const service: Bench = {
  name: 'overlay/service',
  needsRoot: true,
  run: async ({ runs }) => [
    line({
      name: 'overlay/service',
      unit: 'Gbit/s',
      ...(await rates(runs, 'service', 'overlay')),
      peerName: 'without a service',
    }),
  ],
};

const connections: Bench = {
  name: 'overlay/connections',
  needsRoot: true,
  run: async ({ runs }) => [
    line({
      name: 'overlay/connections',
      unit: '1/s',
      ...(await rates(runs, 'farConnects', 'nearConnects')),
      peerName: "the container's node",
    }),
  ],
};

/** A node with many services, and connections that stay open while others change. */
const scale: Bench = {
  name: 'overlay/scale',
  needsRoot: true,
  run: async () => {
    const { stdout } = await timed([process.execPath, join(import.meta.dirname, 'overlay-scale.ts')]);
    const figures: ScaleFigures = JSON.parse(stdout);
    return [
      line({
        name: 'overlay/5000-services',
        unit: 's',
        ours: figures.loadedS,
        bar: '<= 3.5',
      }),
      line({ name: 'overlay/5000-services-memory', unit: 'MB', ours: figures.memoryMb }),
      line({ name: 'overlay/flap', unit: 'ms', ours: figures.flapMs }),
      line({
        name: 'overlay/lost-of-10000-connections',
        unit: '',
        ours: figures.lostConnections,
        bar: '<= 0',
      }),
    ];
  },
};

/** How fast a node follows a change among 50,000 containers. */
const change: Bench = {
  name: 'overlay/change',
  needsRoot: true,
  run: async () => {
    const { stdout } = await timed([process.execPath, join(import.meta.dirname, 'one-change.ts')]);
    const { kernelMs, confirmedMs }: ChangeFigures = JSON.parse(stdout);
    return [
      line({
        name: 'overlay/one-of-50000-changed',
        unit: 'ms',
        ours: kernelMs,
        bar: '<= 12',
        goal: '<= 5',
      }),
      line({ name: 'overlay/one-of-50000-confirmed', unit: 'ms', ours: confirmedMs }),
    ];
  },
};

const names: Bench = {
  name: 'overlay/names',
  needsRoot: true,
  run: async ({ runs }) => {
    const program = join(import.meta.dirname, 'name-rates.ts');
    const { stdout } = await timed([process.execPath, program, String(runs)]);
    const { cluster, single }: NameRates = JSON.parse(stdout);
    const peer = { peer: single, peerName: 'on a single machine' };
    const limits = { bar: '>= 0.8', goal: '>= 0.95' };
    return [line({ name: 'overlay/names', unit: '1/s', ours: cluster, ...peer, ...limits })];
  },
};

const health: Bench = {
  name: 'overlay/health',
  needsRoot: true,
  run: async ({ runs }) => {
    const times = [...(await healthTimes(5, runs * 10))].sort((a, b) => a - b);
    const p99 = times[Math.ceil(times.length * 0.99) - 1] ?? Number.NaN;
    return [
      line({ name: 'overlay/health-known', unit: 'ms', ours: median(times) }),
      line({ name: 'overlay/health-known-p99', unit: 'ms', ours: p99, bar: '<= 200' }),
    ];
  },
};

export const benches: readonly Bench[] = [
  throughput,
  encrypted,
  service,
  connections,
  scale,
  change,
  names,
  health,
];
