import { describe, expect, test } from 'vitest';
import type { LoadInput, Loaded } from '../../src/spec/input.ts';
import { printJson } from '../../src/spec/print/json.ts';
import { printYaml } from '../../src/spec/print/yaml.ts';
import { anyApplication, anyOverride } from './application.ts';
import { folder, loadFiles } from './load-files.ts';
import { fc } from '../property.ts';

const name = { name: 'app', isExplicit: true };

function loaded(files: Readonly<Record<string, string>>, options: Partial<LoadInput> = {}): Loaded {
  const result = loadFiles(files, {
    files: Object.keys(files).map((file) => `${folder}/${file}`),
    projectName: name,
    profiles: ['p'],
    ...options,
  });
  if (result.kind !== 'loaded')
    throw new Error(
      result.kind === 'failed'
        ? result.diagnostics.map((one) => `${one.code} ${one.message}`).join('\n')
        : 'needs more',
    );
  return result;
}

const yamlOf = (one: Loaded): string => printYaml(one.project, { escapeDollars: true });
/** Two files may contradict each other; then both ways of loading them must be rejected. */
const outcome = (run: () => Loaded): string => {
  try {
    return yamlOf(run());
  } catch (error) {
    return error instanceof Error && !error.message.includes('internal') ? 'refused' : 'crashed';
  }
};

describe('invariants of the loader', () => {
  test('the canonical form is unchanged by loading it again, as YAML', async () => {
    await fc.assert(
      fc.property(anyApplication, (text) => {
        const once = yamlOf(loaded({ 'compose.yaml': text }));
        expect(yamlOf(loaded({ 'compose.yaml': once }))).toBe(once);
      }),
      { numRuns: 150 },
    );
  });

  test('and as JSON, except for extensions', async () => {
    // NOTE: the reference prints a limit of 0 as {} in JSON, which no loader accepts; its YAML is correct.
    await fc.assert(
      fc.property(
        anyApplication.map((text) => text.replaceAll('core: 0', 'core: 1')),
        (text) => {
          const once = printJson(loaded({ 'compose.yaml': text }).project, {
            indent: 2,
            escapeDollars: true,
          });
          const again = printJson(loaded({ 'compose.yaml': once }).project, {
            indent: 2,
            escapeDollars: true,
          });
          expect(again).toBe(once);
        },
      ),
      { numRuns: 150 },
    );
  });

  test('empty files and services change nothing, in any position', async () => {
    await fc.assert(
      fc.property(anyApplication, (text) => {
        const alone = yamlOf(loaded({ 'compose.yaml': text }));
        expect(yamlOf(loaded({ 'compose.yaml': text, 'b.yaml': 'services: {}\n' }))).toBe(alone);
        expect(yamlOf(loaded({ 'b.yaml': 'services: {}\n', 'compose.yaml': text }))).toBe(alone);
        expect(yamlOf(loaded({ 'compose.yaml': text, 'b.yaml': 'services:\n  a: {}\n' }))).toBe(alone);
      }),
      { numRuns: 60 },
    );
  });

  test('files with different services can be in any order', async () => {
    await fc.assert(
      fc.property(anyApplication, (text) => {
        const other = 'services:\n  c: {image: other, labels: [z=1]}\n';
        expect(yamlOf(loaded({ 'compose.yaml': text, 'b.yaml': other }))).toBe(
          yamlOf(loaded({ 'b.yaml': other, 'compose.yaml': text })),
        );
      }),
      { numRuns: 60 },
    );
  });

  test('an override file equals the same override as a second document', async () => {
    await fc.assert(
      fc.property(anyApplication, anyOverride, (text, over) => {
        expect(outcome(() => loaded({ 'compose.yaml': `${text}---\n${over}` }))).toBe(
          outcome(() => loaded({ 'compose.yaml': text, 'b.yaml': over })),
        );
      }),
      { numRuns: 100 },
    );
  });

  test('the value of a variable is never interpreted as a variable or as YAML', async () => {
    await fc.assert(
      fc.property(fc.string({ maxLength: 40 }), (value) => {
        const { project } = loaded(
          {
            'compose.yaml': 'services:\n  a:\n    image: x\n    environment: {V: "${V}", W: "a${V}b"}\n',
          },
          {
            environment: new Map([
              ['V', value],
              ['HOME', '/h'],
            ]),
          },
        );
        expect(project.services['a']?.environment).toMatchObject({ V: value, W: `a${value}b` });
      }),
    );
  });

  test('any text is unchanged after printing and loading it', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.string({ unit: 'binary' }),
          fc.stringMatching(/^[-:#?&*!|>'"%@`{}[\],=~yn0-9. \n\t]*$/),
        ),
        (value) => {
          const clean = value.replace(/[\ud800-\udfff]/gu, '');
          const first = loaded({
            'compose.yaml': `services:\n  a:\n    image: x\n    environment: {V: ${JSON.stringify(clean).replaceAll('$', '$$$$')}}\n`,
          });
          expect(first.project.services['a']?.environment?.['V']).toBe(clean);
          expect(
            loaded({ 'compose.yaml': yamlOf(first) }).project.services['a']?.environment?.['V'],
          ).toBe(clean);
        },
      ),
      { numRuns: 400 },
    );
  });
});
