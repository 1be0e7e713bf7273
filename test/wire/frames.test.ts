import { expect, test } from 'vitest';
import { encodeFrame, frameReader } from '../../src/wire/frames.ts';

const frames = [
  [0, 'in'],
  [3, ''],
  [1, 'x'.repeat(300)],
  [2, 'y'.repeat(70_000)],
  [255, 'z'],
] as const;
const stream = Buffer.concat(frames.map(([type, text]) => encodeFrame(type, Buffer.from(text))));

test.for([1, 2, 4, 5, 6, 1000, 65_536, stream.length])(
  'frames are the same for chunks of %i bytes',
  (pieceBytes) => {
    const got: [number, string][] = [];
    const read = frameReader(
      ({ type, payload }) => void got.push([type, Buffer.from(payload).toString()]),
    );
    const accepted = new Set();
    for (let at = 0; at < stream.length; at += pieceBytes)
      accepted.add(read(stream.subarray(at, at + pieceBytes)));
    expect([...accepted]).toEqual([true]);
    expect(got).toEqual(frames);
  },
);

test('a frame at the limit is accepted; one above, or with the highest bit set, closes the connection', () => {
  const limit = 1024 * 1024;
  const lengths: number[] = [];
  const reading = (): ((chunk: Uint8Array) => boolean) =>
    frameReader(({ payload }) => void lengths.push(payload.length));
  expect(reading()(encodeFrame(1, new Uint8Array(limit)))).toBe(true);
  expect(lengths).toEqual([limit]);
  expect(reading()(encodeFrame(1, new Uint8Array(limit + 1)).subarray(0, 5))).toBe(false);
  expect(reading()(Uint8Array.from([1, 0x80, 0, 0, 0]))).toBe(false);
  expect(reading()(Uint8Array.from([1, 0xff, 0xff, 0xff, 0xff]))).toBe(false);
});
