import { randomInt } from 'node:crypto';
import { formatIp, parseIp } from '../../base/cidr.ts';
import type { Clock } from '../../base/clock.ts';
import { overlayPortsDefault } from '../../model/node-network.ts';
import { isNetworkNamespace } from '../../os/netns.ts';
import type { CheckedPort, CheckedState } from '../checked-state.ts';
import { probeIps } from '../filter-rules.ts';
import type { TrafficProblem, TrafficQuestion } from '../net.ts';
import type { NetParts } from '../reconcile.ts';
import { type Blocker, blockerText, commandsFor, type Need } from './advice.ts';
import { ufwVerdict } from './iptables-rules.ts';
import { followProbe, hasRouteOutside, openOutside, type Outcome, type Probe } from './probes.ts';

type Parts = Pick<NetParts, 'names' | 'links' | 'filter' | 'firewall' | 'pathOf'> & {
  readonly clock: Clock;
};
type Case = { readonly what: string; readonly need: Need; readonly probe: Probe };
type Result = Case & { readonly outcome: Outcome };

/** A whole range of ports may be published. */
const portsMax = 20;
/** Discard (RFC 863): that a container refuses the connection is an answer, too. */
const unusedPort = 9;

/** Finds out with real packets what the rules of other programs do to our traffic. IPv4 only. */
export function createTrafficCheck(parts: Parts): {
  readonly run: (state: CheckedState, question: TrafficQuestion) => Promise<TrafficProblem[]>;
  readonly idle: () => Promise<void>;
} {
  /** Nobody but the next check has to wait until the link of the last one is removed. */
  let closing: Promise<void> = Promise.resolve();
  return {
    idle: () => closing,
    run: async (state, question) => {
      const hasRules = parts.firewall.exists();
      if (!hasRules && !question.needsAnswers) return [];
      await parts.firewall.follow(state.overlay?.ports.plain ?? null);
      const ports = hasRules ? [...portsOf(state, question), ...hostPortsOf(question)] : [];
      await closing;
      const outside = ports.length === 0 ? null : openOutside(parts.names, parts.links);
      // Above the ports that the kernel chooses by default.
      const sourcePort = randomInt(61_000, 65_536);
      const results: Result[] = [];
      try {
        using _ = parts.filter.trace(sourcePort);
        const cases = [
          ...casesOf(state, question, parts),
          ...ports.map((one) => portCase(one, outside?.path ?? null)),
        ];
        for (const one of cases) {
          const follow = (): Promise<Outcome> => followProbe(one.probe, { ...parts, sourcePort });
          const outcome = await follow();
          // NOTE: a link that has just come up may lose its first packet.
          results.push({ ...one, outcome: outcome.kind === 'lost' ? await follow() : outcome });
        }
      } finally {
        closing = outside?.close().catch(() => undefined) ?? closing;
      }
      const vxlanPort = (state.overlay?.ports ?? overlayPortsDefault).plain;
      return merged(results.flatMap((one) => findingOf(one, parts, vxlanPort) ?? []));
    },
  };
}

/** One container stands for all: one with a way out and a neighbour, if there is one. */
function casesOf(
  state: CheckedState,
  { networkIds, needsAnswers }: TrafficQuestion,
  parts: Parts,
): Case[] {
  const members = state.endpoints.flatMap((endpoint) =>
    endpoint.attachments
      .filter((one) => networkIds.includes(one.network.id))
      .map((one) => ({ ...one, path: parts.pathOf(endpoint.id) })),
  );
  const alive = members.filter((one) => isNetworkNamespace(one.path));
  const sender = alive.find((one) => one.isDefaultRoute && !one.network.isInternal) ?? alive[0];
  if (sender === undefined) return [];
  const [first, second] =
    [...Map.groupBy(alive, (one) => one.network.id).values()].find((list) => list.length > 1) ?? [];
  const tcp = {
    from: sender.path,
    protocol: 'tcp',
    port: unusedPort,
    needsAnswer: needsAnswers,
  } as const;
  const hasWayOut = sender.isDefaultRoute && !sender.network.isInternal && hasRouteOutside();
  const cases: readonly (readonly [string, 'FORWARD' | 'INPUT' | 'OUTPUT', Probe | null])[] = [
    [
      'between containers',
      'FORWARD',
      first === undefined || second === undefined ? null : { ...tcp, from: first.path, ip: second.ip },
    ],
    [
      'from containers to the outside',
      'FORWARD',
      hasWayOut ? { ...tcp, ip: probeIps.server, port: 443, needsAnswer: false } : null,
    ],
    [
      'from containers to the DNS server',
      'INPUT',
      { ...tcp, protocol: 'udp', ip: sender.network.gateway, port: 53 },
    ],
    ['from this host to containers', 'OUTPUT', { ...tcp, from: null, ip: sender.ip }],
  ];
  return cases.flatMap(([what, kind, probe]) =>
    probe === null ? [] : [{ what, need: { kind }, probe }],
  );
}

