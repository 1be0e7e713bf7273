import type { NftChain } from '../../os/netlink-nft.ts';
import { dnsPort } from '../dns/addresses.ts';
import { anyLinkPrefix, type KernelNames } from '../link-names.ts';

/** Names the rules that drop packets, and writes the commands that let them pass. Pure. */
export type Blocker = NftChain & {
  /** The variant of iptables that manages the chain; null: nft does. */
  readonly program: string | null;
};

export type Need =
  | { readonly kind: 'FORWARD' | 'INPUT' | 'OUTPUT' }
  | {
      readonly kind: 'port';
      readonly hostPort: number;
      readonly protocol: string;
      /** A program of the host listens on it: it is not forwarded. */
      readonly isOfHost?: boolean;
    };

export function blockerText({ family, table, chain, program }: Blocker): string {
  return program === 'iptables-legacy'
    ? `table ${table} of ${program}, chain ${chain}`
    : `table ${family} ${table}, chain ${chain}`;
}

export function commandsFor(need: Need, by: Blocker, names: KernelNames, vxlanPort: number): string[] {
  if (by.table === 'firewalld' && need.kind === 'port' && need.isOfHost === true)
    return ['', '--permanent '].map(
      (when) => `sudo firewall-cmd ${when}--add-port=${need.hostPort}/${need.protocol}`,
    );
  if (by.table === 'firewalld')
    return need.kind === 'port'
      ? [
          "sudo sed -i 's/^StrictForwardPorts=.*/StrictForwardPorts=no/' /etc/firewalld/firewalld.conf",
          'sudo firewall-cmd --reload',
        ]
      : [`sudo firewall-cmd --zone=trusted --change-interface=${names.linkPrefix}+`];
  // Names come from the kernel, and may contain anything.
  const quoted = (text: string): string =>
    /^[\w.-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
  return matchesOf(need, vxlanPort).map(([nft, iptables]) =>
    by.program === null
      ? `sudo nft ${quoted(`insert rule ${by.family} ${by.table} ${by.chain} ${nft} accept`)}`
      : `sudo ${by.program} -I ${quoted(by.chain)} ${iptables} -j ACCEPT`,
  );
}

/** In the words of nft and of iptables. */
function matchesOf(need: Need, vxlanPort: number): (readonly [string, string])[] {
  const from = [`iifname "${anyLinkPrefix}*"`, `-i ${anyLinkPrefix}+`] as const;
  const to = [`oifname "${anyLinkPrefix}*"`, `-o ${anyLinkPrefix}+`] as const;
  const answers = ([nft, iptables]: readonly [string, string]): [string, string] => [
    `${nft} ct state established,related`,
    `${iptables} -m conntrack --ctstate RELATED,ESTABLISHED`,
  ];
  const toHost = (protocol: string, port: number): [string, string] => [
    `${from[0]} ${protocol} dport ${port}`,
    `${from[1]} -p ${protocol} --dport ${port}`,
  ];
  if (need.kind === 'port' && need.isOfHost === true)
    return [[`${need.protocol} dport ${need.hostPort}`, `-p ${need.protocol} --dport ${need.hostPort}`]];
  if (need.kind === 'port')
    return [
      [
        `${to[0]} meta l4proto ${need.protocol} ct status dnat ct original proto-dst ${need.hostPort}`,
        `${to[1]} -p ${need.protocol} -m conntrack --ctstate DNAT --ctorigdstport ${need.hostPort}`,
      ],
    ];
  return {
    FORWARD: [from, answers(to)],
    INPUT: [toHost('udp', dnsPort), toHost('tcp', dnsPort), toHost('udp', vxlanPort), answers(from)],
    OUTPUT: [to],
  }[need.kind];
}
