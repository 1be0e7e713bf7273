import { expect, test } from 'vitest';
import { createClient } from '../../src/api/client.ts';
import { storeCommand } from '../../src/cli/commands/store.ts';
import type { CliContext, Output } from '../../src/cli/context.ts';

async function* sent(answer: unknown): AsyncGenerator<Uint8Array, void, undefined> {
  yield Buffer.from(JSON.stringify(answer));
}

function contextOf(
  answer: unknown,
  isRunning = true,
): { readonly context: CliContext; readonly asked: string[]; readonly written: string[] } {
  const [asked, written]: [string[], string[]] = [[], []];
  const out: Output = {
    write: (text) => void written.push(String(text)),
    isTty: false,
    columns: () => 80,
    rows: () => 24,
  };
  const refuse = (): never => {
    throw new Error('not used here');
  };
  const client = createClient(async ({ method, target }) => {
    asked.push(`${method} ${target}`);
    return { status: 200, body: sent(answer), switched: refuse };
  });
  const context: CliContext = {
    env: {},
    cwd: '/',
    out,
    err: out,
    daemon: refuse,
    daemonIfRunning: async () => (isRunning ? client : null),
    onInterrupt: () => () => undefined,
    stdin: process.stdin,
    nowMs: () => 0,
    messages: { isJson: false, isColoured: false },
  };
  return { context, asked, written };
}

const status = {
  memberId: 'm1',
  clusterId: 'c1',
  leadership: { isLeader: false, leaderId: 'm2', term: 3 },
  commitIndex: 1234,
  appliedIndex: 1230,
  snapshotIndex: 1000,
  featureLevel: 1,
  isAutolocked: true,
  members: [
    { id: 'm1', address: null, role: 'voter', isReachable: true, matchIndex: 1234 },
    { id: 'm2', address: '10.0.0.2:7000', role: 'learner', isReachable: false, matchIndex: 7 },
  ],
  alarms: ['proposals-near-limit: 17000 of 20000 changes wait; above it they are refused'],
  metrics: {
    syncUs: {
      count: 200,
      sum: 1,
      max: 70_000,
      buckets: [
        { below: 64, count: 50 },
        { below: 128, count: 150 },
        { below: 131_072, count: 200 },
      ],
    },
    commitUs: { count: 1, sum: 1, max: 3_000_000, buckets: [{ below: 4_194_304, count: 1 }] },
    applyUs: { count: 0, sum: 0, max: 0, buckets: [] },
    stallMs: {
      count: 10,
      sum: 4,
      max: 1.5,
      buckets: [
        { below: 1, count: 9 },
        { below: 2, count: 10 },
      ],
    },
    batchEntries: {
      count: 4,
      sum: 9,
      max: 7,
      buckets: [
        { below: 2, count: 1 },
        { below: 8, count: 4 },
      ],
    },
    leaderChanges: 2,
    proposals: 17_000,
    proposalsUnknown: 1,
    snapshotsMade: 3,
    snapshotsSent: 0,
    snapshotsInstalled: 0,
    proposalsPending: 17_000,
    proposalsQueued: 3,
    readsPending: 0,
    writesQueued: 1,
    applyQueued: 4,
    appendsUnderWay: 2,
    appendBytesUnderWay: 3072,
    uncommittedBytes: 0,
    snapshotsSending: 0,
    logEntries: 234,
    logBytes: 1_048_576,
    snapshotAgeMs: 125_000,
    snapshotBytes: 4096,
    objects: 12,
    removedMembers: 1,
  },
};

test.for(['rotate', 'lock', 'unlock'])('store keys %s calls the daemon', async (kind) => {
  const { context, asked, written } = contextOf(kind === 'lock' ? { unlockKey: 'FLKEY-1-x' } : null);
  await storeCommand.run(['keys', kind], context);
  expect(asked).toEqual([`POST /v1/store/keys/${kind}`]);
  expect(written.join('')).toBe(kind === 'lock' ? 'unlockKey: FLKEY-1-x\n' : 'done\n');
});

test('an unknown or missing verb is rejected before the daemon is called', async () => {
  const { context, asked } = contextOf(null);
  for (const words of [['keys'], ['keys', 'forget']])
    await expect(storeCommand.run(words, context)).rejects.toMatchObject({ code: 'CLI_USAGE' });
  expect(asked).toEqual([]);
});

