import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { composeSchema } from '../../src/spec/generated/compose-schema.js';
import { validateModel } from '../../src/spec/schema/validate.ts';
import { casesRoot, hasSets } from '../conformance/set.ts';
import { publishedVerdict } from './published-schema.ts';
import { anyMutation, anyValue, mutate, sampleModel } from './samples.ts';
import { fc } from '../property.ts';

const isValidThere = publishedVerdict();

/** Our copy of the published schema is from before `jobs`: see jobs.test.ts. */
function sampleWithoutJobs(seed: number): unknown {
  const { jobs: _, ...model } = sampleModel(seed);
  return model;
}

/** The same result as with the published schema; if it is invalid, we have our own words for it. */
function agrees(model: unknown): boolean {
  const errors = validateModel(model);
  const isWorded = errors.every((one) => !one.message.includes('does not match its schema'));
  return isWorded && (errors.length === 0) === isValidThere(model);
}

describe('schemas/compose.json accepts and rejects the same values as the published schema', () => {
  test('for random values', async () => {
    await fc.assert(fc.property(anyValue, agrees));
  });

  test('for models that use every key', async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => agrees(sampleWithoutJobs(seed))),
      { numRuns: 3000 },
    );
  });

  test('for such models with up to four changes', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.array(anyMutation, { minLength: 1, maxLength: 4 }), (seed, mutations) =>
        agrees(mutations.reduce<unknown>(mutate, sampleWithoutJobs(seed))),
      ),
      { numRuns: 4000 },
    );
  });

  test.skipIf(!hasSets('stacks', 'cases/compose-go'))(
    'for real files, also with modifications',
    async () => {
      const models = realModels();
      expect(models.length).toBeGreaterThan(50);
      expect(models.filter((model) => !agrees(model))).toEqual([]);
      await fc.assert(
        fc.property(
          fc.nat(models.length - 1),
          fc.array(anyMutation, { minLength: 1, maxLength: 3 }),
          (index, mutations) => agrees(mutations.reduce<unknown>(mutate, models[index])),
        ),
        { numRuns: 3000 },
      );
    },
  );

  test('all 93 keys of a service have a description', () => {
    const service = composeSchema().definitions?.['service']?.properties ?? {};
    expect(Object.keys(service)).toHaveLength(93);
    expect(Object.entries(service).filter(([, schema]) => schema.description === undefined)).toEqual([]);
  });
});

test('a repeated item is found among 100,000 mappings, without comparing all pairs', () => {
  const ports = Array.from({ length: 100_000 }, (_, index) => ({ target: 80, name: `p${index}` }));
  expect(validateModel({ services: { web: { ports } } })).toEqual([]);
  const repeated = [...ports, { name: 'p7', target: 80 }];
  expect(validateModel({ services: { web: { ports: repeated } } })).toMatchObject([
    { code: 'SPEC_DUPLICATE_ITEM', path: ['services', 'web', 'ports', 100_000] },
  ]);
});

describe('the messages of schema errors', () => {
  const rows: readonly (readonly [string, unknown, string])[] = [
    [
      'text for a list',
      { services: { web: { ports: '8080:80' } } },
      'ports of service web must be a list of ports, not the string "8080:80" | begin each item with a dash:\nports:\n  - "8080:80"',
    ],
    [
      'a misspelt key',
      { services: { web: { imgae: 'x' } } },
      '`imgae` is not a known key in service web | did you mean `image`?',
    ],
    [
      'a hyphen instead of an underscore',
      { services: { web: { 'depends-on': [] } } },
      '`depends-on` is not a known key in service web | did you mean `depends_on`?',
    ],
    [
      'a service without indent',
      { services: null, web: { image: 'x' } },
      'services is empty; it must be a mapping from names to services | for example:\nservices:\n  web:\n    image: nginx\n`web` is not a known key at the top level | a service belongs under `services:`: indent `web:` and its settings below it',
    ],
    [
      'an empty service',
      { services: { web: null } },
      'service web is empty; it must be a mapping of settings | indent the settings of `web` below its name, or give it an image:\nweb:\n  image: nginx',
    ],
    [
      'a port with a space',
      { services: { web: { ports: [{ '8080': 80 }] } } },
      '`8080` is not a known key in an item in ports of service web | known keys are name, mode, host_ip, target, published, protocol and app_protocol; custom keys begin with `x-`',
    ],
    [
      'a pair in a list',
      { services: { web: { environment: [{ A: 'b' }] } } },
      'an item in environment of service web must be a string, not a mapping | write `- A=b`, or drop the dashes and keep `A: b`',
    ],
    [
      'a number for text',
      { services: { web: { image: 5 } } },
      'image of service web must be an image name, not 5 | put it in quotes: "5"',
    ],
    [
      'a number for a duration',
      { services: { web: { stop_grace_period: 5 } } },
      'stop_grace_period of service web must be a duration, not 5 | add a unit: 5s or 5m',
    ],
    [
      'a dash without a space',
      { services: { web: { ports: '-80:80' } } },
      'ports of service web must be a list of ports, not the string "-80:80" | put a space after the dash:\nports:\n  - "80:80"',
    ],
    [
      'a key one level too high',
      { services: { web: { replicas: 3 } } },
      '`replicas` is not a known key in service web | `replicas` belongs under `deploy:`',
    ],
    [
      'a wrong condition',
      { services: { web: { depends_on: { db: { condition: 'healthy' } } } } },
      'depends_on.db.condition of service web must be `service_started`, `service_healthy` or `service_completed_successfully`, not the string "healthy" | did you mean `service_healthy`?',
    ],
    [
      'a missing key',
      { services: { web: { volumes: [{ source: 'a' }] } } },
      'an item in volumes of service web must have the key `type` | add `type:`: bind, volume, tmpfs, cluster, npipe or image',
    ],
    [
      'a number out of range',
      { services: { web: { oom_score_adj: 2000 } } },
      'oom_score_adj of service web must be from -1000 to 1000, not 2000',
    ],
    [
      'an item twice',
      { services: { web: { ports: ['80', '81', '80'] } } },
      'ports of service web has an item twice: the string "80" | remove one of them',
    ],
    [
      'a bad name',
      { services: { 'my web': { image: 'x' } } },
      '`my web` is not a valid name in services | use letters, digits, `.`, `_` and `-`',
    ],
  ];
  test.for(rows)('%s', ([, model, text]) => {
    expect(
      validateModel(model)
        .map((one) => one.message + (one.hint === undefined ? '' : ` | ${one.hint}`))
        .join('\n'),
    ).toBe(text);
  });
});

function realModels(): unknown[] {
  const texts = filesBelow(join(casesRoot(), 'stacks'))
    .filter((path) => /compose[^/]*\.ya?ml$/.test(path))
    .map((path) => readFileSync(path, 'utf8'));
  const load: { cases: { files?: { text: string }[] }[] } = JSON.parse(
    readFileSync(join(casesRoot(), 'cases/compose-go/load.json'), 'utf8'),
  );
  texts.push(...load.cases.flatMap((one) => (one.files ?? []).map((file) => file.text)));
  return texts
    .filter((text) => text.length < 8_000)
    .flatMap((text) => {
      try {
        const model: unknown = JSON.parse(
          JSON.stringify(parse(text, { merge: true, logLevel: 'error' }) ?? {}),
        );
        return [model];
      } catch {
        return [];
      }
    });
}

function filesBelow(dir: string): string[] {
  return readdirSync(dir).flatMap((name) => {
    const path = join(dir, name);
    return statSync(path).isDirectory() ? filesBelow(path) : [path];
  });
}
