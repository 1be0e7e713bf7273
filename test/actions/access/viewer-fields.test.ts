import { expect, test } from 'vitest';
import {
  alternativesOf,
  onlyListedFields,
  responseShapeOf,
} from '../../../src/actions/access/listed-fields.ts';
import { allRules } from '../../../src/actions/access/rules/all.ts';
import { viewerFields } from '../../../src/actions/access/rules/viewer-fields.ts';
import { listGitSources } from '../../../src/api/git.ts';
import { inspectService } from '../../../src/api/services.ts';

const forViewers = allRules.filter(
  ({ role, operation }) => role === 'viewer' && operation.permission === 'read',
);

/** Each field that a viewer can reach, and whether a response may lack it. */
function fieldsBelow(given) {
  return alternativesOf(given).flatMap(({ name, shape: { form } }) => {
    if (form.kind === 'leaf')
      return Object.keys(form.schema).length === 0 ? [{ name, isOpen: true }] : [];
    if (form.kind !== 'fields')
      return (form.shapes ?? [form.items ?? form.values]).flatMap((shape) =>
        fieldsBelow({ name, shape }),
      );
    return Object.entries(form.fields).flatMap(([key, shape]) =>
      shape.isOptional && viewerFields.get(name)?.has(`-${key}`)
        ? [{ name, key: `-${key}` }]
        : [{ name, key }, ...fieldsBelow({ name: `${name}.${key}`, shape })],
    );
  });
}

const reached = forViewers.flatMap(({ operation }) => fieldsBelow(responseShapeOf(operation)));

test('viewer-fields.ts decides about each field of what viewers can read, and about no other', () => {
  const declared = new Set(reached.flatMap(({ name, key }) => (key ? `${name}: ${key}` : [])));
  const listed = new Set(
    [...viewerFields].flatMap(([name, keys]) => [...keys].map((key) => `${name}: ${key}`)),
  );
  expect({
    undecided: [...declared.difference(listed)],
    gone: [...listed.difference(declared)],
  }).toEqual({ undecided: [], gone: [] });
});

test("only Docker's own description of mounts reaches a viewer without a shape", () => {
  expect(reached.flatMap((one) => (one.isOpen ? one.name : []))).toEqual([
    'InspectedContainer.HostConfig.Mounts',
  ]);
});

test('a field that is not listed is taken out at any depth, and the keys of maps stay', () => {
  const ports = [{ target: 80, newer: 1 }];
  const spec = {
    labels: { 'x-a': 'b' },
    ports,
    ulimits: { nofile: { soft: 1, newer: 1 }, nproc: 2 },
    'x-notes': 1,
  };
  expect(onlyListedFields(inspectService, { spec, previousSpec: null, newer: 1 })).toEqual({
    spec: {
      labels: { 'x-a': 'b' },
      ports: [{ target: 80 }],
      ulimits: { nofile: { soft: 1 }, nproc: 2 },
    },
    previousSpec: null,
  });
});

test("a viewer sees a repository's options without their commands, and its run without the error", () => {
  const harmless = { dir: 'web', port: 80, volumes: ['up'], databases: ['redis'] };
  const commands = (text) => ({ buildCommand: text, startCommand: text, migrateCommand: text });
  const source = {
    options: { ...harmless, ...commands('KEY=hush run') },
    lastRun: { number: 1, message: 'hush' },
  };
  const { show } = allRules.find((one) => one.operation === listGitSources);
  expect(onlyListedFields(listGitSources, show([source], { has: () => true, isViewer: true }))).toEqual([
    { options: { ...harmless, ...commands('***') }, lastRun: { number: 1 } },
  ]);
  expect(show([source], { has: () => true, isViewer: false })).toEqual([source]);
});
