import { scene } from '../scene.ts';
import { expect, test } from 'vitest';
import { deploySourceJob } from '../../../src/deploy/deploy-source.ts';
import { clientOn } from './fake-process.ts';

test("the editor's plan refuses to build a new application, which has no source code", async () => {
  const { world, machines } = await scene();
  const files = [{ path: '/srv/new/compose.yaml', text: 'services: {web: {build: .}}' }];
  const job = { projectName: 'new', dir: '/srv/new', files, mode: 'plan', revision: null };
  const events = deploySourceJob(
    { ...job, variables: {}, profiles: [], env: {} },
    clientOn(machines[0], new AbortController().signal),
    async () => [],
  );
  await Promise.all([
    expect(Array.fromAsync(events)).rejects.toMatchObject({
      reasons: [
        { code: 'CLI_BUILD_CONTEXT', hint: expect.stringContaining('flotilla git add new URL') },
      ],
    }),
    world.pass(5_000),
  ]);
}, 120_000);
