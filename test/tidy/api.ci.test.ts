import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { apiSchema } from '../../build/api-pages.ts';
import { allActions } from '../../src/actions/all-actions.ts';
import { namesInPath, type Operation } from '../../src/api/operation.ts';
import { operations } from '../../src/api/operations.ts';
import { root, sourceFiles } from './rooms.ts';

const all = Object.values(operations).flatMap((group) => Object.entries(group));

describe('each API operation', () => {
  test.for(all)('%s declares the parameters in its path', ([, { path, parameters }]) => {
    expect(Object.keys(parameters)).toEqual(expect.arrayContaining([...namesInPath(path)]));
    expect(path).toMatch(/^\/v1\/[a-z]/);
  });

  test('has a unique name and path', () => {
    expect(new Set(all.map(([name]) => name)).size).toBe(all.length);
    expect(new Set(all.map(([, { method, path }]) => `${method} ${path}`)).size).toBe(all.length);
  });

  test('has exactly one action, and there are no others', () => {
    const placeOf = ({ method, path }: Operation): string => `${method} ${path}`;
    expect(allActions.all.map((one) => placeOf(one.operation)).sort()).toEqual(
      all.map(([, operation]) => placeOf(operation)).sort(),
    );
  });

  test.for(all)('%s declares the parameter that says where it runs', ([, { runsOn, parameters }]) => {
    const needed = { containerNode: ['name'], namedNode: ['node'], managerIfProject: ['project'] }[
      runsOn as string
    ];
    expect(Object.keys(parameters)).toEqual(expect.arrayContaining(needed ?? []));
  });

  test('is in the table if it is exported', () => {
    const files = sourceFiles().filter((file) => file.room === 'api');
    const exported = files.flatMap((file) =>
      Array.from(file.text.matchAll(/^export const (\w+) = operation\(/gm), (match) => match[1] ?? ''),
    );
    expect(exported.sort()).toEqual(all.map(([name]) => name).sort());
  });
});

test('actions know nothing of HTTP', () => {
  const knowing = sourceFiles().filter(
    (file) =>
      file.room === 'actions' &&
      file.imports.some((one) => /node:http|wire\/(http-|request-body)/.test(one)),
  );
  expect(knowing.map((file) => file.path)).toEqual([]);
});

test('no other room contains API paths', () => {
  const spelled = sourceFiles().filter(
    (file) =>
      file.room !== 'api' && /['"`]\/v1\//.test(readFileSync(join(root, 'src', file.path), 'utf8')),
  );
  expect(spelled.map((file) => file.path)).toEqual([]);
});

test("a browser can load this room: it does not import Node's modules", () => {
  const needing = sourceFiles().filter(
    (file) =>
      ['api', 'base', 'model'].includes(file.room) &&
      file.imports.some((one) => one.startsWith('node:') || /\/(sha256|base64)\.ts$/.test(one)),
  );
  // Hashes and base64 use Node, so nothing in these rooms may import them.
  expect(needing.map((file) => file.path)).toEqual([]);
});

test('schemas/api.json is valid, and accepts and rejects the same values as our validators', () => {
  const document: { readonly components: { readonly schemas: Record<string, unknown> } } =
    JSON.parse(apiSchema());
  const ajv = new Ajv2020({ strict: false });
  ajv.addSchema(document, 'api');
  for (const name of Object.keys(document.components.schemas)) {
    expect(ajv.getSchema(`api#/components/schemas/${name}`), name).toBeTypeOf('function');
  }
  const isExec = ajv.getSchema('api#/components/schemas/ExecRequest');
  expect([
    isExec?.({ argv: ['ls'], tty: true }),
    isExec?.({ argv: 'ls' }),
    isExec?.({ argv: [], ttty: true }),
  ]).toEqual([true, false, false]);
});
