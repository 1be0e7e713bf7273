import { describe, expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { zoneError } from '../../src/actions/dns-records/zone.ts';
import { files } from './memory-files.ts';

// The provider and the public addresses of the machines are simulated.
const outside = vi.hoisted(() => ({ zone: null, answer: null }));
vi.mock('../../src/actions/dns-records/cloudflare.ts', () => ({ cloudflareZone: () => outside.zone }));
vi.mock('../../src/actions/dns-records/ask-health.ts', () => ({
  askHealth: async (_, host) => outside.answer(host),
}));
vi.mock('../../src/cli/open-input.ts', async (real) => ({
  ...(await real()),
  readTextInput: async (path) => files.get(path),
}));
vi.setConfig({ testTimeout: 240_000 });

const ips = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
const stranger = '198.51.100.9';
const keep = 'ingress dns keep shop.test';
const account = '--provider cloudflare --credentials /srv/a/token';
const addresses = ips.map((ip, index) => `--address n${index + 1}=${ip}`).join(' ');

/** Three managers, and a name that has the first one's address and a stranger's. */
async function cluster() {
  const parts = await scene('manager', 'manager');
  const { world, machines } = parts;
  const state = {
    listed: new Map([
      [ips[0], 3600],
      [stranger, 3600],
    ]),
    failure: null,
    calls: 0,
    edits: [],
  };
  const sick = new Set();
  const call = () => {
    state.calls += 1;
    if (state.failure !== null) throw state.failure;
  };
  outside.zone = {
    read: async () => (call(), [...state.listed].map(([ip, ttlSeconds]) => ({ ip, ttlSeconds }))),
    isCoveredByWildcard: async () => false,
    edit: async ({ put, remove }) => {
      call();
      for (const ip of put) state.listed.set(ip, 60);
      for (const ip of remove) state.listed.delete(ip);
      state.edits.push({
        timeMs: world.nowMs,
        put,
        remove,
        listed: listed(),
        hasQuorum: parts.cluster.store.hasQuorum,
      });
    },
  };
  outside.answer = (host) => {
    if (machines[ips.indexOf(host)]?.isRunning !== true) return 'silent';
    return sick.has(host) ? 'refuses' : 'serves';
  };
  files.set('/srv/a/token', 'CF_DNS_API_TOKEN=token\n');
  const listed = () => ips.filter((ip) => state.listed.has(ip));
  const leader = () => parts.cluster.store.leader;
  const problems = async () =>
    JSON.parse(
      (await parts.attempt('status --format json', leader()))
        .split('\n')
        .slice(1)
        .join('\n')
        .replace(/\}[^}]*$/, '}'),
    ).problems.filter((one) => one.kind === 'dns-records');
  return { ...parts, state, sick, listed, leader, problems };
}

async function kept() {
  const parts = await cluster();
  await parts.run(`${keep} ${account} ${addresses} --yes`);
  parts.state.edits = [];
  return parts;
}

describe('the command', () => {
  test('shows its plan, and a dry run changes nothing', async () => {
    const { run, state, sick, listed } = await cluster();
    sick.add(ips[2]);
    const plan = await run(`${keep} ${account} ${addresses} --dry-run`);
    expect(plan).toMatch(
      /n1 +keep, with a TTL of 60 s instead of 3600 s\n.*n2 +add\n.*n3 +add once it serves\n.*leave as/,
    );
    expect([state.edits, await run('ingress dns ls')]).toEqual([
      [],
      expect.not.stringContaining('shop.test'),
    ]);
    await run(`${keep} ${account} ${addresses} --yes`);
    expect([listed(), state.listed.get(ips[0]), state.listed.get(stranger)]).toEqual([
      ips.slice(0, 2),
      60,
      3600,
    ]);
    expect(await run('ingress dns ls')).toMatch(/n3 +removed, does not serve\n.*belongs to no node/);
  });

  test('keeps what it does not name, and removes the addresses that nodes lose', async () => {
    const { run, state, listed, world } = await kept();
    await run(`${keep} --without n3 --yes`);
    expect(listed()).toEqual(ips.slice(0, 2));
    await world.pass(3_000);
    expect(await run('ingress dns ls')).not.toContain(ips[2]);
    expect(await run('ingress dns rm shop.test')).toContain(
      `Its addresses stay: ${ips[0]}, ${ips[1]}, ${stranger}`,
    );
    const { calls } = state;
    await world.pass(20_000);
    expect(state.calls).toBe(calls);
  });

  test('forgets the address of a removed node', async () => {
    const { run, join, world } = await kept();
    await join('worker');
    await run(`${keep} --address n4=192.0.2.4 --yes`);
    expect(await run('ingress dns ls')).toContain('192.0.2.4');
    await run('node rm --force n4');
    await world.pass(5_000);
    for (const line of ['ingress dns ls', `${keep} --dry-run`])
      expect(await run(line)).not.toContain('192.0.2.4');
  });

  test.for([
    [`${keep} ${addresses}`, 'the DNS provider or its credentials are missing'],
    [`${keep} ${account} --without n1`, 'no node has a public address'],
    [`${keep} ${account} --address n1=127.0.0.1`, 'not an address that visitors can use'],
    [`${keep} ${account} --address n1=${ips[0]} --address n2=${ips[0]}`, 'is given to two nodes'],
    [`${keep} ${account} --address n1=${ips[0]} --without n1`, 'both given an address and left out'],
    [`${keep} ${account} --address n9=${ips[0]}`, 'n9'],
    [`${keep} --provider rfc2136 --credentials /srv/a/token`, 'sets no variable of rfc2136 in line 1'],
    [`ingress dns keep *.shop.test ${account}`, 'not a name whose records can be kept'],
    ['ingress dns rm shop.test', 'are not kept'],
  ])('%s is refused', async ([line, text]) => {
    const { attempt, state } = await cluster();
    expect(await attempt(line)).toMatch(new RegExp(`^failed[^]*${text}`));
    expect(state.edits).toEqual([]);
  });
});

