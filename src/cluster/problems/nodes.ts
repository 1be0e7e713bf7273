import { humanDuration } from '../../base/units.ts';
import { otherAddressesOf } from '../../model/node-addresses.ts';
import type { NodeObject } from '../../model/objects.ts';
import { advice } from '../../model/problems/fix.ts';
import { takenPortFix } from '../../model/problems/network-fixes.ts';
import type { ReceivedReport } from '../../model/problems/node-report.ts';
import { lossAdvice, removalHint, returnedNode } from '../decide/nodes.ts';
import { standbysOf } from '../decide/standby/groups.ts';
import { autoFailover } from '../decide/standby/promote.ts';
import { allOf } from '../state/view.ts';
import { namesKeptOn } from './dns-records.ts';
import { type Facts, type Finding, idOf } from './finding.ts';

export function nodeSubject({ hostname }: NodeObject): Finding['subject'] {
  return { type: 'node', name: hostname };
}

/** The ID of the problem that a node has while it is down. */
export function lostNodeId(hostname: string): string {
  return idOf({ subject: { type: 'node', name: hostname }, kind: 'node-down', key: 'contact' });
}

export function reportsOf({ view, reports }: Facts): (readonly [NodeObject, ReceivedReport])[] {
  return allOf(view, 'node').flatMap((node) => {
    const report = reports.get(node.id);
    return report === undefined ? [] : [[node, report] as const];
  });
}

export function* lostNodes(facts: Facts): Iterable<Finding> {
  const { view } = facts;
  for (const node of allOf(view, 'node')) {
    if (node.status === 'ready') continue;
    const { hostname, address, status, availability, role } = node;
    const state =
      status === 'down' ? 'is down: the managers have lost contact with it' : 'has not connected yet';
    // A drained worker is usually switched off on purpose.
    const isPlanned = availability === 'drain' && role === 'worker';
    const witness = witnessOf(facts, node);
    const sign = witness === undefined ? '' : `, but its machine still answers ${witness.hostname}`;
    yield {
      kind: 'node-down',
      key: 'contact',
      severity: isPlanned || status === 'unknown' ? 'warning' : 'critical',
      ...(isPlanned ? { isPlanned } : {}),
      title: status === 'down' ? 'Down' : 'Not connected',
      subject: nodeSubject(node),
      sinceMs: node.lastContactMs ?? node.updatedMs,
      cause: `${hostname} (${address ?? 'no address'}) ${state}${sign}${quorumNote(facts, node)}`,
      fix: witness === undefined ? absenceAdvice(facts, node) : reconnectAdvice(node),
    };
  }
}

function absenceAdvice(facts: Facts, node: NodeObject): Finding['fix'] {
  const { view } = facts;
  if (node.isAwaited !== true && returnedNode(view, node) !== null)
    return `a machine with its name has joined as a new node; ${removalHint(view, node)}`;
  const first = takeoverNote(facts, node) + deadRecordsAdvice(facts, node);
  return advice`${first}check that it is up, ${contactCheck}; ${lossAdvice(view, node)}`;
}

/** Says so if nobody has to promote the standby copies of a lost node. */
function takeoverNote({ view }: Facts, { id }: NodeObject): string {
  const own = standbysOf(view).filter((one) => one.group.nodeId === id);
  const isAutomatic =
    own.length > 0 && own.every((one) => 'dueMs' in (autoFailover(view, one, 0) ?? {}));
  return isAutomatic ? 'its standby copies take over by themselves unless it returns; ' : '';
}

/** Says so if the managers that are left are only just a majority. With etcd, one of them is enough. */
function quorumNote({ view, silentMembers }: Facts, { memberId }: NodeObject): string {
  if (silentMembers.find((one) => one.id === memberId)?.isConnected === undefined) return '';
  const count = allOf(view, 'node').filter((one) => one.role === 'manager').length;
  const isLastLoss = count - silentMembers.length - 1 <= count / 2;
  return isLastLoss ? '; the loss of one more manager would end the quorum' : '';
}

const contactCheck = 'that its daemon is running, and that it reaches port 2377/tcp of the managers';
/** In a large cluster, the last probe of a node can be this old. */
const probeAgeMsMax = 10_000;

