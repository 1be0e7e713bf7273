import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { siteHost, startPosts, statusOn, writeSite } from '../../lab/ordinary-site.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { untilPrinted } from '../../processes.ts';
import { runProcess } from '../../run-process.ts';
import { eventually } from '../product/world.ts';

// An ordinary server without a health check, behind the proxies of a manager and a worker.
let lab: Lab;
let [manager, worker]: Machine[] = [];
let compose: string[] = [];
const patient = { timeoutMs: 180_000 };
const soon = { timeout: 120_000, interval: 200 };

const onManager = { deploy: { placement: { constraints: ['node.role == manager'] } }, scale: 1 };
const up = (...site: [version: number, more?: Record<string, unknown>]) =>
  manager.ok([...writeSite(manager, ...site), 'up', '-d'], patient);
const logs = () => manager.ok([...compose, 'logs']);
const routes = (...more: object[]) => ({
  'x-ingress': [{ host: siteHost, port: 3000, tls: 'off' }, ...more],
});

beforeAll(async () => {
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker] = lab.machines;
  await startSwarm(lab.machines);
  compose = writeSite(manager, 1);
  await manager.ok([...compose, 'up', '-d', '--wait'], patient);
  await eventually(
    async () => lab.machines.map((one) => statusOn(one)),
    (all) => all.every((one) => one === '200'),
  );
}, 300_000);
afterAll(() => lab.close());

/** Returns the versions that have answered. */
async function withoutLoss(work: () => Promise<unknown>): Promise<string[]> {
  const load = startPosts(lab.machines);
  const done = await Promise.allSettled([work()]);
  const results = await load.end();
  expect(done).toMatchObject([{ status: 'fulfilled' }]);
  expect(results.flatMap((one) => one.failures)).toEqual([]);
  return [...new Set(results.flatMap((one) => one.answers))].sort();
}

test('a request that a container may have processed is not sent again', async () => {
  expect(statusOn(worker, '/crash')).toBe('502');
  await expect.poll(async () => (await logs()).match(/\/crash/g), soon).toHaveLength(1);
});

test('`up --wait` notices an added route with a wrong port, and the other route keeps working', async () => {
  const wrong = routes({ host: 'www.example.com', port: 3001, tls: 'off' });
  const versions = await withoutLoss(async () => {
    const ran = await manager.run(
      [...writeSite(manager, 1, wrong), 'up', '-d', '--wait', '--wait-timeout', '3'],
      patient,
    );
    expect(ran).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('does not listen on port 3001'),
    });
    await manager.ok([...writeSite(manager, 1), 'up', '-d', '--wait'], patient);
  });
  expect(versions).toEqual(['1']);
});

test('a route that gets a wrong port keeps its former one, on every node', async () => {
  const wrong = { 'x-ingress': [{ host: siteHost, port: 3001, tls: 'off' }] };
  await withoutLoss(async () => {
    const up = [...writeSite(manager, 1, wrong), 'up', '-d', '--wait', '--wait-timeout', '20'];
    expect((await manager.run(up, patient)).stderr).toContain('correct the port of the route');
    await manager.ok([...writeSite(manager, 1), 'up', '-d', '--wait'], patient);
  });
});

test(
  'updates, rollbacks, restarts, scaling down and draining a node lose no request',
  { timeout: 400_000 },
  async () => {
    const versions = await withoutLoss(async () => {
      await up(2);
      await manager.ok([...compose, 'rollback'], patient);
      await manager.ok([...compose, 'restart'], patient);
      await manager.ok(['node', 'update', '--availability', 'drain', worker.name]);
      await expect.poll(() => worker.ok(['ps', '-aq']), soon).toBe('');
      await manager.ok([...compose, 'scale', 'web=1'], patient);
    });
    expect(versions).toEqual(['1', '2']);
  },
);

test(
  'requests wait during a stop-first update, also if it reloads the proxies',
  { timeout: 300_000 },
  async () => {
    const single = { ...onManager, container_name: 'web' };
    const versions = await withoutLoss(async () => {
      await up(3, single);
      await up(4, { ...single, ...routes({ host: 'www.example.com', port: 3000, tls: 'off' }) });
      await up(5, onManager);
    });
    expect(versions).toEqual(expect.arrayContaining(['3', '4']));
  },
);

