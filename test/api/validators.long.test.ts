import { describe, expect, test } from 'vitest';
import { inputShapes } from '../../build/input-validators.ts';
import { validators as dropping } from '../../src/actions/generated/new-keys-dropped.js';
import { validators as refusing } from '../../src/actions/generated/new-keys-refused.js';
import { allOperations } from '../../src/api/operations.ts';
import type { Random } from '../../src/base/random.ts';
import { isRecord } from '../../src/base/record.ts';
import { parseInput, parseStrict, parseTolerant, type Shape, text } from '../../src/base/shape.ts';
import { type Validator, validatorOf } from '../../src/base/validator.ts';
import { validators as ofSessions } from '../../src/wire/generated/session.js';
import { agentMessageShape } from '../../src/wire/session-shape.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { fc } from '../property.ts';

// ajv decides what is accepted, but the types and the messages come from the shapes: so the two have to agree.
type Row = { name: string; shape: Shape<unknown>; validator: Validator };
const rowsOf = (newKeys: string, validators: ReadonlyMap<string, Validator>): Row[] =>
  allOperations
    .filter((one) => one.newKeys === newKeys)
    .flatMap(inputShapes)
    .map(([name, shape]) => ({ name, shape, validator: validatorOf(validators, name) }));
const agent = { name: 'agent', shape: agentMessageShape, validator: validatorOf(ofSessions, 'agent') };

const odd = [
  null,
  true,
  0,
  -1,
  1.5,
  65_536,
  2 ** 53,
  -(2 ** 53),
  3e14,
  '',
  'a b',
  [],
  [1],
  {},
  { a: 1 },
];

/** Texts for each pattern in the shapes. */
const matching = new Map<string, string[]>();
for (const { shape } of [...rowsOf('refused', refusing), ...rowsOf('dropped', dropping), agent])
  for (const pattern of patternsIn(shape))
    if (!matching.has(pattern))
      matching.set(
        pattern,
        await fc.sample(fc.stringMatching(new RegExp(pattern)), { seed: 1, numRuns: 5 }),
      );

function patternsIn(value: unknown): string[] {
  return Object.entries(typeof value === 'object' && value !== null ? value : {}).flatMap(([key, one]) =>
    key === 'pattern' && typeof one === 'string' ? one : patternsIn(one),
  );
}

function pick<T>(random: Random, values: readonly T[]): T {
  return values[Math.floor(random.float() * values.length)] as T;
}

function leafOf(schema: Readonly<Record<string, unknown>>, random: Random): unknown {
  const { type, pattern, minimum = 0, maximum = 9 } = schema;
  if (Array.isArray(schema['enum'])) return pick(random, schema['enum']);
  if (typeof pattern === 'string') return pick(random, matching.get(pattern) ?? []);
  if (type === 'integer' || type === 'number') return pick(random, [minimum, maximum]);
  return schema['const'] ?? { string: 'text', boolean: true }[String(type)] ?? null;
}

/** A value of this shape, with a fault at each place where `isFaulty` says so. */
function sample({ form }: Shape<unknown>, random: Random, isFaulty: () => boolean): unknown {
  if (isFaulty()) return structuredClone(pick(random, odd));
  const inner = (shape: Shape<unknown>): unknown => sample(shape, random, isFaulty);
  switch (form.kind) {
    case 'leaf':
      return leafOf(form.schema, random);
    case 'list':
      return [inner(form.items)];
    case 'pair':
      return form.shapes.map(inner);
    case 'map':
      return { [JSON.stringify(inner(form.keys ?? text)).replaceAll('"', '')]: inner(form.values) };
    case 'any-of':
      return inner(pick(random, form.shapes));
    case 'nullable':
      return random.float() < 0.2 ? null : inner(form.shape);
    case 'named':
      return inner(form.shape);
    case 'fields': {
      const entries = Object.entries(form.fields)
        .filter(([, shape]) => (shape.isOptional ? random.float() < 0.5 : !isFaulty()))
        .map(([key, shape]) => [key, inner(shape)]);
      return Object.fromEntries(
        isFaulty() ? [...entries, [pick(random, ['new', 'x-new']), 1]] : entries,
      );
    }
  }
}

/** Valid values, and as many with one fault. Larger shapes get more. */
function* samples(shape: Shape<unknown>): Generator<{ value: unknown; hasFault: boolean }> {
  for (let seed = 0, seedsMax = 1; seed < seedsMax; seed += 1) {
    let places = 0;
    const valid = sample(shape, seededRandom(seed), () => (places += 1) < 0);
    yield { value: valid, hasFault: false };
    seedsMax = Math.max(seedsMax, Math.min(500, places * 8));
    let left = Math.floor(seededRandom(seed + 1e6).float() * places);
    yield { value: sample(shape, seededRandom(seed), () => (left -= 1) === -1), hasFault: true };
  }
}

describe('the compiled validator agrees with the shape', () => {
  test.for(rowsOf('refused', refusing))('$name', ({ shape, validator }) => {
    for (const { value, hasFault } of samples(shape)) {
      const isValid = validator(value);
      if (isValid !== (parseStrict(shape, value, '').kind === 'parsed') || !(isValid || hasFault))
        expect.fail(`ajv says ${isValid} for ${JSON.stringify(value)}`);
    }
  });

  test.for([...rowsOf('dropped', dropping), agent])('$name, and only drops new keys', (row) => {
    for (const { value, hasFault } of samples(row.shape)) {
      const parsed = parseInput(row.shape, structuredClone(value), {
        ...row,
        root: '',
        newKeys: 'dropped',
      });
      const tolerant = parseTolerant(row.shape, value, '');
      if (parsed.kind === 'refused') {
        expect([hasFault, parsed]).toEqual([true, tolerant]);
        continue;
      }
      const isStrict = parseStrict(row.shape, value, '').kind === 'parsed';
      expect([tolerant.kind, parsed.value]).toEqual(['parsed', isStrict ? value : withoutNew(value)]);
    }
  });
});

/** In: a value with one unknown key, which is one of those that `sample` adds. */
function withoutNew(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNew);
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).filter(([key]) => !['new', 'x-new', 'a'].includes(key));
  return Object.fromEntries(entries.map(([key, one]) => [key, withoutNew(one)]));
}

test('a value that only the validator rejects is still refused', () => {
  const { validator } = agent;
  expect(parseInput(text, 'hello', { root: 'body', validator, newKeys: 'refused' })).toEqual({
    kind: 'refused',
    problems: [{ path: 'body', message: 'does not match its schema (type at /)' }],
  });
});
