import { describe, expect, test } from 'vitest';
import type { Deployment } from '../../src/model/deployment.ts';
import type { ConfigSource } from '../../src/model/project.ts';
import { deployment, service } from '../cluster/world.ts';
import { type Cluster, cluster } from './one-node.ts';

// A log entry has a size limit, but commands and reports must not be affected by it.
async function started(one: Cluster, wanted: Deployment): Promise<void> {
  const { revision, services } = await one.manager.control.deploy(wanted);
  const { name: projectName } = wanted.project;
  const { signal } = new AbortController();
  const scope = { projectName, services, fromRevision: revision, goal: 'started', signal } as const;
  for await (const _ of one.manager.control.progress(scope)) void _;
}

function running(one: Cluster): number {
  return one.manager.queries.tasks(null).filter((task) => task.status.state === 'running').length;
}

/** Configs of this size, all in one service. */
function withConfigs(name: string, sizes: readonly number[]): Deployment {
  const keys = sizes.map((_, index) => `c${index}`);
  const configs: Record<string, ConfigSource> = Object.fromEntries(
    keys.map((key) => [key, { content: 'x' }]),
  );
  const configData = Object.fromEntries(
    sizes.map((size, index) => [`c${index}`, Buffer.alloc(size, index + 1).toString('base64')]),
  );
  const web = service({ configs: keys.map((source) => ({ source })) });
  return deployment({ web }, { name, project: { configs }, configData });
}

describe('a change that is too large for one entry', () => {
  test('two thousand containers of one service', { timeout: 60_000 }, async () => {
    const one = cluster();
    await started(one, deployment({ web: service({ scale: 2000 }) }));
    expect(running(one)).toBe(2000);
    const { control } = one.manager;
    await control.scale({ projectName: 'shop', replicas: { web: 1 } });
    for (let turns = 0; turns < 100; turns += 1) await new Promise((resolve) => setImmediate(resolve));
    expect(running(one)).toBe(1);
    await one.manager.close();
  });

  test('configs that are too large together', async () => {
    const one = cluster();
    await started(one, withConfigs('shop', [900_000, 900_000, 900_000]));
    expect(running(one)).toBe(1);
    await one.manager.close();
  });

  test('only an object that is too large fails', async () => {
    const one = cluster();
    const outcomes = await Promise.allSettled([
      started(one, withConfigs('good', [10])),
      started(one, withConfigs('bad', [10, 1_900_000])),
      started(one, withConfigs('fine', [900_000, 900_000])),
    ]);
    expect(outcomes.map((outcome) => outcome.status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    expect(outcomes[1]).toMatchObject({ reason: { code: 'MANAGER_OBJECT_TOO_LARGE' } });
    expect(one.manager.queries.all('project').map((project) => project.name)).toEqual(['fine', 'good']);
    await one.manager.close();
  });
});
