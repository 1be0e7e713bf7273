import { expect, test } from 'vitest';
import { streamingCalls, streamingOperations } from './streaming-calls.ts';

test('each streaming operation has a row in streaming-calls.ts', () => {
  expect(Object.keys(streamingCalls).sort()).toEqual([...streamingOperations.keys()].sort());
});
