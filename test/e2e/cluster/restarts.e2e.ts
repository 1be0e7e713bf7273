import { Agent, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { runningTasks, startDaemon } from '../../lab/restart-daemon.ts';
import { eventually } from '../product/world.ts';
import { stopDaemon } from '../releases/release.ts';

// Three managers, whose daemons restart. The tests build on each other.
let lab: Lab;

beforeAll(async () => {
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  await Promise.all(lab.machines.map((one) => one.ok(['info'])));
}, 180_000);
afterAll(() => lab.close());

const node = (number: number): Machine => lab.machines[number - 1] ?? expect.unreachable();

/** A client of Docker's API with one connection, which it neither opens again nor retries on. */
function connectionTo(machine: Machine) {
  const socketPath = machine.pathOnHost(`${machine.dir}/run/docker.sock`);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  let isOpen = false;
  return (method: string, path: string, body?: object): Promise<any> =>
    new Promise((resolve, reject) => {
      const headers = { 'content-type': 'application/json' };
      const sent = request({ socketPath, agent, method, path, headers }, (response) => {
        response.toArray().then((chunks) => {
          const text = Buffer.concat(chunks).toString();
          if (isOpen && !sent.reusedSocket) reject(new Error('the connection was closed'));
          else if ((response.statusCode ?? 0) >= 400) reject(new Error(`${method} ${path}: ${text}`));
          else resolve(text === '' ? null : JSON.parse(text));
          isOpen = true;
        }, reject);
      });
      sent.on('error', reject).end(JSON.stringify(body));
    });
}

test("after init, join and leave through Docker's API, the next call works, also on another connection", async () => {
  const [first, other] = [connectionTo(node(1)), connectionTo(node(1))];
  const state = async (send: typeof first) => (await send('GET', '/info')).Swarm.LocalNodeState;
  const init = () =>
    first('POST', '/swarm/init', { ListenAddr: '0.0.0.0:2377', AdvertiseAddr: node(1).address });
  expect(await state(other)).toBe('inactive');
  await init();
  expect(await other('GET', '/nodes')).toMatchObject([{ Status: { State: 'ready' } }]);
  await first('POST', '/swarm/leave?force=true');
  expect(await state(other)).toBe('inactive');
  await init();
  const { JoinTokens } = await first('GET', '/swarm');
  const joining = { ListenAddr: '0.0.0.0:2377', RemoteAddrs: [node(1).address] };
  const [second, third] = [connectionTo(node(2)), connectionTo(node(3))];
  await second('POST', '/swarm/join', { ...joining, JoinToken: JoinTokens.Worker });
  expect(await state(second)).toBe('active');
  const { NodeID } = (await second('GET', '/info')).Swarm;
  await second('POST', '/swarm/leave');
  await first('DELETE', `/nodes/${NodeID}?force=true`);
  for (const [index, send] of [second, third].entries()) {
    await send('POST', '/swarm/join', { ...joining, JoinToken: JoinTokens.Manager });
    expect((await send('GET', '/info')).Swarm).toMatchObject({
      ControlAvailable: true,
      Managers: index + 2,
    });
  }
}, 180_000);

/** The leader that stops, and a manager that watches it. On a busy machine, any of them may have been elected. */
let [stopped, witness]: Machine[] = [];

const statusOfStopped = async (): Promise<string> =>
  (
    await witness.ok(['node', 'ls', '--filter', `name=${stopped.name}`, '--format', '{{.Status}}'])
  ).trim();

test('a leader that is told to stop hands over, and keeps its containers, and `up` goes on', async () => {
  const sleeper = {
    image: 'busybox',
    command: 'sleep 3600',
    network_mode: 'none',
    deploy: { replicas: 3 },
  };
  const input = JSON.stringify({ services: { sleeper } });
  await node(1).ok(['compose', '-p', 'app', '-f', '-', 'up', '-d'], { input });
  const before = await runningTasks(node(1), 'app');
  const listed = await eventually(
    () => node(1).ok(['node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}']),
    (text) => text.includes('Leader'),
  );
  stopped = lab.machines.find((one) => listed.includes(`${one.name} Leader`));
  witness = lab.machines.find((one) => one !== stopped);
  const slow = {
    ...sleeper,
    healthcheck: {
      test: 'test -e /ready',
      interval: '200ms',
      start_period: '5m',
      start_interval: '200ms',
    },
    deploy: { placement: { constraints: [`node.hostname==${witness.name}`] } },
  };
  const up = witness.run(['compose', '-p', 'late', '-f', '-', 'up', '-d', '--wait'], {
    input: JSON.stringify({ services: { slow } }),
  });
  await eventually(
    () => witness.run(['exec', 'late-slow-1', 'true']),
    ({ code }) => code === 0,
  );
  await stopDaemon(stopped);
  expect(stopped.log(50)).not.toMatch(/not-announced|not-handed-over/);
  // Longer than a new leader waits for a node that is lost.
  await sleep(7_000);
  expect(await statusOfStopped()).toBe('Ready');
  expect(await Promise.race([up, sleep(0, 'waiting')])).toBe('waiting');
  await witness.ok(['exec', 'late-slow-1', 'touch', '/ready']);
  const { code, stderr } = await up;
  expect([code, stderr.match(/\w+$/gm)], stderr).toEqual([
    0,
    ['Creating', 'Created', 'Starting', 'Started', 'Waiting', 'Healthy'],
  ]);
  await startDaemon(stopped);
  expect(await runningTasks(witness, 'app')).toEqual(before);
}, 120_000);

test('after that restart, a power cut gets no grace period', async () => {
  await stopped.powerOff();
  await eventually(statusOfStopped, (status) => status === 'Down', 90_000);
  const { UpdatedAt, Status } = JSON.parse(await witness.ok(['node', 'inspect', stopped.name]))[0];
  const [, contact = ''] = /last contact at (.+)/.exec(Status.Message) ?? [];
  expect(Date.parse(UpdatedAt) - Date.parse(contact)).toBeLessThan(15_000);
});
