import { expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { Directory } from '../../src/cluster/view/directory.ts';
import { Section } from '../../src/cluster/view/section.ts';
import { assignmentCheck } from './assignments.ts';
import { image } from './stack-scene.ts';

vi.setConfig({ testTimeout: 120_000, restoreMocks: true });

async function deployed() {
  const one = await scene('worker');
  one.release(1);
  one.write({ web: { image, deploy: { replicas: 2 } } });
  await one.run('stack deploy -c compose.yaml app');
  const check = assignmentCheck(one.cluster);
  const failure = async (): Promise<string | undefined> => {
    check();
    await one.world.pass(10_000);
    check();
    return one.world.failure?.message;
  };
  expect(await failure()).toBeUndefined();
  return { ...one, failure };
}

test('the simulation notices an agent that has missed a change', async () => {
  const { run, failure } = await deployed();
  vi.spyOn(Directory.prototype, 'note').mockReturnValue();
  await run('service scale app_web=4');
  expect(await failure()).toMatch(/^n\d has the (networks|remoteTasks) /);
});

test('after a restart of its daemon or of the leader, an agent gets no section again', async () => {
  const { cluster, machines, failure } = await deployed();
  const whole = vi.spyOn(Section.prototype, 'whole', 'get');
  const [leader, worker] = machines;
  const names = (): string[] => whole.mock.contexts.map((one) => one.name.split(' ')[0]);
  for (const machine of [worker, leader]) {
    cluster.restart(machine);
    expect(await failure()).toBeUndefined();
    expect(cluster.daemons.get(machine.process)?.agent.hasHeard).toBe(true);
    // A node is not told the versions that only its own containers have caused.
    expect(names().filter((name) => name !== 'tasks')).toEqual([]);
  }
  whole.mockClear();
  cluster.restart(worker);
  expect(await failure()).toBeUndefined();
  expect(names()).toEqual([]);
});