/** A node that still reaches a lost node's machine. That machine may be writing data, so nobody should give it up. */
export function witnessOf(facts: Facts, lost: NodeObject): NodeObject | undefined {
  const afterMs = (lost.lastContactMs ?? lost.updatedMs) + probeAgeMsMax;
  return reportsOf(facts).find(
    ([, { timeMs, clockAheadMs, reachedNodes = [] }]) =>
      timeMs - clockAheadMs > afterMs && reachedNodes.includes(lost.number ?? -1),
  )?.[0];
}

export function reconnectAdvice({ hostname }: NodeObject): string {
  return `on ${hostname}, check ${contactCheck}`;
}

const shownRecordsMax = 10;

/** Names the DNS records that still send visitors to a lost node. Only admins see a fix of `node-down`. */
function deadRecordsAdvice({ view, hostRecords }: Facts, node: NodeObject): string {
  const addressesOf = (one: NodeObject): (string | null)[] => [one.address, ...otherAddressesOf(one)];
  // Nodes behind one router share its address.
  const living = allOf(view, 'node').flatMap((one) => (one.status === 'ready' ? addressesOf(one) : []));
  const dead = addressesOf(node).filter((one) => !living.includes(one));
  const kept = namesKeptOn(view, node);
  const records = [...(hostRecords ?? [])].flatMap(([host, ips]) =>
    ips
      .filter((ip) => dead.includes(ip) && !kept.includes(host))
      .map((ip) => `${host} ${ip.includes(':') ? 'AAAA' : 'A'} ${ip}`),
  );
  if (records.length === 0) return '';
  const more = records.length > shownRecordsMax ? ` and ${records.length - shownRecordsMax} more` : '';
  const shown = records.slice(0, shownRecordsMax).join(', ');
  const aliases = kept.length === 0 ? '' : ` (aliases of ${kept.join(', ')} need no change)`;
  return (
    'DNS still sends visitors to it, ' +
    `so remove or change these records until it is back${aliases}: ${shown}${more}; `
  );
}

const clockOffsetMsMax = 10_000;

export function* wrongClocks(facts: Facts): Iterable<Finding> {
  for (const [node, { clockAheadMs }] of reportsOf(facts)) {
    if (Math.abs(clockAheadMs) <= clockOffsetMsMax) continue;
    const span = humanDuration(Math.abs(clockAheadMs) / 1000).toLowerCase();
    yield {
      kind: 'clock-wrong',
      severity: 'warning',
      title: 'Wrong clock',
      subject: nodeSubject(node),
      cause: `the clock of ${node.hostname} is ${span} ${clockAheadMs > 0 ? 'ahead of' : 'behind'} that of the leader`,
      fix: 'on the machine with the wrong time: `sudo apt-get install -y systemd-timesyncd`',
    };
  }
}

export function* closedListeners(facts: Facts): Iterable<Finding> {
  for (const [node, report] of reportsOf(facts))
    for (const { setting, sinceMs, error } of report.closedListeners)
      yield {
        kind: 'listener-closed',
        key: `listener-${setting}`,
        severity: 'warning',
        title: 'Not listening',
        subject: nodeSubject(node),
        sinceMs: sinceMs - report.clockAheadMs,
        cause: `the daemon of ${node.hostname} could not open the listener of its setting \`${setting}\``,
        detail: error,
        fix: 'free the address or correct the setting, and run `sudo systemctl restart flotilla` there',
      };
}

/** It also belongs to the service that publishes the port. */
export function* takenPorts({ view }: Facts): Iterable<Finding> {
  for (const node of allOf(view, 'node').filter((one) => one.status === 'ready'))
    for (const { hostPort, protocol, message } of node.portProblems ?? []) {
      const owner = allOf(view, 'task').find(({ nodeId, ports }) =>
        ports.some(
          (one) =>
            one.hostPort === hostPort &&
            one.protocol === protocol &&
            (one.isOnEveryNode === true || nodeId === node.id),
        ),
      );
      yield {
        kind: 'port-taken',
        key: `port-${hostPort}-${protocol}`,
        severity: 'warning',
        title: 'Port is taken',
        subject: nodeSubject(node),
        ...(owner && { projectName: owner.projectName, serviceName: owner.serviceName }),
        cause: `port ${hostPort}/${protocol} does not answer on ${node.hostname}`,
        detail: message,
        fix: takenPortFix({ hostPort }),
      };
    }
}
