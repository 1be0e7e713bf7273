import { expect, test } from 'vitest';
import { decideOutbox } from '../../src/cluster/notifications/decide.ts';
import { sightingsAfter } from '../../src/cluster/notifications/sightings.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { allRouted } from '../../src/cluster/view/ingress.ts';
import { keptNames } from '../../src/model/dns-records/kept-name.ts';
import { emptyOutbox } from '../../src/model/problems/notifications.ts';
import { problemsOf, route } from './problems-rig.ts';
import { Ring } from './ring.ts';

/**
 * The node of a member is down from second 20 to 320, while a visitor asks the route. That member is unhealthy for a
 * minute after its return. Out: the notices that were sent.
 */
function noticesOfOutage(isFailing: (second: number) => boolean): string[] {
  const world = new Ring({ webKeys: { ...route, depends_on: undefined } });
  const { nodeId } = world.task('shop-db-2');
  const receiver = { type: 'webhook', projects: [], severity: 'warning' };
  const [routeId, beganMs, errors, notices] = [allRouted(world.view)[0].routes[0].id, 3_600_000, [], []];
  let [outbox, sightings, problems] = [emptyOutbox, new Map(), []];
  for (let second = 0; second <= 700; second += 5) {
    world.nowMs = beganMs + second * 1000;
    world.decide(() => []);
    if (second === 20) world.cut(nodeId);
    if (second === 320) world.comeBack(nodeId);
    world.behaviours['db-1/2'] = { health: second >= 320 && second < 380 ? 'unhealthy' : 'healthy' };
    if ([20, 320, 380].includes(second)) world.settle();
    errors.unshift(isFailing(second) ? 5 : 0);
    const history = { routeId, requests: errors.map(() => 5), errors, failingTaskIds: [] };
    problems = problemsOf(world, { histories: new Map([[routeId, [history]]]) }, problems);
    sightings = sightingsAfter(sightings, problems, second * 1000);
    const round = {
      view: world.view,
      problems,
      nowMs: world.nowMs,
      watchedMs: second * 1000,
      sightings,
    };
    const { messages, ...rest } = decideOutbox(round, { name: 'ops', receiver, outbox, id: 'm' });
    notices.push(...messages.flatMap((one) => one.notices.map(({ event, kind }) => `${event} ${kind}`)));
    outbox = { ...rest, messages: [] };
  }
  return notices;
}

test.for([
  ['until a failover', 70],
  ['until the application has recovered', 380],
])('a lost server sends one message and its return one more, if requests fail %s', ([, untilSecond]) => {
  const notices = noticesOfOutage((second) => second >= 15 && second < untilSecond);
  expect(notices).toEqual(['problem node-down', 'resolved node-down']);
});

test('requests that go on failing after the recovery get their own message', () => {
  expect(noticesOfOutage((second) => second >= 15).at(-1)).toBe('problem route-failing');
});

test('the successor of a removed node is named until it has a DNS record', () => {
  const world = new Ring();
  const addresses = ['node1', 'node2', 'gone'].map((id, index) => ({
    ip: `203.0.113.${index}`,
    node: { id, hostname: id },
  }));
  const kept = { provider: 'cloudflare', credentials: {}, listed: [], failing: [], changedMs: 0 };
  const fixes = (all) => {
    world.decide(() => [putRecord(keptNames, 'shop.test', { ...kept, addresses: all })]);
    return problemsOf(world).map((one) => one.fix);
  };
  expect(fixes(addresses)).toEqual([]);
  world.join('node4');
  expect(fixes(addresses)).toEqual([
    expect.stringContaining('domain dns keep shop.test --address node4=IP'),
  ]);
  expect(fixes(addresses.slice(0, 2))).toEqual([]);
});
