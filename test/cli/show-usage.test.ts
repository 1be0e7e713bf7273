import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createClient } from '../../src/api/client.ts';
import type { CliContext, Output } from '../../src/cli/context.ts';
import { showUsage } from '../../src/cli/show-usage.ts';

// `stats` for two containers; the node of `lost` accepts requests and never responds.
beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const usage = {
  ...{ cpuMs: 5, memoryBytes: 1000, memoryLimitBytes: 2000, processes: 1 },
  network: { receivedBytes: 0, sentBytes: 0 },
  disk: { readBytes: 0, writtenBytes: 0 },
};

function start(options: Readonly<Record<string, unknown>>): {
  readonly text: () => string;
  readonly interrupt: () => void;
  readonly done: Promise<void>;
} {
  let text = '';
  let interrupt = (): void => undefined;
  const refuse = (): never => expect.unreachable();
  const out: Output = {
    write: (one) => void (text += String(one)),
    isTty: false,
    columns: () => 80,
    rows: () => 24,
  };
  const context: CliContext = {
    ...{ env: {}, cwd: '/', out, err: out, stdin: process.stdin, nowMs: () => Date.now() },
    ...{ daemon: refuse, daemonIfRunning: refuse, messages: { isJson: false, isColoured: false } },
    onInterrupt: (listener) => {
      interrupt = listener;
      return () => undefined;
    },
  };
  async function* body(): AsyncGenerator<Uint8Array, void, undefined> {
    yield Buffer.from(JSON.stringify(usage));
  }
  const client = createClient(async ({ target, signal }) => {
    if (target.includes('lost'))
      await new Promise<never>((_, reject) =>
        signal?.addEventListener('abort', () => reject(signal.reason)),
      );
    return { status: 200, body: body(), switched: refuse };
  });
  const containers = ['here', 'lost'].map((name) => ({ id: name, name, state: 'running' }));
  const done = showUsage({ client, context, containers: async () => containers, options });
  return { text: () => text, interrupt: () => interrupt(), done };
}

test('a node that never responds does not hide the containers of others', async () => {
  const { text, done } = start({ stream: false, format: '{{.Name}} {{.PIDs}}' });
  await vi.advanceTimersByTimeAsync(10_000);
  await done;
  expect(text()).toBe(
    'warning: the node of lost does not respond: its usage is missing\nhere 1\nlost --\n',
  );
});

test('Ctrl-C ends it at once, also while a node does not respond', async () => {
  const { interrupt, done } = start({ format: 'table' });
  await vi.advanceTimersByTimeAsync(100);
  interrupt();
  await done;
});
