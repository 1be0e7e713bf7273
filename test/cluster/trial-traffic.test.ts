import { expect, test } from 'vitest';
import { mergedSlots, requestFailureOf } from '../../src/cluster/problems/request-failures.ts';
import { evidenceOfRequests, failedShare } from '../../src/cluster/trials/requests.ts';
import { slotMs, slotsMax } from '../../src/model/problems/route-history.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

// Random traffic on three nodes. The former version serves for two minutes, and a rolling update then replaces it.
// As on the leader, the counters of the proxies raise the alarm, and the verdict comes from their logs.

const runs = Number(process.env.N ?? 15);
const [releasedMs, judgedMs] = [120_000, 100_000];
const skewsMs = [0, 300, -300];

/** The addresses of a site, from a number between 0 and 1 and an ID that never repeats. */
const sites = {
  'one page': () => '/',
  'some pages': (chance) => ['/', '/', '/cart', '/about'][Math.floor(chance * 4)],
  'only IDs': (chance, id) => (chance < 0.7 ? `/orders/${id}` : `/users/${id}/posts`),
};

/** Returns whether the version is taken back. `fails` gets a request of the new version, and that version's age. */
function isTakenBack(seed, site, { fails, hasCrawler = false, usesDatabase = seed % 2 === 0 }) {
  const random = seededRandom(seed);
  const pick = (values) => values[Math.floor(random.float() * values.length)];
  const [perSecond, errorShare] = [pick([0.5, 1, 2, 10]), pick([0, 0.005, 0.01, 0.02, 0.04])];
  const [clients, deployedMs] = [pick([1, 5, 1e6]), releasedMs + pick([3_000, 30_000])];
  const visits = [];
  const ask = (fromMs, rate, requestAt) => {
    for (
      let ms = fromMs;
      ms < deployedMs + judgedMs;
      ms -= (1000 * Math.log(1 - random.float())) / rate
    ) {
      const [{ path, client, hasFailed }, node] = [requestAt(ms), pick([0, 1, 2])];
      const outcome = hasFailed ? 'failed' : 'served';
      visits.push({ timeMs: ms + skewsMs[node], node, client, address: `GET ${path}`, outcome });
    }
  };
  const strayPath = pick(['/export', undefined]);
  ask(1_000, perSecond, (ms) => {
    const isStray = random.float() < errorShare;
    const path = (isStray && strayPath) || sites[site](random.float(), visits.length);
    const isNew = ms > releasedMs + random.float() * (deployedMs - releasedMs);
    const client = `visitor ${Math.floor(random.float() * clients)}`;
    return { path, client, hasFailed: isStray || (isNew && fails(path, ms - deployedMs)) };
  });
  const [dir, crawlers] = [pick(['/old/', '/orders/', '/']), pick([1, 3, 1e6])];
  if (hasCrawler)
    ask(pick([1_000, deployedMs, deployedMs + 40_000]), pick([0.5, 5]), () => ({
      path: `${dir}${visits.length}`,
      client: `crawler ${Math.floor(random.float() * crawlers)}`,
      hasFailed: true,
    }));
  visits.sort((a, b) => a.timeMs - b.timeMs);
  const formerMs = { from: 0, until: releasedMs };
  const failedBefore = failedShare(historiesAt(visits, releasedMs), formerMs, releasedMs);
  for (let nowMs = deployedMs; nowMs < deployedMs + judgedMs; nowMs += 3_000) {
    if (requestFailureOf(mergedSlots(historiesAt(visits, nowMs))) === null) continue;
    const logged = visits.filter((one) => one.timeMs < nowMs);
    const comparison = { formerMs, deployedMs, failedBefore, nowMs, mayFailFromOutside: usesDatabase };
    if (evidenceOfRequests(logged, comparison) !== null) return true;
  }
  return false;
}

function historiesAt(visits, nowMs) {
  const zeros = () => Array(slotsMax).fill(0);
  const histories = skewsMs.map(() => ({ requests: zeros(), errors: zeros() }));
  for (const { timeMs, node, outcome } of visits) {
    const age = Math.floor(nowMs / slotMs) - Math.floor(timeMs / slotMs) - 1;
    if (age < 0) break;
    histories[node].requests[age] += 1;
    if (outcome === 'failed') histories[node].errors[age] += 1;
  }
  return histories;
}

const seeds = Array.from({ length: runs }, (_, index) => index + 1);
const takenBack = (site, story) => seeds.filter((seed) => isTakenBack(seed, site, story));

test.for(Object.keys(sites))('with %s, a version that fails every request is taken back', (site) => {
  expect(takenBack(site, { fails: () => true }).length).toBeGreaterThanOrEqual(0.99 * runs);
});

test('a version that only breaks the home page is taken back', () => {
  const story = { fails: (path) => path === '/' };
  expect(takenBack('some pages', story).length).toBeGreaterThanOrEqual(0.95 * runs);
});

test.for(Object.keys(sites))('with %s, a crawler never takes a good version back', (site) => {
  expect(takenBack(site, { fails: () => false, hasCrawler: true })).toEqual([]);
});

test.for(Object.keys(sites))('with %s, a database that is locked later never does', (site) => {
  for (const fails of [(_, ageMs) => ageMs > 30_000, (_, ageMs) => ageMs > 30_000 && ageMs < 70_000])
    expect(takenBack(site, { fails, usesDatabase: true })).toEqual([]);
});
