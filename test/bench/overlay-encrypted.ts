// overlay-encrypted.ts ROUNDS direct|vxlan [PROGRAM]: prints the median rates of one TCP stream through WireGuard,
// measured in alternating rounds. With `vxlan`, the nodes wrap all packets, as release a7724b7e does. With PROGRAM, this
// wireguard-go replaces the machine's, which is only used if the kernel has no WireGuard.
import { type ChildProcess, spawn } from 'node:child_process';
import { parseCidr, parseIp } from '../../src/base/cidr.ts';
import { wireguardMtu } from '../../src/net/overlay/overlay-routes.ts';
import { findProgram } from '../../src/os/machine.ts';
import { inNetworkNamespace } from '../../src/os/netns.ts';
import { kernelLink } from '../../src/os/wireguard-kernel.ts';
import { programLink } from '../../src/os/wireguard-program.ts';
import { makeWireguardKey, publicKeyOf } from '../../src/os/wireguard.ts';
import { clusterState, containerIp, keysOf, openNodes } from '../e2e/net/nodes.ts';
import { median } from './harness.ts';

/** In Gbit/s. */
export type EncryptedRates = {
  readonly isInKernel: boolean;
  /** Between containers of two nodes. */
  readonly overlay: number;
  /** Between two hosts with nothing but a WireGuard link: no containers, routing or rules. */
  readonly bare: number;
};

const [rounds, way, program] = process.argv.slice(2);
const numbers = [1, 2];
const vxlanOnly = way === 'vxlan' ? numbers : [];
const transferS = 2;
const cluster = openNodes(numbers);
const { lab } = cluster;
const nodes = [...cluster.nodes.values()];
const isInKernel = lab.run('ip link add try type wireguard 2>&1 && ip link del try || true') === '';
const hosts = [11, 12].map((number) => ({ number, path: lab.space(), key: makeWireguardKey() }));

/**
 * The hosts are on the same wire as the nodes. NOTE: wireguard-go has its own session, as on the nodes, because the
 * kernel shares CPU time between sessions.
 */
async function linkHost({ number, path, key }: (typeof hosts)[number]): Promise<void> {
  const name = `bare${number}`;
  lab.run(`ip link add ${name} master br0 up type veth peer name eth0 netns ${path}`);
  lab.run(
    `ip addr add 192.0.2.${number}/24 dev eth0; ip link set eth0 up
     ${isInKernel ? `ip link add ${name} type wireguard` : `setsid --wait wireguard-go ${name} >/dev/null 2>&1`}
     ip addr add 172.31.0.${number}/24 dev ${name}; ip link set ${name} mtu ${wireguardMtu(1500, 4)} up`,
    path,
  );
  const set = hosts
    .filter((other) => other.number !== number)
    .map((other) => ({
      publicKey: publicKeyOf(other.key),
      endpoint: { ip: parseIp(`192.0.2.${other.number}`)!, port: 2377 },
      allowedIps: [parseCidr(`172.31.0.${other.number}/32`)!],
      keepaliveS: 0,
    }));
  const link = isInKernel ? kernelLink(name) : programLink(name);
  let changed: Promise<void> = Promise.resolve();
  inNetworkNamespace(path, () => {
    changed = link.change({ privateKey: key, port: 2377, set, remove: [] });
  });
  await changed;
}

function measure(from: string | undefined, target: string): number {
  // The first packet waits for WireGuard's handshake.
  lab.run(`ping -c 1 -w 30 ${target}`, from);
  const text = lab.run(`iperf3 -c ${target} -t ${transferS} -J`, from);
  const result: { end: { sum_received: { bits_per_second: number } } } = JSON.parse(text);
  return result.end.sum_received.bits_per_second / 1e9;
}

const servers: ChildProcess[] = [];
try {
  if (program !== undefined) lab.run(`mount --bind ${program} ${findProgram(['wireguard-go'])}`);
  const keys = await keysOf(cluster);
  for (const node of nodes)
    await node.apply(clusterState(node.number, { numbers, isEncrypted: () => true, keys, vxlanOnly }));
  for (const host of hosts) await linkHost(host);
  const [client, server] = nodes.map((node) => node.containerPath(`a${node.number}`));
  for (const path of [server, hosts[1]?.path]) {
    servers.push(spawn('nsenter', [`--net=${path}`, 'iperf3', '-s'], { stdio: 'ignore' }));
    lab.run(`timeout 30 sh -c 'until ss -Hltn | grep -q :5201; do sleep 0.1; done'`, path);
  }
  const rates = Array.from({ length: Number(rounds) }, () => ({
    overlay: measure(client, containerIp('a', 2)),
    bare: measure(hosts[0]?.path, '172.31.0.12'),
  }));
  const figures: EncryptedRates = {
    isInKernel,
    overlay: median(rates.map((one) => one.overlay)),
    bare: median(rates.map((one) => one.bare)),
  };
  process.stdout.write(JSON.stringify(figures));
} finally {
  for (const one of servers) one.kill();
  // wireguard-go ends with its link.
  for (const { number, path } of hosts) lab.run(`ip link del bare${number} || true`, path);
  await cluster.clean();
}