describe('the leader', () => {
  test('removes its lost predecessor, and adds it after two steady minutes', async () => {
    const { world, machines, cluster: simulated, listed, state } = await kept();
    machines[0].cutPower();
    await world.pass(25_000);
    expect(listed()).toEqual(ips.slice(1));
    simulated.start(machines[0]);
    const { calls } = state;
    await world.pass(115_000);
    expect([listed(), state.calls]).toEqual([ips.slice(1), calls]);
    await world.pass(10_000);
    expect(listed()).toEqual(ips);
  });

  test('changes nothing without a quorum', async () => {
    const { world, machines, state } = await kept();
    for (const one of machines.slice(1)) one.cutPower();
    await world.pass(60_000);
    expect(state.edits).toEqual([]);
  });

  test('reports a provider that fails, waits as long as it asks, and then catches up', async () => {
    const { world, state, sick, listed, problems } = await kept();
    await world.pass(3_000);
    state.failure = zoneError('status 429', 'try again later', 100_000);
    sick.add(ips[1]);
    await world.pass(20_000);
    expect(await problems()).toMatchObject([
      { severity: 'critical', cause: expect.stringContaining(`still send visitors to ${ips[1]}`) },
      { severity: 'warning', cause: `n2 is up, but does not serve shop.test at ${ips[1]}` },
    ]);
    state.failure = null;
    await world.pass(80_000);
    expect(listed()).toEqual(ips);
    await world.pass(25_000);
    expect(listed()).toEqual([ips[0], ips[2]]);
    sick.clear();
    await world.pass(5_000);
    expect(await problems()).toEqual([]);
  });

  test('changes the record of a flapping node at most once in two minutes', async () => {
    const { world, state, sick } = await kept();
    const beganMs = world.nowMs;
    for (const upSeconds of [5, 60, 125, 125, 125, 125]) {
      sick.add(ips[1]);
      await world.pass(20_000);
      sick.clear();
      await world.pass(upSeconds * 1000);
    }
    expect(state.edits.length).toBeGreaterThan(2);
    expect(state.edits.length).toBeLessThanOrEqual(Math.ceil((world.nowMs - beganMs) / 120_000));
  });

  const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 2) }, (_, index) => index + 1);
  test.for(seeds)('never removes the last address, whatever fails (seed %i)', async (seed) => {
    const { world, machines, cluster: simulated, state, sick, listed } = await kept();
    let bits = seed;
    const below = (count) => (bits = (bits * 48_271) % 2_147_483_647) % count;
    const off = new Set();
    const toggle = (set, one) => (set.delete(one) ? false : Boolean(set.add(one)));
    for (let steps = 0; steps < 20; steps += 1) {
      const index = below(3);
      const kind = below(5);
      if (kind < 2) toggle(sick, ips[index]);
      else if (kind === 2) state.failure = state.failure === null ? zoneError('status 500', '') : null;
      else if (toggle(off, machines[index])) machines[index].cutPower();
      else simulated.start(machines[index]);
      await world.pass([1, 10, 20, 45][below(4)] * 1000);
    }
    sick.clear();
    state.failure = null;
    for (const one of off) simulated.start(one);
    await world.pass(250_000, () => listed().length === 3);
    expect(state.edits.filter((one) => one.listed.length === 0 || !one.hasQuorum)).toEqual([]);
    expect([listed(), state.listed.has(stranger), world.failure]).toEqual([ips, true, null]);
  });
});
