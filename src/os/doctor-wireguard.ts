import { existsSync, readdirSync, readFileSync } from 'node:fs';
import type { Check } from './doctor-disk.ts';
import { findProgram } from './machine.ts';
import { readText } from './node-facts.ts';

/** *Offloads* let wireguard-go move 64 KB at a time instead of one packet. */
export type WireguardFacts = {
  readonly isInKernel: boolean;
  /** The installed wireguard-go. */
  readonly program: { readonly hasOffloads: boolean } | null;
  /** Our links that a running wireguard-go provides. */
  readonly links: readonly { readonly name: string; readonly hasOffloads: boolean }[];
  readonly isDebian12: boolean;
};

/** IFF_VNET_HDR of linux/if_tun.h. */
const offloadFlag = 0x4000;
/** NOTE: the first releases with offloads print the version of the last one without. Go keeps names of functions. */
const offloadFunction = 'wireguard/tun.handleVirtioRead';

export function readWireguardFacts(): WireguardFacts {
  const modules = `/lib/modules/${readText('/proc/sys/kernel/osrelease').trim()}`;
  const path = findProgram(['wireguard-go']);
  const links = existsSync('/sys/class/net') ? readdirSync('/sys/class/net') : [];
  return {
    isInKernel:
      existsSync('/sys/module/wireguard') ||
      ['modules.dep', 'modules.builtin'].some((name) =>
        readText(`${modules}/${name}`).includes('/wireguard.ko'),
      ),
    program: path === null ? null : { hasOffloads: readFileSync(path).includes(offloadFunction) },
    links: links
      .filter((name) => /^fl\w{4}wg$/.test(name) && existsSync(`/sys/class/net/${name}/tun_flags`))
      .map((name) => ({
        name,
        hasOffloads: (Number(readText(`/sys/class/net/${name}/tun_flags`)) & offloadFlag) !== 0,
      })),
    isDebian12: readText('/etc/debian_version').startsWith('12.'),
  };
}

/** Only clusters need it: it encrypts packets between nodes. */
export function wireguardCheck(facts: WireguardFacts): Check {
  const [found, fix] = describe(facts);
  return { name: 'WireGuard, for clusters', isOk: fix === null, isRequired: false, found, fix };
}

function describe({
  isInKernel,
  program,
  links,
  isDebian12,
}: WireguardFacts): [found: string, fix: string | null] {
  const restart = links.map(({ name }) => `sudo ip link del ${name}`).join('; ');
  const recreate = `${restart} (the daemon recreates it; traffic to other nodes pauses for a few seconds)`;
  if (isInKernel && links.length === 0) return ['in the kernel', null];
  if (isInKernel)
    return [
      'in the kernel, but the slower wireguard-go is running',
      `sudo modprobe wireguard, restart the daemon, and run: ${recreate}`,
    ];
  if (program === null) return ['neither in the kernel nor as a program', 'flotilla doctor --fix'];
  const kernel = 'use a kernel with WireGuard, such as that of your distribution';
  if (!program.hasOffloads) {
    const install = isDebian12
      ? 'on Linux 5.12 or later, add bookworm-backports to the sources of apt and run: ' +
        'sudo apt-get install -t bookworm-backports wireguard-go'
      : 'install wireguard-go 0.0.20250522 or later';
    return [
      'not in the kernel, and wireguard-go has no offloads: encrypted traffic between nodes is several times slower',
      `${kernel}; or ${install}${links.length === 0 ? '' : `; then run: ${recreate}`}`,
    ];
  }
  if (links.some((one) => !one.hasOffloads))
    return ['not in the kernel, and an older wireguard-go without offloads is still running', recreate];
  return [
    'not in the kernel; wireguard-go has offloads, but is slow for small packets and for published ports',
    kernel,
  ];
}
