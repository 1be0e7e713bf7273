import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { pipeChunks } from '../../src/os/backpressure.ts';
import { startPipedChild } from '../../src/os/piped-child.ts';

async function textOf(stream: AsyncIterable<unknown> | null): Promise<string> {
  let text = '';
  for await (const chunk of stream ?? []) text += String(chunk);
  return text;
}

test('a child can open its standard streams by name, which is impossible with sockets', async () => {
  const script = 'cat /dev/stdin > /dev/stdout; echo err > /dev/stderr; exit 3';
  const child = startPipedChild(['sh', '-c', script], { hasInput: true });
  child.stdin?.end('in\n');
  expect(await Promise.all([textOf(child.stdout), textOf(child.stderr)])).toEqual(['in\n', 'err\n']);
  expect(await child.ended).toEqual({ code: 3, signal: null });
});

test('its end is known after all of its output was read, also without input', async () => {
  const child = startPipedChild(['head', '-c', '1000000', '/dev/zero'], { hasInput: false });
  let size = 0;
  child.stdout?.on('data', (chunk: Buffer) => (size += chunk.length));
  child.stderr?.resume();
  expect(await child.ended).toEqual({ code: 0, signal: null });
  expect(size).toBe(1_000_000);
});

test('a program that does not exist is an error', async () => {
  const child = startPipedChild(['/nowhere/program'], { hasInput: true });
  await expect(child.ended).rejects.toMatchObject({ code: 'ENOENT' });
});

/** Runs a script whose reader pauses after each chunk, and returns the number of bytes read at its end. */
async function readSlowly(script: string): Promise<number> {
  const { stdout, stderr, ended } = startPipedChild(['sh', '-c', script], {
    hasInput: false,
    graceMs: 20,
  });
  onTestFinished(() => void stdout?.destroy());
  let sizeBytes = 0;
  stderr?.resume();
  pipeChunks(stdout ?? expect.unreachable(), (chunk) => {
    sizeBytes += chunk.length;
    return setTimeout(30);
  });
  await ended;
  return sizeBytes;
}

test('a slow reader gets all output of a child that leaves a process behind', async () => {
  expect(await readSlowly('sleep 3 & head -c 1500000 /dev/zero')).toBe(1_500_000);
});

test('a child ends although its reader is slow, and a process in the background keeps writing', async () => {
  expect(await readSlowly('yes &')).toBeLessThan(2_000_000);
});
