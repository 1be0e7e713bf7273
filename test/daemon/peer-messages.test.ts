import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { allOperations } from '../../src/api/operations.ts';
import { listOf, object, oneOf, optional, type Shape, text, variants } from '../../src/base/shape.ts';
import { agentMessageShape, linkMessageShape } from '../../src/wire/session-shape.ts';
import {
  describeMessages,
  type Described,
  describeOperation,
  differences,
  parseDescribed,
  textOf,
} from './peer-messages.ts';

/** What the nodes of the last release send to each other. */
const record = 'test/golden/peer-messages.txt';

function current(): Described {
  const described: Described = new Map();
  for (const one of allOperations) describeOperation(one, described);
  describeMessages('from an agent:', agentMessageShape, described);
  describeMessages('to an agent:', linkMessageShape, described);
  return described;
}

test('nodes understand those of the last release: new keys are optional, and none has gone', () => {
  if (process.env['RELEASE'] === 'write') writeFileSync(record, `${textOf(current())}\n`);
  // If this fails: test/releases/README.md, "Messages between nodes".
  expect(differences(parseDescribed(readFileSync(record, 'utf8')), current())).toEqual([]);
});

const message = (fields: Readonly<Record<string, Shape<unknown>>>): Described => {
  const described: Described = new Map();
  const shape = variants('kind', {
    hello: object({ kind: oneOf('hello'), items: listOf(object({ id: text, ...fields })) }),
  });
  describeMessages('message', shape, described);
  return parseDescribed(textOf(described));
};

test.for<[string, Readonly<Record<string, Shape<unknown>>>, readonly string[]]>([
  ['an optional key is compatible', { size: oneOf('s', 'm'), colour: optional(text) }, []],
  [
    'a new key that is required is not',
    { size: oneOf('s', 'm'), colour: text },
    ['message kind=hello.items: colour is new, and not optional'],
  ],
  ['nor is a key that has gone', {}, ['message kind=hello.items: size was s|m, and is gone']],
  [
    'nor is another value',
    { size: oneOf('s', 'm', 'l') },
    ['message kind=hello.items: size was s|m, and is s|m|l'],
  ],
])('%s', ([, fields, expected]) => {
  expect(differences(message({ size: oneOf('s', 'm') }), message(fields))).toEqual(expected);
});
