import { dnsPort } from '../dns/addresses.ts';
import type { KernelNames } from '../link-names.ts';

/**
 * Our chains in the table `filter` of iptables. A packet must be accepted by every table, so our own can't overrule the
 * policies that Docker and ufw set. These chains come after the administrator's rules, and only replace the policy.
 * Pure.
 */
export type FilterTable = {
  /** By chain; `-` for those that are not built in. */
  readonly policies: ReadonlyMap<string, string>;
  /** By chain, without `-A CHAIN`. */
  readonly rules: ReadonlyMap<string, readonly string[]>;
};

/** The rules of our chains, by their names. */
export type OwnChains = ReadonlyMap<string, readonly string[]>;

const hooks = ['INPUT', 'FORWARD', 'OUTPUT'] as const;
const answers = '-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT';

/** In: the output of `iptables-save -t filter`. */
export function parseFilterTable(text: string): FilterTable {
  const chains = [...text.matchAll(/^:(\S+) (\S+)/gm)];
  const rules = Map.groupBy(text.matchAll(/^-A (\S+) (.*)$/gm), ([, chain = '']) => chain);
  return {
    policies: new Map(chains.map(([, chain = '', policy = '']) => [chain, policy])),
    rules: new Map([...rules].map(([chain, lines]) => [chain, lines.map(([, , rule = '']) => rule)])),
  };
}

/** None if the table needs none. In: the port of VXLAN; null on a single machine. */
export function buildChains(
  table: FilterTable,
  names: KernelNames,
  vxlanPort: number | null,
): OwnChains {
  const drops = (hook: string): boolean => table.policies.get(hook) === 'DROP';
  // NOTE: while ufw reloads, it has no policies, but keeps this chain.
  const hasUfw = table.policies.has('ufw-after-input') || table.policies.has('ufw6-after-input');
  if (!hasUfw && !hooks.some(drops)) return new Map();
  const links = `${names.linkPrefix}+`;
  const isHostOpen =
    !drops('INPUT') && !table.rules.get('INPUT')?.some((rule) => /^-j (?:DROP|REJECT)\b/.test(rule));
  const tunnel = `-i ${names.wireguardLink} -p udp --dport ${vxlanPort} -j ACCEPT`;
  const chains = {
    INPUT: [
      `-i ${links} ${answers}`,
      ...['udp', 'tcp'].map((protocol) => `-i ${links} -p ${protocol} --dport ${dnsPort} -j ACCEPT`),
      ...(vxlanPort === null ? [] : [tunnel, `-i ${names.wireguardLink} -p icmp -j ACCEPT`]),
    ],
    FORWARD: [
      `-i ${links} -j ACCEPT`,
      `-o ${links} ${answers}`,
      `-o ${links} -m conntrack --ctstate DNAT -j ${chainName(names, 'PORTS')}`,
    ],
    OUTPUT: [`-o ${links} -j ACCEPT`],
    PORTS: [...ufwRules(table), ...(isHostOpen && drops('FORWARD') ? ['-j ACCEPT'] : [])],
  };
  return new Map(Object.entries(chains).map(([part, rules]) => [chainName(names, part), rules]));
}

/** What the table has of ours, to notice changes; null if a jump to these chains is missing or misplaced. */
export function ownRulesText(table: FilterTable, names: KernelNames): string | null {
  const chains = ownChainNames(table, names);
  const isPlaced = (hook: string): boolean => {
    const rules = table.rules.get(hook) ?? [];
    const before = rules.slice(0, placeIn(rules));
    // Other instances want the same place.
    const last = before.slice(before.findLastIndex((rule) => !rule.startsWith('-j flotilla_')) + 1);
    return last.includes(`-j ${chainName(names, hook)}`);
  };
  if (chains.length > 0 && !hooks.every(isPlaced)) return null;
  return chains.map((chain) => [chain, ...(table.rules.get(chain) ?? [])].join('\n')).join('\n');
}

