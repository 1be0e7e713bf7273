import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { joinSteps, runStep, servingStep } from '../../src/actions/data-steps/steps.ts';
import type { Node } from '../../src/actions/node.ts';
import { object } from '../../src/base/shape.ts';
import type { Pipe } from '../../src/os/programs/program-pipe.ts';
import { fc } from '../property.ts';

const node = { hostname: 'node2' } as Node;
const { signal } = new AbortController();

function stepOf(run: (pipe: Pipe, signal: AbortSignal) => Promise<void>) {
  const connect = async () => servingStep(async (...args) => (await run(...args), {}));
  return (io: Parameters<typeof runStep>[2]) => runStep(node, { connect, result: object({}) }, io);
}

test('the bytes of one step reach the other, however they are divided', async () => {
  const sizes = fc.array(fc.constantFrom(0, 1, 4, 5, 65_535, 65_536, 65_537, 300_000), {
    maxLength: 12,
  });
  await fc.assert(
    fc.property(sizes, async (all) => {
      const chunks = all.map((size) => randomBytes(size));
      let received: Uint8Array[] = [];
      const sender = stepOf(async ({ write }) => {
        for (const chunk of chunks) await write(chunk);
      });
      const receiver = stepOf(async ({ input }) => void (received = await Array.fromAsync(input)));
      await joinSteps([sender, receiver], { signal });
      expect(Buffer.concat(received).equals(Buffer.concat(chunks))).toBe(true);
    }),
    { numRuns: 40 },
  );
});

test('a receiver that does not read holds the sender up, and its failure ends the sender', async () => {
  const chunk = randomBytes(65_536);
  let sentBytes = 0;
  const hasEnded = Promise.withResolvers<void>();
  const sender = stepOf(async ({ write }, lost) => {
    while (!lost.aborted && sentBytes < 100e6) {
      sentBytes += chunk.length;
      await write(chunk);
      await new Promise(setImmediate);
    }
    hasEnded.resolve();
  });
  const receiver = stepOf(async () => {
    for (let turn = 0; turn < 500; turn += 1) await new Promise(setImmediate);
    throw new Error('the disk is full');
  });
  await expect(joinSteps([sender, receiver], { signal })).rejects.toThrow('the disk is full');
  await hasEnded.promise;
  expect(sentBytes).toBeLessThan(4e6);
});
