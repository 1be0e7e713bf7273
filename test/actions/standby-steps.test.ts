import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { serveStep } from '../../src/actions/standby/on-node.ts';

vi.mock('../../src/actions/data-steps/steps.ts', () => ({
  servingStep: (run) => run({}, new AbortController().signal),
}));
vi.mock('../../src/engine/volume/generations.ts', () => ({
  Generations: class {
    receive = (_step, _pipe, signal) => once(signal, 'abort').then(() => signal.throwIfAborted());
    seal = () => Promise.resolve();
  },
}));

test('a transfer whose leader is lost does not hold up the steps of the next leader', async () => {
  const context = { engine: { info: () => ({ dataRoot: '/data' }) } };
  const take = async (kind) => serveStep(context, { kind, id: 'volume', generation: 1 });
  const abandoned = take('receive').catch((error) => error.code);
  await new Promise(setImmediate);
  expect(await take('seal')).toEqual({});
  expect(await abandoned).toBe('CLUSTER_STANDBY_FAILED');
});
