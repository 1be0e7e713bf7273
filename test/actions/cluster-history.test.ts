import { expect, test } from 'vitest';
import { historyOfCluster } from '../../src/actions/history/cluster-history.ts';
import { previousLogActions } from '../../src/actions/logs/previous-logs.ts';
import { AppError } from '../../src/base/app-error.ts';
import { followProject } from '../../src/cli/follow-logs.ts';
import { missingText } from '../../src/model/history/story.ts';
import { viewWith } from '../fakes/view-with.ts';

const [onNode, onLeader] = previousLogActions;
const { signal } = new AbortController();
const clock = { nowMs: () => 600_000, after: () => () => undefined };
const outdated = new AppError({ code: 'DAEMON_NODE_OUTDATED', message: 'it runs an older version' });

const lineAt = (timeMs: number) => ({
  stream: 'stdout',
  timeMs,
  time: new Date(timeMs).toISOString(),
  text: String(timeMs),
  isPartial: false,
});

function leaderOf(nodes) {
  const queries = {
    all: () => Object.keys(nodes).map((id) => ({ id, hostname: id, status: 'ready', createdMs: 0 })),
    get: () => ({ createdMs: 0 }),
    view: viewWith(),
    records: () => [],
  };
  return { clock, queries, manager: { queries }, node: (id) => nodes[id] };
}

/** In: the times of the lines of each replaced container. */
function nodeWith(...logs: number[][]) {
  const open = { now: 0, most: 0 };
  async function* read(times: number[]) {
    open.most = Math.max(open.most, ++open.now);
    try {
      yield* times.map(lineAt);
    } finally {
      open.now -= 1;
    }
  }
  const previousLogs = () =>
    logs.map((times, slot) => ({
      serviceName: 'web',
      slot,
      removedMs: 100 + (times[0] ?? 0),
      lines: { [Symbol.asyncIterator]: () => read(times) },
    }));
  const context = { clock, engine: { containers: { previousLogs } }, queries: { tasks: () => [] } };
  return {
    open,
    events: (_, input) => onNode.run(context, input) as AsyncIterable<{ line: { timeMs: number } }>,
  };
}

/** Version 0.3.0 has no history, and takes no period for its logs. */
const released = {
  call: () => Promise.reject(outdated),
  async *events(_, input) {
    if (Object.keys(input).join() !== 'node,project') throw outdated;
    for (const ms of [1, 5, 99]) yield { serviceName: 'web', slot: 1, removedMs: 1, line: lineAt(ms) };
  },
};

/** A present container has printed a line at the time 6. */
async function printed(nodes, options): Promise<string> {
  let text = '';
  const out = { write: (more: string) => void (text += more) };
  async function* events(operation, input) {
    if (operation === onLeader.operation) yield* onLeader.run(leaderOf(nodes), input, { signal });
    else yield { kind: 'line', container: 'db', ...lineAt(6) };
  }
  const command = { client: { events }, context: { out, err: out }, printer: {}, follow: false };
  await followProject({ ...command, projectName: 'shop', services: [], withPrevious: true, ...options });
  return text.trim().replaceAll('\n', ' ');
}

test.for([
  [{ since: 2, untilMs: 50 }, '2 3 4 5 6 7 8 9'],
  [{ since: 2, untilMs: 50, tail: 1 }, '5 6 7 8 9'],
  [{ since: 2, untilMs: 50, follow: true }, '2 3 4 5 7 8 9 6'],
  [{ isPrevious: true }, '1 5 99 2 9 3 7 4 8'],
])('with %j, the logs of three nodes and two versions are %s', async ([options, expected]) => {
  const nodes = { a: nodeWith([2, 9], [], [3, 7]), released, c: nodeWith([4, 8]) };
  expect(await printed(nodes, options)).toBe(expected);
});

test('a line divides the versions of a replica, also if they were on different nodes', async () => {
  const nodes = { a: nodeWith([4]), b: nodeWith([2], [3]) };
  expect(await printed(nodes, { isPrevious: true, printer: { hasPrefix: true } })).toMatch(
    /^web-0 +\| 2 web-1 +\| 3 web-0 +\| \[flotilla: another container begins [^|]*\| 4$/,
  );
});

test('a node only has the logs open that overlap in time, and closes them when the reader leaves', async () => {
  const node = nodeWith(...Array.from({ length: 100 }, (_, index) => [10 * index + 1, 10 * index + 15]));
  for await (const { line } of node.events(null, { since: 1 })) if (line.timeMs > 500) break;
  await expect.poll(() => node.open).toEqual({ now: 0, most: 2 });
});

test('the history names a node of version 0.3.0, and one that could not write', async () => {
  const series = [{ name: 'web', measure: 'requests', values: [1] }];
  const answering = (more) => ({ call: async () => ({ series, incidents: [], ...more }) });
  const leader = leaderOf({
    a: answering({}),
    b: released,
    c: answering({ failure: 'the disk is full' }),
  });
  const history = await historyOfCluster(leader, { project: 'shop' }, signal);
  expect(history.series).toMatchObject([{ values: [2] }]);
  expect(history.missing.map(missingText)).toEqual([
    'The history of node b is missing: it runs an older version',
    'The history of node c is incomplete: the disk is full',
  ]);
});

test('crashes outlast `down` and `up`, but the deployments of the former revisions do not', async () => {
  const incidents = [
    { kind: 'deployment', timeMs: 1_000, revision: 1 },
    { kind: 'crash', timeMs: 2_000 },
  ];
  const leader = leaderOf({ a: { call: async () => ({ series: [], incidents }) } });
  leader.queries.get = () => ({ createdMs: 5_000 });
  const history = await historyOfCluster(leader, { project: 'shop', since: 0 }, signal);
  expect(history.incidents).toEqual(incidents.slice(1));
});
