import { expect, test } from 'vitest';
import { removeWholeServices } from '../../src/actions/containers/remove-whole-services.ts';
import type { Queries } from '../../src/manager/queries.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';

type Setup = {
  readonly nodes?: number;
  readonly run?: object;
  readonly isForced?: boolean;
  readonly workingDir?: string;
};

/** Two containers of one service, of which the first is running. Returns what was removed. */
async function removal(names: readonly string[], setup: Setup = {}): Promise<readonly string[]> {
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('busybox');
  const ids = ['a'.repeat(64), 'b'.repeat(64)];
  for (const [index, id] of ids.entries())
    await engine.containers.create(id, plainSpec({ name: `web-${index + 1}` }));
  await engine.containers.start(ids[0] ?? '');
  // NOTE: only these fields are used.
  const tasks = ids.map((containerId) => ({
    id: containerId,
    containerId,
    serviceId: 's',
    projectName: 'web',
    desired: 'running',
    status: { state: 'removed' },
  }));
  const { nodes = 1, run, isForced = true, workingDir = '/shop' } = setup;
  let commit = (): void => undefined;
  const queries = {
    all: () => Array.from({ length: nodes }),
    taskOfContainer: (id: string) => tasks.find((one) => one.id === id) ?? null,
    tasks: () => tasks,
    get: (kind: string, id: string) =>
      kind === 'service'
        ? { id: 's', name: 'web', projectName: 'web', desired: 'running', spec: {}, run }
        : kind === 'project'
          ? { workingDir }
          : (tasks.find((one) => one.id === id) ?? null),
    onCommit: (listener) => ((commit = listener), () => undefined),
  } as unknown as Queries;
  const services: string[] = [];
  const late: unknown[] = [];
  const removed = await removeWholeServices({
    lateRemovals: { add: (task) => void late.push(task) },
    eventLog: { expectKill: () => undefined },
    engine,
    queries,
    removeServices: async (one) => {
      services.push(...one.services);
      // The store forgets the containers after they are gone.
      setImmediate(() => ((tasks.length = 0), commit()));
      return { revision: 1, warnings: [] } as never;
    },
    names,
    isForced,
    volumes: false,
    signal: new AbortController().signal,
  });
  expect(services).toEqual(removed.length > 0 ? ['web'] : []);
  expect(late).toHaveLength(removed.length > 0 ? 2 : 0);
  return removed;
}

test('a service goes with its containers if all of them are named, by name or ID', async () => {
  expect(await removal(['web-2', 'other', 'aaaa'])).toEqual(['web-2', 'aaaa']);
});

test.for([
  ['only some are named', ['web-1'], {}],
  ['one is running and --force is missing', ['web-1', 'web-2'], { isForced: false }],
  ['there are other nodes', ['web-1', 'web-2'], { nodes: 2 }],
  ['it is a container of `run`', ['web-1', 'web-2'], { run: { of: null } }],
  ['`service create` made it', ['web-1', 'web-2'], { workingDir: '' }],
] as const)('the service stays if %s', async ([, names, setup]) => {
  expect(await removal(names, setup)).toEqual([]);
});
