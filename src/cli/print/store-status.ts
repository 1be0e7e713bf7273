import type { Distribution, StoreMember, StoreMetrics, StoreStatus } from '../../api/store.ts';
import { bytesSize, humanDuration } from '../../base/units.ts';
import { plainText } from './plain-text.ts';
import { formatTable } from './table.ts';

/**
 * Formats the answer for `flotilla store status`: alarms, leader, members, latencies and queues.
 * Distributions have buckets bounded by powers of two, so percentiles are upper bounds: `≤ 128 µs`. `--format
 * json` has the raw numbers.
 */
export function storeStatusText(status: StoreStatus): string {
  const { metrics, etcdUrl } = status;
  const own = <Row extends readonly [string, string, unknown?]>(rows: readonly Row[]): readonly Row[] =>
    rows.filter(([, field]) => etcdUrl === undefined || !raftOnly.has(field));
  const alarms = status.alarms.map((alarm) => `! ${plainText(alarm)}\n`);
  const facts = summary(status).map(([name, text]) => `${name.padEnd(12)} ${plainText(text)}\n`);
  return [
    alarms.length === 0 ? 'no alarms\n' : alarms.join(''),
    `\n${facts.join('')}`,
    `\n${storeMembersText(status)}`,
    `\n${formatTable(
      ['LATENCY', 'P50', 'P99', 'MAX', 'COUNT'],
      own(timings).map(([name, field, unit]) => timingRow(name, metrics[field], unit)),
    )}`,
    `\n${formatTable(
      ['PENDING', ''],
      own(waiting).map(([name, field, bytes]) => [
        name,
        `${count(metrics[field])}${bytes === null ? '' : ` (${bytesSize(metrics[bytes])})`}`,
      ]),
    )}`,
    `\n${formatTable(
      ['SINCE START', ''],
      own(counts).map(([name, field]) => [name, count(metrics[field])]),
    )}`,
  ].join('');
}

/** Formats the members for `status` and `members`. */
export function storeMembersText({ members, etcdUrl }: StoreStatus): string {
  if (etcdUrl !== undefined)
    return formatTable(
      ['MEMBER', 'ADDRESS', 'REACHABLE', 'NODE'],
      members.map(({ id, address, isReachable, hostname = '-' }) => [
        id,
        address ?? '-',
        isReachable ? 'yes' : 'no',
        hostname,
      ]),
    );
  return formatTable(
    ['MEMBER', 'ADDRESS', 'ROLE', 'REACHABLE', 'LOG TO', 'NODE'],
    members.map(memberRow),
  );
}

/** The names of metrics with a given type. */
type MetricOf<T> = {
  [K in keyof StoreMetrics]: StoreMetrics[K] extends T ? K : never;
}[keyof StoreMetrics];

type Unit = 'us' | 'ms' | 'entries';

const timings: readonly (readonly [name: string, field: MetricOf<Distribution>, unit: Unit])[] = [
  ['log write and fsync', 'syncUs', 'us'],
  ['change until applied', 'commitUs', 'us'],
  ['applying an entry', 'applyUs', 'us'],
  ['event loop delay', 'stallMs', 'ms'],
  ['entries per fsync', 'batchEntries', 'entries'],
];

const waiting: readonly (readonly [
  name: string,
  field: MetricOf<number>,
  bytesField: MetricOf<number> | null,
])[] = [
  ['changes awaiting their outcome', 'proposalsPending', null],
  ['changes not in the log yet', 'proposalsQueued', null],
  ['reads', 'readsPending', null],
  ['log writes', 'writesQueued', null],
  ['entries to apply', 'applyQueued', null],
  ['appends in flight', 'appendsUnderWay', 'appendBytesUnderWay'],
  ['snapshots being sent', 'snapshotsSending', null],
  ['log since the snapshot', 'logEntries', 'logBytes'],
];

const counts: readonly (readonly [name: string, field: MetricOf<number>])[] = [
  ['changes', 'proposals'],
  ['unknown outcomes', 'proposalsUnknown'],
  ['leader changes', 'leaderChanges'],
  ['snapshots created', 'snapshotsMade'],
  ['snapshots sent', 'snapshotsSent'],
  ['snapshots installed', 'snapshotsInstalled'],
];

/** With etcd, managers have no log on disk, and send nothing to each other. */
const raftOnly: ReadonlySet<string> = new Set<keyof StoreMetrics>([
  'syncUs',
  'applyUs',
  'stallMs',
  'batchEntries',
  'writesQueued',
  'applyQueued',
  'appendsUnderWay',
  'snapshotsSending',
  'snapshotsSent',
]);

function summary(status: StoreStatus): readonly (readonly [string, string])[] {
  const { leadership, metrics } = status;
  const { isLeader, leaderId, term } = leadership;
  const leader = leaderId === null ? 'none' : isLeader ? 'this member' : leaderId;
  const age = metrics.snapshotAgeMs;
  const snapshot =
    age === null
      ? 'none yet'
      : `to entry ${count(status.snapshotIndex)}, ${bytesSize(metrics.snapshotBytes)}, ` +
        `${humanDuration(age / 1000)} old`;
  const where = status.etcdUrl === undefined ? 'next to the data they encrypt' : 'and never in etcd';
  return [
    ...(status.etcdUrl === undefined ? [] : [['store', status.etcdUrl] as const]),
    ['member', status.memberId],
    ['cluster', status.clusterId],
    ['leader', `${leader}, term ${count(term)}`],
    ['log', `committed to ${count(status.commitIndex)}, applied to ${count(status.appliedIndex)}`],
    ['snapshot', snapshot],
    [
      'state',
      `${count(metrics.objects)} objects, feature level ${count(status.featureLevel)}, ` +
        `${count(metrics.removedMembers)} ${metrics.removedMembers === 1 ? 'member' : 'members'} removed`,
    ],
    ['keys', status.isAutolocked ? 'locked: each start needs an unlock key' : `on disk, ${where}`],
  ];
}

function memberRow({
  id,
  address,
  role,
  isReachable,
  matchIndex,
  hostname = '-',
}: StoreMember): readonly string[] {
  return [
    id,
    address === null || address === '' ? '-' : address,
    role,
    isReachable ? 'yes' : 'no',
    count(matchIndex),
    hostname,
  ];
}

function timingRow(name: string, reading: Distribution, unit: Unit): readonly string[] {
  if (reading.count === 0) return [name, '-', '-', '-', '0'];
  const share = (part: number): string => {
    const bucket = reading.buckets.find((one) => one.count >= reading.count * part);
    return `≤ ${amount(Math.min(reading.max, bucket?.below ?? reading.max), unit)}`;
  };
  return [name, share(0.5), share(0.99), amount(reading.max, unit), count(reading.count)];
}

function amount(value: number, unit: Unit): string {
  if (unit === 'entries') return count(value);
  const us = unit === 'us' ? value : value * 1000;
  if (us < 1000) return `${us < 10 ? us.toFixed(1) : us.toFixed(0)} µs`;
  return us < 1_000_000
    ? `${(us / 1000).toFixed(us < 10_000 ? 1 : 0)} ms`
    : `${(us / 1_000_000).toFixed(1)} s`;
}

function count(value: number): string {
  return value.toLocaleString('en-US', { maximumFractionDigits: 0 });
}
