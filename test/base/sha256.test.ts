import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { sha256Hex } from '../../src/base/sha256.ts';
import { cpuMs } from '../cpu-time.ts';

test('agrees with the published example (FIPS 180-4: "abc")', () => {
  expect(sha256Hex('abc')).toBe('ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad');
});

test.for(['grüße 🚢', 'half a pair: \ud83d'])('%j is hashed as UTF-8, as in stored hashes', (text) => {
  expect(sha256Hex(text)).toBe(sha256Hex(new TextEncoder().encode(text)));
});

test("hashing takes about as long as with Node's own function", () => {
  const bytes = new Uint8Array(16 * 1024 * 1024).fill(7);
  const nativeMs = cpuMs(() => void createHash('sha256').update(bytes).digest('hex'));
  expect(cpuMs(() => void sha256Hex(bytes))).toBeLessThan(nativeMs * 2 + 20);
});