test.for([['status'], ['members'], ['members', 'remove', 'm1'], ['backup', 'file'], ['keys', 'rotate']])(
  'store %s does not start a daemon, which would create a store',
  async (words) => {
    const { context, asked } = contextOf(null, false);
    await expect(storeCommand.run(words, context)).rejects.toMatchObject({ code: 'WIRE_NO_DAEMON' });
    expect(asked).toEqual([]);
  },
);

test("store status prints alarms, durations and queues; --format json prints the daemon's response", async () => {
  const { context, written, asked } = contextOf(status);
  await storeCommand.run(['status'], context);
  expect(asked).toEqual(['GET /v1/store/status']);
  expect(`\n${written.join('').replaceAll(/ +$/gm, '')}`).toBe(`
! proposals-near-limit: 17000 of 20000 changes wait; above it they are refused

member       m1
cluster      c1
leader       m2, term 3
log          committed to 1,234, applied to 1,230
snapshot     to entry 1,000, 4KiB, 2 minutes old
state        12 objects, feature level 1, 1 member removed
keys         locked: each start needs an unlock key

MEMBER    ADDRESS         ROLE      REACHABLE   LOG TO    NODE
m1        -               voter     yes         1,234     -
m2        10.0.0.2:7000   learner   no          7         -

LATENCY                P50        P99        MAX       COUNT
log write and fsync    ≤ 128 µs   ≤ 70 ms    70 ms     200
change until applied   ≤ 3.0 s    ≤ 3.0 s    3.0 s     1
applying an entry      -          -          -         0
event loop delay       ≤ 1.0 ms   ≤ 1.5 ms   1.5 ms    10
entries per fsync      ≤ 7        ≤ 7        7         4

PENDING
changes awaiting their outcome   17,000
changes not in the log yet       3
reads                            0
log writes                       1
entries to apply                 4
appends in flight                2 (3KiB)
snapshots being sent             0
log since the snapshot           234 (1MiB)

SINCE START
changes               17,000
unknown outcomes      1
leader changes        2
snapshots created     3
snapshots sent        0
snapshots installed   0
`);
  const raw = contextOf(status);
  await storeCommand.run(['status', '--format', 'json'], raw.context);
  expect(JSON.parse(raw.written.join(''))).toEqual(status);
  await expect(storeCommand.run(['status', '--format', 'yaml'], raw.context)).rejects.toMatchObject({
    code: 'CLI_USAGE',
  });
});

test("store members prints the members like status; --format json prints the daemon's response; changes report their result", async () => {
  const members = [{ id: 'm1', address: null, role: 'voter', isReachable: true, matchIndex: 1234 }];
  const listed = contextOf({ ...status, members });
  await storeCommand.run(['members'], listed.context);
  expect(listed.written.join('').replaceAll(/ +$/gm, '')).toBe(
    'MEMBER    ADDRESS   ROLE      REACHABLE   LOG TO    NODE\nm1        -         voter     yes         1,234     -\n',
  );
  const asJson = contextOf({ ...status, members });
  await storeCommand.run(['members', '--format', 'json'], asJson.context);
  expect(JSON.parse(asJson.written.join(''))).toEqual(members);
  const changed = contextOf([{ id: 'm2', address: '10.0.0.2:7000' }]);
  await storeCommand.run(['members', 'remove', 'm1'], changed.context);
  expect([changed.asked, changed.written.join('')]).toEqual([
    ['POST /v1/store/members'],
    'id: m2\naddress: 10.0.0.2:7000\n',
  ]);
});

test.for([
  'status now',
  'verify /some/dir',
  'backup a b',
  'backup',
  'keys rotate all',
  'members remove m1 m2',
  'members replace m1',
  'members forget m1',
  'recover --yes m2',
  'status --yes',
  'backup --dir /other file',
  'nonsense',
  '--yes',
])('`store %s` is rejected before anything happens', async (line) => {
  const { context, asked } = contextOf(null);
  await expect(storeCommand.run(line.split(' '), context)).rejects.toMatchObject({ code: 'CLI_USAGE' });
  expect(asked).toEqual([]);
});
