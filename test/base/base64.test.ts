import { expect, test } from 'vitest';
import { base64FromBytes, bytesFromBase64 } from '../../src/base/base64.ts';
import { limits } from '../../src/base/limits.ts';
import { cpuMs } from '../cpu-time.ts';
import { fc } from '../property.ts';

test('encodes the example of RFC 4648, also from the middle of a buffer', () => {
  expect(base64FromBytes(new TextEncoder().encode('..fooba..').subarray(2, 7))).toBe('Zm9vYmE=');
});

test('decoding returns what was encoded, as plain bytes', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
      expect(bytesFromBase64(base64FromBytes(bytes))).toStrictEqual(bytes);
    }),
  );
});

test('text that is not base64 is an error', () => {
  expect(() => bytesFromBase64('a*b=')).toThrow('Invalid character');
});

test('all files of a deployment are encoded and decoded in a small part of the election timeout', () => {
  const bytes = new Uint8Array(limits.deployedFilesBytesMax).fill(200);
  expect(cpuMs(() => void bytesFromBase64(base64FromBytes(bytes)))).toBeLessThan(250);
});
