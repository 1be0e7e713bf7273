import { expect, test, vi } from 'vitest';
import { startSourceProcess } from '../../src/actions/projects/source-process.ts';

vi.mock('node:v8', () => ({ getHeapStatistics: () => ({ heap_size_limit: 48 * 2 ** 20 }) }));

function check(files) {
  const job = {
    kind: 'editor',
    mode: 'check',
    projectName: 'shop',
    dir: '/shop',
    files,
    revision: null,
  };
  const access = { env: { FLOTILLA_SOCKET: '/nonexistent.sock' } };
  const { events } = startSourceProcess(
    { ...job, ...access, variables: {}, profiles: [] },
    new AbortController().signal,
  );
  return Array.fromAsync(events);
}

test('an unexpected error of the process reaches the caller', async () => {
  await expect(check(null)).rejects.toMatchObject({
    code: 'DAEMON_LOADER_FAILED',
    message: expect.stringContaining('is not iterable'),
  });
}, 60_000);

test('a process whose heap is full names its limit', async () => {
  const text = `x-list: [${'[],'.repeat(99_000)}]`;
  const files = ['a', 'b', 'c', 'd', 'e'].map((name) => ({ path: `/shop/${name}.yaml`, text }));
  await expect(check(files)).rejects.toThrow('has run out of memory: its limit is 48MiB');
}, 120_000);
