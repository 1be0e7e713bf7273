import { execFileSync } from 'node:child_process';
import { connect, createServer, type Server } from 'node:net';
import { inNetworkNamespace } from '../../src/os/netns.ts';
import { slowDown } from './slow-link.ts';
import { type Space, startSpace } from './space.ts';

/** The faults of the connection between two machines. */
type Fault = {
  readonly from: string;
  readonly to: string;
  readonly lostPercent: number;
  /** It only affects UDP packets above this size. */
  readonly aboveBytes?: number;
};

/**
 * The network of a lab's machines: a bridge in a separate namespace. Each machine has a port with its name,
 * so a fault is a rule for two ports.
 */
export class Switch {
  readonly #space: Space;
  readonly #servers: Server[] = [];
  readonly #routers = new Map<number, Space>();
  #faults: readonly Fault[] = [];
  /** The functions that end the delays. */
  readonly #slow = new Map<string, () => void>();

  private constructor(space: Space) {
    this.#space = space;
  }

  static async open(): Promise<Switch> {
    const space = await startSpace(['--net'], '');
    const made = new Switch(space);
    made.#run('ip', 'link', 'set', 'lo', 'up');
    // NOTE: otherwise it has the lowest address of its ports. When that machine is turned off, the others send to
    // the old address for up to a minute.
    made.#run('ip', 'link', 'add', 'lan', 'address', switchMac, 'type', 'bridge');
    made.#run('ip', 'address', 'add', `${addressOf(switchNumber)}/24`, 'dev', 'lan');
    made.#run('ip', 'link', 'set', 'lan', 'up');
    return made;
  }

  /** Connects a machine with the link `eth0` and its address. */
  plug(name: string, number: number, machinePid: number): void {
    const inMachine = (...args: readonly string[]): void =>
      void execFileSync('nsenter', [`--net=/proc/${machinePid}/ns/net`, 'ip', ...args]);
    const peer = ['type', 'veth', 'peer', 'name', 'eth0', 'netns', String(machinePid)];
    this.#slow.get(name)?.();
    this.#slow.delete(name);
    // The kernel removes the link of a machine that was just turned off a little later.
    this.#run('sh', '-c', `ip link delete ${name} 2>/dev/null || true`);
    this.#run('ip', 'link', 'add', name, ...peer);
    this.#run('ip', 'link', 'set', name, 'master', 'lan', 'up');
    inMachine('link', 'set', 'lo', 'up');
    // As on a real machine, it is the same after a reboot, so that the others reach it immediately.
    inMachine('link', 'set', 'eth0', 'address', macOf(number));
    inMachine('address', 'add', `${addressOf(number)}/24`, 'dev', 'eth0');
    inMachine('address', 'add', `${address6Of(number)}/64`, 'dev', 'eth0', 'nodad');
    inMachine('link', 'set', 'eth0', 'up');
    inMachine('route', 'add', 'default', 'via', addressOf(switchNumber));
  }

  /** A router like those at home: it has an address on the bridge, and machines behind it share that. */
  async addRouter(number: number, isForwarding = false): Promise<void> {
    if (this.#routers.has(number)) return;
    const router = await startSpace(['--net'], 'sysctl -qw net.ipv4.ip_forward=1; ip link set lo up');
    this.#routers.set(number, router);
    const name = `router${number}`;
    this.#run(
      'ip',
      'link',
      'add',
      name,
      'type',
      'veth',
      'peer',
      'name',
      'wan',
      'netns',
      String(router.pid),
    );
    this.#run('ip', 'link', 'set', name, 'master', 'lan', 'up');
    runIn(
      router.netPath,
      `ip address add ${routerAddressOf(number)}/24 dev wan
       ip link set wan up
       ip route add default via ${addressOf(switchNumber)}
       nft 'table ip nat { chain out { type nat hook postrouting priority 100; oifname wan masquerade ${isForwarding ? '' : 'random'}; }; }'`,
    );
    const inward = `type nat hook prerouting priority -100; iifname wan dnat to 192.168.${100 + number}.10`;
    if (isForwarding) runIn(router.netPath, `nft 'table ip nat { chain in { ${inward}; }; }'`);
  }

