import { expect, test } from 'vitest';
import { evidenceOfContainers, evidenceOfExit } from '../../src/cluster/trials/containers.ts';
import { outsideDatabasesIn } from '../../src/cluster/trials/outside-databases.ts';
import { evidenceOfRequests, failedShare, periodOfVersion } from '../../src/cluster/trials/requests.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

// The former version serves for a minute, and the new one from second 60 on.
const comparison = {
  formerMs: { from: 0, until: 60_000 },
  deployedMs: 60_000,
  nowMs: 120_000,
  recoveredMs: undefined,
  failedBefore: undefined,
  mayFailFromOutside: true,
};

/** A client that asks every second. `#` in the path stands for the second. */
function asks(client: string, path: string, fails: (second: number) => boolean, from = 0) {
  return Array.from({ length: 120 - from }, (_, index) => ({
    timeMs: (from + index) * 1000,
    client,
    address: `GET ${path.replace('#', `${index}`)}`,
    outcome: fails(from + index) ? 'failed' : 'served',
  }));
}
const [never, always, anew] = [() => false, () => true, (second) => second >= 60];
const crowd = (...same: [string, (second: number) => boolean, number?]) =>
  ['a', 'b', 'c', 'd'].flatMap((one) => asks(one, ...same));
const judge = (visits, more = {}) =>
  evidenceOfRequests(
    visits.flat().sort((a, b) => a.timeMs - b.timeMs),
    { ...comparison, ...more },
  );

test.for([
  ['every request fails', [asks('a', '/cart', anew)], {}],
  ['the home page fails, and nobody has asked before', [asks('a', '/', always, 62)], {}],
  ['the home page fails beside a health page', [asks('a', '/', anew), asks('b', '/up', never)], {}],
  ['every second request fails', [asks('a', '/', (second) => anew(second) && second % 2 === 0)], {}],
  ['one page fails for everybody', [crowd('/cart', anew), crowd('/', never)], {}],
  ['no address repeats', [asks('a', '/item/#', anew)], {}],
  [
    'no address repeats, beside a health page',
    [asks('a', '/item/#', anew), asks('b', '/up', never)],
    {},
  ],
  ['the log has lost the former requests', [crowd('/item/#', always, 60)], { failedBefore: 0 }],
  [
    'it fails late, and relies on nothing',
    [asks('a', '/', (second) => second > 90)],
    { mayFailFromOutside: false },
  ],
  ['it has never served, also after a disturbance', [asks('a', '/', anew)], { recoveredMs: 95_000 }],
] as const)('a version is bad if %s', ([, visits, more]) => {
  expect(judge(visits, more)).toMatch(/^has failed \d+ of \d+ requests \(before: 0%\)$/);
});

test.for([
  ['the only client asks for one new failing address', [asks('x', '/export', always, 65)], {}],
  [
    'a client polls an address that fails by now',
    [asks('x', '/export', anew), asks('a', '/', never)],
    {},
  ],
  ['several clients ask for one new failing address', [crowd('/hook', always, 65)], {}],
  ['a crawler with many addresses is the only visitor', [crowd('/item/#', always, 60)], {}],
  ['a scanner finds many failing addresses', [asks('x', '/#.php', always, 65)], {}],
  ['a client sends bad input to the home page', [asks('x', '/', always, 60), asks('a', '/', never)], {}],
  ["that client has the visitor's address", [asks('a', '/', always, 60), asks('a', '/', never)], {}],
  ['the page has failed before', [crowd('/', always)], {}],
  ['only the counters know that it has', [crowd('/', always, 60)], { failedBefore: 0.9 }],
  ['a table is locked in its first seconds', [crowd('/', (second) => second > 63)], {}],
  ['it fails late, as with a locked table', [crowd('/', (second) => second > 80)], {}],
  [
    'it has not connected again after a disturbance',
    [asks('a', '/', (second) => second > 62)],
    { recoveredMs: 95_000 },
  ],
  ['it has only failed while it warmed up', [crowd('/', (second) => anew(second) && second < 85)], {}],
  [
    'it fails late, after one early accident',
    [asks('a', '/', (second) => second === 60 || second > 80)],
    {},
  ],
  ['it has only just begun to fail', [crowd('/', always, 110)], {}],
] as const)('a version stays if %s', ([, visits, more]) => {
  expect(judge(visits, more)).toBeNull();
});

test('a site that fails the same share of its requests as before keeps its version', () => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const random = seededRandom(seed);
    const share = random.float();
    const visits = crowd('/', () => random.float() < share);
    const failedBefore =
      visits.filter((one) => one.timeMs < 60_000 && one.outcome === 'failed').length / 240;
    expect(judge([visits], { failedBefore }), `seed ${seed}`).toBeNull();
  }
});

