import { expect, test } from 'vitest';
import { generatedChoices } from '../../src/deploy/commit/failure-advice.ts';
import { generate } from '../../src/init/generate.ts';
import { readRunningFile } from '../../src/init/running-file.ts';
import { folderOf } from './folder.ts';

const generated = (files, more = {}) =>
  generate(folderOf(files), { isOneFile: true, suggest: String, ...more });
const onNode = (node) => ({ 'package.json': { scripts: { start: 'node a' }, engines: { node } } });

test.for([
  ['>=18', '24-trixie'],
  ['16', '16-bookworm'],
  ['22.3.0', '22.3.0-bookworm'],
  ['18.12.1', '18.12.1-bullseye'],
  ['10', '10'],
])('Node.js %s gets the tag %s', ([range, tag]) => {
  expect(generated(onNode(range)).dockerfile).toContain(`FROM node:${tag}-slim\n`);
});

test.for([undefined, '.'])('an application keeps tags without a release, with --dir %s', (dir) => {
  const former = generated(onNode('24'), { dir }).compose.replace(/-trixie|.*x-renew-bases.*\n/g, '');
  expect(generated(onNode('24'), { dir, running: readRunningFile(former) }).compose).toBe(former);
});

test.for([
  ['FROM a\nCMD serve \\\n  --port 9100', 9100],
  ['FROM a AS dev\nCMD serve --port 9100\nFROM b', null],
  ['FROM a AS base\nCMD serve --port 9100\nFROM base', 9100],
] as const)('the Dockerfile %j has the port %s', ([Dockerfile, port]) => {
  expect(generated({ Dockerfile }).port).toBe(port);
});

test('a failure names the chosen version and its file, and blames no port', () => {
  const build = { dockerfile_inline: generated(onNode('>=18')).dockerfile };
  expect(generatedChoices({ services: { web: { build } } })).toEqual([
    expect.stringMatching(/^(?!.*--port).*node:24.*\.nvmrc/),
  ]);
});
