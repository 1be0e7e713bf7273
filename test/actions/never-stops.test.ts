import { expect, test, vi } from 'vitest';
import { saveWithPause } from '../../src/actions/data-steps/pause.ts';
import { servingStep } from '../../src/actions/data-steps/steps.ts';

test.for(['running', 'exited'])(
  'without a still copy, a frequent backup fails, and holds no %s container',
  async (state) => {
    const hold = { tasks: () => [{ desired: 'running', status: { state } }], stop: vi.fn() };
    const node = { connect: async () => servingStep(async () => ({ obstacle: 'the disk is full' })) };
    const command = { signal: new AbortController().signal, report: () => undefined };
    await expect(
      saveWithPause(command, { hold, node, neverStops: true }, { kind: 'save' }),
    ).rejects.toThrow('stops no container: the disk is full');
    expect(hold.stop).not.toHaveBeenCalled();
  },
);
