import { expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { variableRecords } from '../../src/model/revisions/variables.ts';

// A week passes in a minute.
vi.mock('../../src/model/data/data-hold.ts', async (real) => ({ ...(await real()), keptMs: 60_000 }));
vi.setConfig({ testTimeout: 240_000 });

/** An application with a generated password, after `app rm`. */
async function removed() {
  const parts = await scene();
  const { run, cluster } = parts;
  parts.release(1);
  parts.write({ web: { image: 'web:latest', volumes: ['data:/data'] } }, { volumes: { data: {} } });
  await run('compose up -d');
  const variables = { PASSWORD: { value: 'secret', isGenerated: true }, COLOUR: { value: 'red' } };
  void cluster.leader.daemon.parts.manager.records.edit((table) =>
    table.put(variableRecords, 'app/production', variables),
  );
  await parts.world.pass(1_000);
  await run('app rm app --force');
  return { ...parts, left: async () => (await run('env ls app')) + (await run('volume ls --kept')) };
}

test('a removed application keeps its data and its variables for a week', async () => {
  const { left, world, running, attempt } = await removed();
  expect(running()).toEqual([]);
  for (const kept of ['PASSWORD', 'app_data.removed']) expect(await left()).toContain(kept);
  expect(await left()).toContain('COLOUR');
  await world.pass(70_000);
  expect(await left()).not.toMatch(/PASSWORD|COLOUR/);
  expect(await attempt('app rm app --force')).toContain('CLUSTER_PROJECT_NOT_FOUND');
});

test('an application that has returned within the week loses nothing at its end', async () => {
  const { left, world, run } = await removed();
  await run('compose up -d');
  await run('compose down');
  await world.pass(70_000);
  expect(await left()).toMatch(/COLOUR[^]*PASSWORD/);
});
