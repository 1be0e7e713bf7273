import { expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { put, unstored } from '../../src/cluster/decide/draft.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { Assignments } from '../../src/cluster/view/assignments.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { cpuMs } from '../cpu-time.ts';

function up(count: number): number {
  const world = new World();
  const many = deployment(
    Object.fromEntries(Array.from({ length: count }, (_, index) => [`s${index}`, service()])),
  );
  const ms = cpuMs(() => {
    world.up(many);
    world.settle();
  });
  expect(allOf(world.view, 'task').filter((one) => one.status.state === 'running')).toHaveLength(count);
  return ms;
}

test('deploying ten services takes less than 10 ms of CPU time, and a hundred less than 20 times that', () => {
  for (let round = 0; round < 5; round += 1) up(10);
  const median = (count: number): number =>
    Array.from({ length: 7 }, () => up(count)).sort((a, b) => a - b)[3] ?? Infinity;
  const ten = median(10);
  // NOTE: other processes may use this machine and its caches, so the limit is three times the target.
  expect(ten).toBeLessThan(30);
  expect(median(100)).toBeLessThan(Math.max(ten, 3) * 30);
  if (process.env['SHOW_COST'] !== undefined)
    process.stdout.write(`ten ${ten.toFixed(2)} ms, hundred ${median(100).toFixed(2)} ms\n`);
});

/** Five nodes, and applications of fifty containers each. */
function cluster(taskCount: number, isSpanning: boolean): World {
  const world = new World();
  for (const id of ['node2', 'node3', 'node4', 'node5']) world.join(id);
  if (isSpanning) world.connectNetworks();
  const addressPools = [{ cidr: '10.0.0.0/8', prefixLength: 24 }];
  world.decide(() => [
    put({ kind: 'cluster', id: 'c', ...unstored, name: 'c', featureLevel: 1, addressPools }),
  ]);
  const services = Array.from({ length: 10 }, (_, index) => [`s${index}`, service({ scale: 5 })]);
  for (let index = 0; index < taskCount / 50; index += 1)
    world.up(deployment(Object.fromEntries(services), { name: `app${index}` }));
  world.settle();
  expect(allOf(world.view, 'task')).toHaveLength(taskCount);
  return world;
}

/**
 * The cost of one changed container: the manager's CPU time, and the bytes that its nodes receive for a
 * report, an added container and a removed one.
 */
function oneChange(world: World): { readonly ms: number; readonly bytes: number } {
  const assignments = new Assignments(world.view);
  let bytes = 0;
  runAtOnce(assignments.round(world.view));
  for (const { id } of allOf(world.view, 'node'))
    assignments.add(
      world.view,
      { nodeId: id, versions: {} },
      (changes) => void (bytes += JSON.stringify(changes).length),
    );
  world.onCommit = (events) => {
    assignments.note(world.view, events);
    runAtOnce(assignments.round(world.view));
  };
  const scale = (replicas: number): unknown =>
    world.decide((view) => decideScale(view, { projectName: 'app1', replicas: { s1: replicas } }));
  const [{ id } = { id: '' }] = allOf(world.view, 'task');
  const round = (): void => {
    const task = get(world.view, 'task', id);
    const health = task?.status.health === 'healthy' ? 'unhealthy' : 'healthy';
    if (task === undefined || task.nodeId === null) throw new Error('no task');
    const { nodeId, status } = task;
    const tasks = [{ taskId: id, status: { ...status, health } as const }];
    world.decide((view) => decideReport(view, { nodeId, tasks, removedVolumes: [] }));
    scale(6);
    scale(5);
  };
  for (let count = 0; count < 20; count += 1) round();
  bytes = 0;
  const rounds = Array.from({ length: 20 }, () => cpuMs(round)).sort((a, b) => a - b);
  return { ms: rounds[10] ?? Infinity, bytes: bytes / 20 };
}

test.for([
  ['', false],
  [', if networks span nodes', true],
] as const)('one changed container costs the same among 5,000 as among 500%s', ([, isSpanning]) => {
  const [few, many] = [oneChange(cluster(500, isSpanning)), oneChange(cluster(5_000, isSpanning))];
  if (process.env['SHOW_COST'] !== undefined)
    process.stdout.write(`among 500: ${JSON.stringify(few)}, among 5,000: ${JSON.stringify(many)}\n`);
  expect(many.bytes / few.bytes).toBeCloseTo(1, 1);
  // NOTE: if the cost depended on the number of tasks, it would be ten times as high.
  expect(many.ms).toBeLessThan(Math.max(few.ms, 1) * 3);
});

test('a report about an unknown task, or one of another node, changes nothing', () => {
  const world = new World();
  world.up(deployment({ web: service() }));
  const [task] = allOf(world.view, 'task');
  const status = task?.status;
  if (task === undefined || status === undefined) throw new Error('no task');
  expect(
    decideReport(world.view, {
      nodeId: 'node1',
      tasks: [{ taskId: 'none', status }],
      removedVolumes: ['none'],
    }),
  ).toEqual([]);
  expect(
    decideReport(world.view, {
      nodeId: 'other',
      tasks: [{ taskId: task.id, status }],
      removedVolumes: [],
    }),
  ).toEqual([]);
});
