import { expect, test } from 'vitest';
import { createJsonCounter, limitedJson } from '../../src/base/json-limits.ts';
import { fc } from '../property.ts';
import { limits } from '../../src/base/limits.ts';
import { parseJson } from '../../src/base/record.ts';
import { parseFileList } from '../../src/model/data/file-list.ts';
import { followedPush } from '../../src/actions/git/webhooks.ts';
import { list, message, one } from '../../src/rpc/protobuf.ts';
import { readJsonBody } from '../../src/wire/request-body.ts';
import { Readable } from 'node:stream';
import { parseManifest } from '../../src/engine/image/manifest.ts';

function valuesOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 1;
  return (
    1 +
    Math.max(
      1,
      Object.values(value).reduce<number>((sum, inner) => sum + valuesOf(inner), 0),
    )
  );
}

test('values are counted wherever JSON is cut, and whatever its strings contain', async () => {
  const text = fc.string({ unit: fc.constantFrom('"', '\\', ',', '[', '{', 'ü') });
  await fc.assert(
    fc.property(fc.tuple(text, fc.jsonValue(), text), fc.nat(40), (value, cut) => {
      const bytes = Buffer.from(JSON.stringify(value));
      const count = createJsonCounter();
      count(bytes.subarray(0, cut));
      return count(bytes.subarray(cut)).values === valuesOf(value);
    }),
  );
});

const objects = (count) => `[${'{},'.repeat(count - 1)}1]`;

test.for([
  [limits.jsonValuesMax, (count) => `[${'1,'.repeat(count - 2)}1]`],
  [limits.jsonKeysMax, (count) => `{${'"":1,'.repeat(count - 1)}"":1}`],
  [limits.jsonCollectionsMax, objects],
] as const)('the limit of %i is exact', ([limit, textOf]) => {
  expect(() => limitedJson(textOf(limit), 'it')).not.toThrow();
  expect(() => limitedJson(textOf(limit + 1), 'it')).toThrow(`it has more than ${limit} values`);
});

test.for([
  ['a document', parseJson],
  ['the list of files', parseFileList],
  ['the webhook', (text) => followedPush(Buffer.from(`payload=${text}&a=b`), {})],
  ['the manifest of web', (text) => parseManifest(Buffer.from(text), '', 'web')],
  ['the request', (text) => readJsonBody(Readable.from([Buffer.from(text)]))],
] as const)('%s is counted before it is parsed', async ([subject, read]) => {
  const unfinished = objects(limits.jsonCollectionsMax + 1).slice(0, -1);
  await expect(async () => read(unfinished)).rejects.toThrow(`${subject} has more than 250000 values`);
});

test('a large request arrives whole, wherever it is cut', async () => {
  const text = '€,'.repeat(100_000);
  const bytes = Buffer.from(JSON.stringify(text));
  await fc.assert(
    fc.property(
      fc.nat(bytes.length),
      async (cut) =>
        (await readJsonBody(Readable.from([bytes.subarray(0, cut), bytes.subarray(cut)]))) === text,
    ),
    { numRuns: 10 },
  );
});

test('the fields of a message from buildx are counted, too', () => {
  const codec = message({ items: list(one(1, message({}))) });
  const withItems = (count) => Buffer.alloc(2 * count, Uint8Array.of(10, 0));
  expect(codec.decode(withItems(250_000)).items).toHaveLength(250_000);
  expect(() => codec.decode(withItems(250_001))).toThrow('more than 250000 fields');
});
