import { expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { withAdditions } from '../../src/spec/print/add-to-file.ts';
import { databaseFiles } from '../../src/init/databases.ts';
import { withoutLiterals } from '../../src/spec/print/without-literals.ts';

const url = 'postgres://app:${PASSWORD}@production.example/shop';
const servicesOf = (text: string, known: string[] = []) =>
  parse(withoutLiterals(text, known).text, { merge: true, logLevel: 'silent' }).services;

const sections = [
  `{URL: "${url}", KEPT: $KEPT}`,
  `["URL=${url}", "KEPT=$KEPT"]`,
  '{URL: "${URL:-production.example}", KEPT: $KEPT}',
  `!override {URL: "${url}", KEPT: $KEPT}`,
  '*shared',
  '{<<: *shared}',
  '{<<: [*shared]}',
];
const places = [
  (section: string) => `web: {environment: ${section}}`,
  (section: string) => `web: {build: {args: ${section}}}`,
  (section: string) => `web: {<<: {environment: ${section}}}`,
  (section: string) => `sidecar: {image: backup, environment: ${section}}`,
];

test.for(places.flatMap((place) => sections.map(place)))('a copy gets no value from %s', (service) => {
  const text = `x-shared: &shared {URL: "${url}", KEPT: $KEPT}\nservices:\n  ${service}\n`;
  for (const known of [[], ['URL']]) {
    const result = JSON.stringify(servicesOf(text, known));
    expect(result).not.toContain('production.example');
    expect(result).toContain('$KEPT');
    expect(result.includes('${URL}')).toBe(known.length > 0);
  }
  const once = withoutLiterals(text, []);
  expect(once.removed).toEqual(['URL']);
  expect(withoutLiterals(once.text, [])).toEqual({ text: once.text, removed: [] });
});

test.for(['postgres', 'mariadb', 'redis'] as const)('a copy gets its own %s', (kind) => {
  const text = withAdditions('', databaseFiles({ kind }, ['web']));
  expect(withoutLiterals(text, [])).toEqual({ text, removed: [] });
});

test.for([
  [
    'a second document',
    'services: {web: {init: true}}\n---\nservices: {web: {environment: {KEY: live}}}',
  ],
  [
    'a list that is not indented',
    'services:\n  web:\n    init: true\n    environment: [\n  KEY=live\n]',
  ],
])('a value in %s is left out', ([, text]) => {
  const isolated = withoutLiterals(text, []);
  expect(isolated.removed).toEqual(['KEY']);
  expect(isolated.text).not.toContain('live');
  expect(parseAllDocuments(isolated.text)[0].toJS().services.web.init).toBe(true);
});

test('all other values keep their types and tags', () => {
  const other =
    'x-a: [1, "1", true, "true", null, "", 0x1F]\nx-b:\nx-c: !reset null\nx-d: !override [a]\nx-e: {a, b: }\n';
  const { text } = withoutLiterals(
    `${other}services: {web: {environment: {KEY: live, A: null, B: }}}`,
    [],
  );
  const expected = `${other}services: {web: {environment: {A: null, B: }}}`;
  expect(parse(text, { logLevel: 'error' })).toEqual(parse(expected, { logLevel: 'error' }));
  expect(text).toMatch(/!reset null[^]*!override/);
});