/** Input for `iptables-restore --noflush` that replaces our chains in one transaction. */
export function restoreScript(table: FilterTable, names: KernelNames, chains: OwnChains): string {
  const surplus = ownChainNames(table, names).filter((chain) => !chains.has(chain));
  const jumps = hooks.flatMap((hook) => {
    const jump = `-j ${chainName(names, hook)}`;
    const rules = table.rules.get(hook) ?? [];
    const place = placeIn(rules.filter((rule) => rule !== jump));
    return [
      ...rules.filter((rule) => rule === jump).map(() => `-D ${hook} ${jump}`),
      ...(chains.size === 0 ? [] : [`-I ${hook} ${place + 1} ${jump}`]),
    ];
  });
  return [
    '*filter',
    ...[...chains.keys(), ...surplus].map((chain) => `:${chain} - [0:0]`),
    ...[...chains].flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...jumps,
    ...surplus.map((chain) => `-X ${chain}`),
    'COMMIT\n',
  ].join('\n');
}

/**
 * What ufw says about new connections to a published port. `limited`: it has a rule that accepts some; null: it is not
 * enabled, or leaves the port open.
 */
export function ufwVerdict(
  table: FilterTable,
  { hostPort, protocol }: { readonly hostPort: number; readonly protocol: string },
): 'closed' | 'limited' | null {
  const isDenying = ['INPUT', 'FORWARD'].every((hook) => table.policies.get(hook) === 'DROP');
  if (!isDenying || !table.policies.has('ufw-user-input')) return null;
  const first = ufwRules(table).find((rule) => {
    const [, from = 0, to = from] = /--ctorigdstport (\d+)(?::(\d+))?/.exec(rule) ?? ['', 0, 65_535];
    const isOfPort = Number(from) <= hostPort && hostPort <= Number(to);
    const isOfProtocol = (/-p (\S+)/.exec(rule)?.[1] ?? protocol) === protocol;
    const isForAll = !/-[si] |-m recent|--ctorigdst /.test(rule);
    return isOfPort && isOfProtocol && (isForAll || rule.endsWith('-j ACCEPT'));
  });
  return first?.endsWith('-j ACCEPT') === true ? 'limited' : 'closed';
}

/**
 * The rules of `ufw allow`, `deny`, `reject` and `limit` are for packets to the host. A packet for a published port is
 * forwarded instead, and has the container's address and port by then: these rules look at its original ones.
 */
function ufwRules(table: FilterTable): string[] {
  const rules = table.rules.get('ufw-user-input') ?? table.rules.get('ufw6-user-input') ?? [];
  return rules.flatMap((saved) => {
    const rule = saved
      .replace(/-m comment --comment (?:"(?:[^"\\]|\\.)*"|\S+) ?/, '')
      .replace(/-j ufw6?-user-limit-accept$/, '-j ACCEPT')
      .replace(/-j ufw6?-user-limit$/, '-j REJECT')
      .replace(/(?<=^| )-d (\S+)/, '-m conntrack --ctorigdst $1');
    // Logging; ufw can't delete a chain that we jump to.
    if (/-j (?!ACCEPT|DROP|REJECT)/.test(rule)) return [];
    const [match, ports] = /(?:-m multiport --dports|--dport) (\S+)/.exec(rule) ?? [];
    if (match === undefined || ports === undefined) return [rule];
    return ports.split(',').map((port) => rule.replace(match, `-m conntrack --ctorigdstport ${port}`));
  });
}

/** The number of rules before our jump: all, except those with which ufw logs and rejects what it has not accepted. */
function placeIn(rules: readonly string[]): number {
  const index = rules.findIndex((rule) => /^-j ufw6?-after-(?:input|forward|output)$/.test(rule));
  return index < 0 ? rules.length : index;
}

function chainName(names: KernelNames, part: string): string {
  return `${names.table}_${part}`;
}

function ownChainNames(table: FilterTable, names: KernelNames): string[] {
  return [...table.policies.keys()].filter((chain) => chain.startsWith(chainName(names, '')));
}