  /** Its link `eth0` leads to the router, with a private address. */
  plugBehind(number: number, name: string, machinePid: number): void {
    const router = this.#routers.get(number);
    if (router === undefined) throw new Error(`there is no router ${number}`);
    const home = `192.168.${100 + number}`;
    const inMachine = `/proc/${machinePid}/ns/net`;
    runIn(inMachine, 'ip link delete eth0 2>/dev/null || true; ip link set lo up');
    runIn(
      router.netPath,
      `ip link delete ${name} 2>/dev/null || true
       ip link add ${name} type veth peer name eth0 netns ${machinePid}
       ip address replace ${home}.1/24 dev ${name}
       ip link set ${name} up`,
    );
    runIn(
      inMachine,
      `ip address add ${home}.10/24 dev eth0; ip link set eth0 up; ip route add default via ${home}.1`,
    );
  }

  /**
   * Forwards connections from the machines to a port on this host's loopback. Returns its address for the
   * machines, as host:port.
   */
  relay(port: number): string {
    const server = createServer((socket) => {
      const other = connect(port, '127.0.0.1');
      socket.pipe(other).pipe(socket);
      socket.on('error', () => other.destroy());
      other.on('error', () => socket.destroy());
    });
    // NOTE: without a hostname, the socket exists before `listen` returns.
    inNetworkNamespace(this.#space.netPath, () => void server.listen(relayPort + this.#servers.length));
    this.#servers.push(server);
    return `${switchAddress}:${relayPort + this.#servers.length - 1}`;
  }

  /** Replaces all faults. */
  setFaults(faults: readonly Fault[]): void {
    this.#faults = faults;
    const rules = this.#faults.map(({ from, to, lostPercent, aboveBytes }) => {
      const large = aboveBytes === undefined ? '' : `meta l4proto udp meta length > ${aboveBytes} `;
      const some = lostPercent < 100 ? `numgen random mod 100 < ${lostPercent} ` : '';
      return `iifname "${from}" oifname "${to}" ${large}${some}drop;`;
    });
    const chain = `chain forward { type filter hook forward priority 0; ${rules.join(' ')} };`;
    this.#run(
      'nft',
      `add table bridge faults; delete table bridge faults; table bridge faults { ${chain} }`,
    );
  }

  /** The network of the bridge itself. No fault lies between it and a machine, except for delays. */
  get netPath(): string {
    return this.#space.netPath;
  }

  get faults(): readonly Fault[] {
    return this.#faults;
  }

  /** Delays all packets from and to a machine. */
  async delay(name: string, delayMs: number): Promise<void> {
    this.#slow.get(name)?.();
    this.#slow.set(name, await slowDown(this.#space.netPath, name, delayMs));
  }

  endDelays(): void {
    for (const end of this.#slow.values()) end();
    this.#slow.clear();
  }

  async close(): Promise<void> {
    for (const server of this.#servers) server.close();
    for (const router of this.#routers.values()) await router.end();
    await this.#space.end();
  }

  #run(file: string, ...args: readonly string[]): void {
    execFileSync('nsenter', [`--net=${this.#space.netPath}`, file, ...args]);
  }
}

function runIn(netPath: string, script: string): void {
  execFileSync('nsenter', [`--net=${netPath}`, 'sh', '-ec', script]);
}

const switchNumber = 254;
export const switchMac: string = macOf(switchNumber);
export const switchAddress: string = addressOf(switchNumber);
const relayPort = 5000;

function macOf(number: number): string {
  return `02:00:c6:12:00:${number.toString(16).padStart(2, '0')}`;
}

/** An address range for testing devices (RFC 2544), which no host uses. */
export function addressOf(number: number): string {
  return `198.18.0.${number}`;
}

export function routerAddressOf(number: number): string {
  return addressOf(200 + number);
}

/** The same for IPv6 (RFC 5180). */
export function address6Of(number: number): string {
  return `2001:2::${number}`;
}
