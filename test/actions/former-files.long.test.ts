import { expect, test, vi } from 'vitest';
import { keepFormerFiles } from '../../src/actions/project-files/unlisted.ts';
import { admit } from '../../src/actions/projects/deployment/apply.ts';

const gate = vi.hoisted(() => ({ admit: vi.fn() }));
vi.mock('../../src/actions/policy/admit.ts', () => ({ currentGateOf: async () => gate }));
vi.mock('../../src/actions/project-files/unlisted.ts', () => ({ keepFormerFiles: vi.fn(() => []) }));
vi.mock('../../src/actions/projects/deployed-images.ts', () => ({ imageCommandsOf: async () => ({}) }));

test('the running revision only gets its files once the policies have admitted the deployment', async () => {
  const plan = {
    context: { queries: { all: () => [{}, {}] } },
    caller: {},
    choice: { pins: () => ({}) },
    surveyed: {},
    deployment: {
      options: {},
      images: {},
      imageCommands: {},
      missingFiles: [],
      unlistedChanges: [{ path: '/srv/shop/conf' }],
    },
  } as never;
  gate.admit.mockReturnValue([]).mockImplementationOnce(() => {
    throw new Error('unsigned');
  });
  await expect(Array.fromAsync(admit(plan))).rejects.toThrow('unsigned');
  expect(keepFormerFiles).not.toHaveBeenCalled();
  await Array.fromAsync(admit(plan));
  expect(keepFormerFiles).toHaveBeenCalledOnce();
});
