import { expect, test } from 'vitest';
import type { ContainerSummary } from '../../src/api/containers.ts';
import { wait } from '../../src/cli/compose/wait.ts';
import { container } from './container-summary.ts';

type Fields = Partial<ContainerSummary>;

/** The exit code of `compose wait job`, or the code of its error. */
async function resultOf(jobs: readonly Fields[]): Promise<number | string> {
  const all = jobs.map((one, index) => container(`job-${index}`, { serviceName: 'job', ...one }));
  const client = {
    call: async () => all,
    events: async function* (_: unknown, { name }: { name: string }) {
      yield { exitCode: all.find((one) => one.id === name)?.exitCode ?? 0 };
    },
  };
  const context: any = { env: {}, out: { write: () => undefined }, daemon: async () => client };
  return wait(context, { projectName: 'shop' }, ['job'], {}).then(
    () => 0,
    (error) => error.exitCode ?? error.code,
  );
}

const ended = (exitCode: number, finishedMs = 1): Fields => ({ state: 'exited', exitCode, finishedMs });

test.for<[string, Fields[], number | string]>([
  ['succeeds for a job that has completed', [ended(0)], 0],
  ['has the exit code of the container that has ended last', [ended(3, 2), ended(4, 1)], 3],
  ['ignores ended containers while another one runs', [ended(3), { state: 'running' }], 0],
  ['fails for a job that has never started', [{ state: 'created' }], 'CLI_NO_CONTAINER'],
  [
    'ignores what `compose run` has left',
    [{ ...ended(0), serviceName: 'job-run-0123456789ab' }],
    'CLI_NO_CONTAINER',
  ],
])('`compose wait` %s', async ([, jobs, expected]) => {
  expect(await resultOf(jobs)).toBe(expected);
});