test(
  'a container keeps running for a request in a former worker of another node',
  { timeout: 300_000 },
  async () => {
    const curl = ['curl', '-s', '-H', `Host: ${siteHost}`, 'http://127.0.0.1/hold'];
    const held = runProcess(() => worker.start(curl), patient);
    // This client keeps its connection to the former worker, and uses it again when the old container is gone.
    const client = `exec 3<>/dev/tcp/127.0.0.1/80; get() { printf 'GET / HTTP/1.1\\r\\nHost: ${siteHost}\\r\\n\\r\\n' >&3; }
    get; head -c 12 <&3; read; get; cat <&3`;
    const kept = worker.start(['bash', '-c', client]);
    await once(kept.stdout!, 'data');
    await expect.poll(logs, soon).toContain('/hold');
    const old = (await manager.ok(['ps', '-q'])).trim();
    const slow = { ...onManager, ...routes({ host: 'other.example.com', port: 3000, tls: 'off' }) };
    const updated = up(6, slow);
    await expect
      .poll(() => manager.ok(['why', 'shop_web']), soon)
      .toContain('shop-web-1 is being removed');
    await manager
      .ok([
        'exec',
        old,
        'bash',
        '-c',
        "echo -e 'GET /release HTTP/1.0\\r\\n\\r' >/dev/tcp/127.0.0.1/3000",
      ])
      .catch(() => '');
    expect((await held).stdout).toBe('held by 5');
    await updated;
    const again = runProcess(() => kept, { ...patient, input: '\n' });
    expect((await again).stdout).toMatch(/HTTP\/1.1 200 .*\r\n6\r\n0\r\n\r\n$/s);
  },
);

test(
  'a host moves to a service that fails, to one that works, and to another application',
  { timeout: 300_000 },
  async () => {
    const deploy = (version: number, more: object, names: { project?: string; service?: string }) =>
      manager.ok(
        [
          ...writeSite(manager, version, { ...onManager, ...more }, names),
          'up',
          '-d',
          '--remove-orphans',
        ],
        patient,
      );
    const blog = { 'x-ingress': [{ host: siteHost, port: 3000, tls: 'off', moved_from: 'shop' }] };
    const versions = await withoutLoss(async () => {
      await expect(deploy(7, { command: ['false'] }, { service: 'site' })).rejects.toThrow(
        'shop-site-1 exited (1); service web still gets the requests',
      );
      await deploy(8, {}, { service: 'site' });
      expect(await manager.ok(['ps', '-a', '--format', '{{.Names}}'])).toBe('shop-site-1\n');
      await deploy(9, blog, { project: 'blog' });
      expect(await manager.ok(['ingress', 'ls', '-p', 'blog'])).toContain('1/1 (waits for shop)');
      await deploy(8, { 'x-ingress': [] }, { service: 'site' });
      // The first application can take the host back.
      await deploy(10, {}, {});
      await manager.ok(['compose', '-p', 'blog', 'down'], patient);
    });
    expect(versions).toEqual(['10', '6', '8', '9']);
  },
);

test(
  'an open WebSocket only delays the stop for the time that is allowed',
  { timeout: 300_000 },
  async () => {
    const upgrade = `exec 3<>/dev/tcp/127.0.0.1/80
    printf 'GET / HTTP/1.1\\r\\nHost: ${siteHost}\\r\\nConnection: upgrade\\r\\nUpgrade: echo\\r\\n\\r\\n' >&3; cat <&3`;
    const socket = worker.start(['bash', '-c', upgrade]);
    const closed = once(socket, 'exit');
    expect(await untilPrinted(socket.stdout, /\n/)).toContain('101');
    await manager.ok([...compose, 'stop', '-t', '2'], patient);
    await closed;
    expect(manager.log(200)).toMatch(/agent.not-drained.*2000/);
  },
);
