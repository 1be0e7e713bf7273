import { expect, test } from 'vitest';
import { parse } from 'yaml';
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