type Port = Pick<CheckedPort, 'hostIp' | 'hostPort' | 'protocol'> & { readonly isOfHost?: boolean };

function isForOthers({ hostIp }: Port): boolean {
  return hostIp.family === 4 && !formatIp(hostIp).startsWith('127.');
}

function hostPortsOf({ hostPorts = [] }: TrafficQuestion): Port[] {
  return hostPorts
    .flatMap(({ address, port }): Port[] => {
      const hostIp = parseIp(address ?? '0.0.0.0');
      return hostIp === null ? [] : [{ hostIp, hostPort: port, protocol: 'tcp', isOfHost: true }];
    })
    .filter(isForOthers);
}

function portsOf(state: CheckedState, { ports }: TrafficQuestion): Port[] {
  return state.ports
    .filter(isForOthers)
    .filter(({ hostPort, protocol }) => ports?.has(`${hostPort}/${protocol}`) ?? true)
    .slice(0, portsMax);
}

function portCase({ hostIp, hostPort, protocol, isOfHost = false }: Port, from: string | null): Case {
  const ip = hostIp.value === 0n ? probeIps.host : hostIp;
  return {
    what: `${hostPort}/${protocol}`,
    need: { kind: 'port', hostPort, protocol, isOfHost },
    probe: { from, protocol, ip, port: hostPort, needsAnswer: false },
  };
}

type Finding = {
  readonly isPort: boolean;
  readonly what: string;
  readonly cause: string;
  readonly commands: readonly string[];
};

function findingOf(
  { what, need, probe, outcome }: Result,
  parts: Parts,
  vxlanPort: number,
): Finding | null {
  if (outcome.kind === 'passed') return null;
  const tables = [...parts.firewall.tables()].filter(([program]) => program.startsWith('iptables'));
  const isPort = need.kind === 'port';
  const legacy = tables.some(([program]) => program === 'iptables-legacy');
  let by: Blocker | null = null;
  if (outcome.kind === 'dropped') {
    const { family, table, chain } = outcome.by;
    const isOfIptables =
      `${family} ${table}` === 'ip filter' &&
      parts.firewall.tables().get('iptables-nft')?.policies.has(chain);
    by = { family, table, chain, program: isOfIptables === true ? 'iptables-nft' : null };
  } else if (outcome.kind === 'lost' && legacy)
    // It has no trace.
    by = {
      family: 'ip',
      table: 'filter',
      chain: isPort ? (need.isOfHost === true ? 'INPUT' : 'FORWARD') : need.kind,
      program: 'iptables-legacy',
    };
  // ufw's rules are read, because they may be for other senders or links, and the container may not be ready yet.
  const ufw = isPort && by?.program !== null ? tables.map(([, table]) => ufwVerdict(table, need)) : [];
  if (ufw.includes('limited')) return null;
  if (ufw.includes('closed'))
    return { isPort, what, cause: 'ufw', commands: [`sudo ufw allow ${what}`] };
  if (by !== null)
    return {
      isPort,
      what,
      cause: blockerText(by),
      commands: commandsFor(need, by, parts.names, vxlanPort),
    };
  const cause = 'something other than a rule: a route of a VPN, or a firewall that drops the answers';
  return probe.needsAnswer
    ? { isPort, what, cause, commands: ['ip rule', 'sudo nft list ruleset'] }
    : null;
}

/** One problem for each cause. */
function merged(findings: readonly Finding[]): TrafficProblem[] {
  const groups = Map.groupBy(findings, (one) => `${one.isPort} ${one.cause}`);
  return [...groups.values()].map((group) => {
    const { isPort = false, cause = '' } = group[0] ?? {};
    const what = [...new Set(group.map((one) => one.what))].join(', ');
    return {
      code: isPort ? 'NET_PORT_CLOSED' : 'NET_TRAFFIC_BLOCKED',
      message: isPort
        ? `connections from other machines to port ${what} are blocked by ${cause}`
        : `packets ${what} are blocked by ${cause}`,
      commands: [...new Set(group.flatMap((one) => one.commands))],
    };
  });
}
