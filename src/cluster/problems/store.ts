import { timeText } from '../../model/time-text.ts';
import { restartGraceMs } from '../decide/node-health.ts';
import { allOf } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { nodeSubject, reportsOf } from './nodes.ts';

export function* lostQuorum(facts: Facts): Iterable<Finding> {
  if (facts.hasQuorum) return;
  yield {
    kind: 'no-quorum',
    severity: 'critical',
    title: 'No quorum',
    subject: { type: 'cluster', name: 'managers' },
    cause:
      'the managers have no leader, so nothing is deployed, moved or renewed, and this list may be outdated',
    fix:
      clockAdvice(facts) +
      '`flotilla store status` shows which managers are missing: start them, or repair the network',
  };
}

/** Without a leader, only this manager reports, and its certificate is all that its clock can be compared with. */
function clockAdvice(facts: Facts): string {
  for (const [{ hostname }, { certificate }] of reportsOf(facts)) {
    if (certificate === undefined) continue;
    const { fromMs, untilMs } = certificate;
    if (facts.nowMs < fromMs || facts.nowMs > untilMs)
      return (
        `the clock of ${hostname} says ${timeText(facts.nowMs)}, but its certificate is valid ` +
        `from ${timeText(fromMs)} until ${timeText(untilMs)}: ` +
        'if the time is wrong, set the clocks of the managers. Otherwise, '
      );
  }
  return '';
}

/** A manager whose node is up can still be cut off from the store. One that restarts has announced that. */
export function* silentManagers({ view, silentMembers, nowMs }: Facts): Iterable<Finding> {
  for (const node of allOf(view, 'node')) {
    const member = silentMembers.find((one) => one.id === node.memberId);
    if (
      node.role === 'manager' &&
      node.status === 'ready' &&
      nowMs - (node.stoppedMs ?? -Infinity) >= restartGraceMs &&
      member !== undefined
    )
      yield {
        kind: 'manager-unreachable',
        key: 'contact',
        severity: 'warning',
        title: 'Unreachable',
        subject: nodeSubject(node),
        ...explainSilence(node.hostname, member),
      };
  }
}

function explainSilence(
  hostname: string,
  { address, isConnected }: Facts['silentMembers'][number],
): Pick<Finding, 'cause' | 'fix'> {
  if (isConnected === false)
    return {
      cause: `the leader can't reach the store of the manager ${hostname}`,
      fix: `check that ${address} is an address of ${hostname}, and open that TCP port for the other managers`,
    };
  return {
    cause: isConnected
      ? `the leader is connected to the manager ${hostname}, but its store does not answer`
      : `the manager ${hostname} has no contact with etcd`,
    fix:
      `on ${hostname}, read \`flotilla store status\` and the daemon's log; ` +
      'upgrade it if `flotilla node ls` shows an older version',
  };
}

/** The first has a finder of its own, and the second is only advice. */
const ignoredAlarms = ['no-quorum', 'even-voters'];
/** With these, the store accepts no changes. */
const blockingAlarms = [
  'disk-full',
  'log-full',
  'removed',
  'etcd-unusable',
  'etcd-full',
  'etcd-rewound',
];

/** Each alarm once, although several managers may have it. */
export function* storeAlarms(facts: Facts): Iterable<Finding> {
  const raised = reportsOf(facts).flatMap(([{ hostname }, { alarms }]) =>
    alarms.map((alarm) => ({
      hostname,
      name: alarm.replace(/:.*/s, ''),
      text: /: (.*)/s.exec(alarm)?.[1],
    })),
  );
  for (const [name, all] of Map.groupBy(raised, (one) => one.name)) {
    const hosts = all.map((one) => one.hostname).join(', ');
    if (!ignoredAlarms.includes(name))
      yield {
        kind: 'store-alarm',
        severity: blockingAlarms.includes(name) ? 'critical' : 'warning',
        title: 'Alarm',
        subject: { type: 'store', name },
        cause: `the store has the alarm ${name} on ${hosts}`,
        detail: all[0]?.text,
        fix: alarmFix(name, hosts),
      };
  }
}

function alarmFix(name: string, hosts: string): string {
  if (name === 'two-voters')
    return 'add a third manager: promote a worker with `flotilla node promote NODE`, or let another machine join';
  if (name === 'disk-full' || name === 'log-full')
    return `free space on the disk of ${hosts}; \`flotilla system df\` on that machine shows what uses it`;
  if (name === 'removed') return `on ${hosts}, run \`flotilla swarm leave --force\`, and join again`;
  return name.startsWith('etcd-')
    ? 'see "Alarms" in docs/etcd.md'
    : 'see "Monitoring" and "Repair" in docs/store.md';
}
