import { expect, test } from 'vitest';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { createNetworkLowering } from '../../src/cluster/lower/network.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { deployment, service, World } from './world.ts';

const nodeIds = ['node1', 'node2', 'node3', 'node4', 'node5'];
const flaps = Number(process.env['FLAPS'] ?? 1000);
/** The simulated time after which all tables must be right: 100 ms a tick. */
const ticksMax = 20;

test('nodes and containers that come and go never share an address, and all tables are right within 2 s', () => {
  const world = new World();
  for (const id of nodeIds.slice(1)) world.join(id);
  world.connectNetworks();
  const random = seededRandom(Number(process.env['SEED'] ?? 1));
  const pick = <T>(list: readonly T[]): T => {
    const one = list[Math.floor(random.float() * list.length)];
    return one === undefined ? expect.unreachable('nothing to pick from') : one;
  };
  const up = (image: string): unknown =>
    world.up(
      deployment(
        {
          web: service({ image, scale: 6 }),
          api: service({ image, scale: 3 }),
          db: service({ scale: 2 }),
        },
        { project: { networks: { default: { ipam: { config: [{ subnet: '10.1.0.0/16' }] } } } } },
      ),
    );
  up('a');
  world.settle();

  const cut = new Set<string>();
  /** What each node knows: address → service. A node without contact keeps its last tables. */
  const remembered = new Map<string, ReadonlyMap<string, string>>();
  const known = new Set<string>();
  const reused: string[] = [];
  const twice: string[] = [];
  world.onCommit = () => {
    const tasks = allOf(world.view, 'task');
    const holders = new Map<string, string>();
    for (const { id, serviceId, attachments } of tasks)
      for (const { ip } of attachments) {
        if (holders.has(ip)) twice.push(ip);
        holders.set(ip, serviceId);
        if (known.has(`${id} ${ip}`)) continue;
        known.add(`${id} ${ip}`);
        for (const node of cut) {
          const former = remembered.get(node)?.get(ip);
          if (former !== undefined && former !== serviceId) reused.push(`${ip} on ${node}`);
        }
      }
    for (const id of nodeIds) if (!cut.has(id)) remembered.set(id, holders);
  };

  const lowerings = new Map(nodeIds.map((id) => [id, createNetworkLowering(id)]));
  const isRight = (): boolean => {
    const running = allOf(world.view, 'task').filter(
      (one) => one.desired === 'running' && one.status.state === 'running' && !cut.has(one.nodeId ?? ''),
    );
    return nodeIds.every((nodeId) => {
      if (cut.has(nodeId)) return true;
      const assignment = assignmentOf(world.view, nodeId);
      const facts = { isRunning: true, isHealthy: true, hasEnded: false, isWaiting: false };
      const state = lowerings.get(nodeId)?.({ assignment, facts: () => facts, isConnected: () => true });
      return (state?.services ?? []).every((one) => {
        const name = one.tasksName.replace('tasks.', '');
        const wanted = running
          .filter((task) => task.serviceName === name)
          .map((task) => task.attachments[0]?.ip);
        return (
          one.members
            .map(({ ip }) => ip)
            .sort()
            .join() === wanted.sort().join()
        );
      });
    });
  };

  // One node has no contact all the time, but its containers still run, and others may reach them.
  const flapping = nodeIds.slice(0, -1);
  world.onCommit([]);
  cut.add('node5');
  world.cut('node5');
  const flap = (): void => {
    const id = pick(flapping);
    const kind = random.float();
    if (kind < 0.4) {
      if (cut.has(id)) {
        cut.delete(id);
        world.comeBack(id);
      } else if (cut.size < 2) {
        cut.add(id);
        world.cut(id);
      }
    } else if (kind < 0.5) {
      const node = get(world.view, 'node', id);
      const availability = node?.availability === 'active' ? 'drain' : 'active';
      if (node !== undefined) world.decide(() => [patch<'node'>(node, { availability })]);
    } else if (kind < 0.6) up(pick(['a', 'b']));
    else {
      const replicas = { [pick(['web', 'api'])]: 1 + Math.floor(random.float() * 15) };
      world.decide((view) => decideScale(view, { projectName: 'shop', replicas }));
    }
  };
  let slowest = 0;
  for (let count = 0; count < flaps; count += 1) {
    flap();
    let ticks = 0;
    // Some flaps come before the cluster has followed the last one.
    if (random.float() < 0.3) world.tick();
    else
      while (!isRight() && ticks <= ticksMax * 3) {
        world.tick();
        ticks += 1;
      }
    slowest = Math.max(slowest, ticks);
  }
  expect({ twice, reused }).toEqual({ twice: [], reused: [] });
  expect(slowest).toBeLessThanOrEqual(ticksMax);
});
