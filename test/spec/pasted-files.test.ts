import { expect, test } from 'vitest';
import { readIgnoreFile } from '../../src/base/ignore.ts';
import { cleanSaved, decodeSaved } from '../../src/base/saved-text.ts';
import { parseDockerfile } from '../../src/dockerfile/parse.ts';
import { parseDotenv, parseRawEnv } from '../../src/spec/dotenv/parse.ts';
import { readYaml } from '../../src/spec/source/read-yaml.ts';
import { fc } from '../property.ts';

const ways: Readonly<Record<string, (text: string) => Uint8Array>> = {
  'with carriage returns': (text) => Buffer.from(text.replaceAll('\n', '\r')),
  'in a Markdown fence': (text) => Buffer.from(`\`\`\`text\n${text}\`\`\`\n`),
  'in a fence, from Windows': (text) =>
    Buffer.from(`\ufeff\`\`\`\n${text}\`\`\`\n`.replaceAll('\n', '\r\n')),
  'as UTF-16': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
};

test.for(Object.entries(ways))('files that are saved %s have the same meaning', ([, save]) => {
  const saved = (text: string): string => decodeSaved(save(text));
  const values = new Map([
    ['A', 'ä'],
    ['B', '2'],
  ]);
  expect(parseDotenv(saved('# c\nA=ä\nB=2\n'), { lookup: () => undefined })).toEqual({
    ok: true,
    values,
  });
  expect(parseRawEnv(saved('# c\nA=ä\nB=2\n'), () => undefined)).toEqual({ ok: true, values });
  expect(readIgnoreFile(saved('# c\n.env\n*.key\n'))).toEqual(['.env', '*.key']);
  expect(parseDockerfile(saved('# c\nFROM a\nRUN b\nFROM c\n'), 'Dockerfile')).toMatchObject({
    diagnostics: [],
    stages: [{}, {}],
  });
  expect(readYaml('f', save('a:\n  b: c\n')).documents[0]?.document.toJS()).toEqual({ a: { b: 'c' } });
});

test.for([
  ['web:\n  image:\u00a0nginx\n', 'error 2:9 there is a no-break space here (U+00A0)'],
  ['web:\n\u00a0\u00a0image: nginx\n', 'error 2:1 there is a no-break space here (U+00A0)'],
  ['web:\u00a0\n  image: nginx\n', 'error 1:5 there is a no-break space here (U+00A0)'],
  ['web:\n  ports:\n    -\u00a080\n', 'error 3:6 there is a no-break space here (U+00A0)'],
  ['web\u200b: {}\n', 'error 1:4 there is an invisible character here (U+200B)'],
  ['Here it is:\n\n```yaml\nweb: {}\n```\n', 'error 3:1 this line is a Markdown fence'],
  ['key: secret\u00a0\n', 'warning 1:12 there is a no-break space here (U+00A0)'],
  ['key: “secret”\n', 'warning 1:6 “ is a typographic quote (U+201C)'],
  ['note: Prix:\u00a010\ntext: |\n  key:\u00a0value\n  ```\nquoted: "\u00a0"\n', undefined],
] as const)('the compose file %j gives: %s', ([text, expected]) => {
  const [first] = readYaml('f', text).diagnostics;
  expect(first && `${first.severity} ${first.line}:${first.column} ${first.message}`).toBe(expected);
});

test.for([
  ['A=1\n```\n', 'Markdown fence'],
  ['A\u200b=1\n', 'invisible character'],
  ['A=gr\ufffdn\n', 'not valid UTF-8'],
] as const)('the env file %j gives: %s', ([text, expected]) => {
  expect(parseDotenv(text, { lookup: () => undefined })).toMatchObject({
    error: { message: expect.stringContaining(expected) },
  });
});

test('a no-break space after an instruction is named', () => {
  expect(parseDockerfile('FROM\u00a0busybox\n', 'Dockerfile').diagnostics[0]?.message).toContain(
    'no-break space',
  );
});

test('a text with line feeds and without a fence stays as it is', async () => {
  const line = fc.string({ unit: fc.constantFrom('a', '=', '\r', '`', ' ') });
  await fc.assert(fc.property(line, line, (a, b) => cleanSaved(`x${a}\n${b}x`) === `x${a}\n${b}x`));
});