test('the share before a release has only the slots of the former version', () => {
  const history = {
    routeId: 'r',
    requests: [10, 10, 10, 10],
    errors: [10, 2, 0, 10],
    failingTaskIds: [],
  };
  expect(failedShare([history], { from: 5_000, until: 15_000 }, 20_000)).toBe(0.1);
});

const container = (seconds: readonly number[], status = {}) => ({
  containerName: 'web-1',
  updatedMs: 70_000,
  failuresMs: seconds.map((one) => one * 1000),
  status: { state: 'running', health: 'none', restarts: seconds.length, exitCode: 1, ...status },
});
const hung = container([], { health: 'unhealthy' });

test.for([
  ['three crashes', [container([40, 70, 100])], undefined, 'web-1 has exited 3 times (1)'],
  [
    'a quick loop',
    [container([96, 97, 98, 99, 100], { restarts: 30 })],
    undefined,
    'web-1 has exited 30 times (1)',
  ],
  [
    'exits with 0',
    [container([], { restarts: 4, exitCode: 0 })],
    undefined,
    'web-1 has exited 4 times (0)',
  ],
  ['a hang', [hung], undefined, 'web-1 has become unhealthy'],
  ['one crash of each', [container([70]), container([71]), container([72])], undefined, undefined],
  ['an old crash, and two just now', [container([40, 99, 100])], undefined, undefined],
  ['crashes that are over', [container([10, 75, 80], { startedMs: 81_000 })], undefined, undefined],
  ['crashes in a disturbance', [container([40, 50, 60, 90])], 65_000, undefined],
  ['a hang since a disturbance', [hung], 75_000, undefined],
  ['a hang beside single crashes', [hung, container([50]), container([60])], undefined, undefined],
  ['one bad container of three', [hung, container([]), container([])], undefined, undefined],
] as const)('the evidence of %s', ([, tasks, recoveredMs, text]) => {
  expect(evidenceOfContainers(tasks, { recoveredMs, sinceMs: 40_000, nowMs: 101_000 })?.text).toBe(text);
});

test.for([
  [{ DATABASE_URL: 'postgresql+psycopg://app:p@ss@db.shop.test/app?ssl=1' }, 'db.shop.test:5432'],
  [{ SPRING_URL: 'jdbc:mysql://192.0.2.4:3307/app' }, '192.0.2.4:3307'],
  [{ PGHOST: 'a.test', REDIS_HOST: 'rediss://b.test' }, 'a.test:5432 b.test:6379'],
  [{ DB_HOST: 'a.test', DB_PORT: '6432', WORDPRESS_DB_HOST: 'b.test:3306' }, 'a.test:6432 b.test:3306'],
  [{ DATABASE_URL: 'postgres://db/app', PGHOST: '/run/postgresql', EMPTY: null }, ''],
  [{ SITE: 'https://shop.test:8443', SMTP_HOST: 'mail.test', SMTP_PORT: '25' }, ''],
  [{ DB_HOST: 'a.test', MYSQL_HOST: 'b.test', MYSQL_PORT: '99999' }, 'a.test:5432 a.test:3306'],
] as const)('the outside databases of %j are "%s"', ([environment, wanted]) => {
  expect(
    outsideDatabasesIn(environment)
      .map(({ host, port }) => `${host}:${port}`)
      .join(' '),
  ).toBe(wanted);
});

test('just after a failed deployment, a version is compared with the time before that one', () => {
  const revisions = [
    { id: 'bad', failedDeployMs: 90_000, updatedMs: 100_000 },
    { id: 'good', updatedMs: 1_000 },
  ];
  expect(periodOfVersion(revisions, 'good', 105_000)).toEqual({ from: 1_000, until: 90_000 });
  expect(periodOfVersion(revisions, 'good', 200_000)).toEqual({ from: 120_000, until: 200_000 });
  expect(periodOfVersion(revisions.slice(1), 'good', 2_000)).toEqual({ from: 1_000, until: 2_000 });
});

const ended = (status, more = {}) => ({
  containerName: 'web-1',
  desired: 'running',
  status: { state: 'exited', desired: 'running', exitCode: 1, finishedMs: 70_000, ...status },
  ...more,
});

test.for([
  ['have all crashed', [ended({}), ended({})], true],
  ['have ended with 0', [ended({ exitCode: 0 }, { isDone: true, desired: 'stopped' })], true],
  ['were stopped', [ended({}, { desired: 'stopped' })], false],
  ['were killed', [ended({ exitCode: 137 })], false],
  ['have left one that runs', [ended({}), ended({ state: 'running' })], false],
  ['have only just exited', [ended({ finishedMs: 115_000 })], false],
  ['have exited in a disturbance', [ended({ finishedMs: 61_000 })], false],
] as const)('the trial of a routed service whose containers %s', ([, tasks, isBad]) => {
  expect(evidenceOfExit(tasks, { recoveredMs: 65_000, nowMs: 120_000 }) !== null).toBe(isBad);
});
