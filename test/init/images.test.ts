import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { generatedChoices, ownerAdvice } from '../../src/deploy/commit/failure-advice.ts';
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
  ['20.19.3', '20.19.3-bookworm'],
  ['20.19.4', '20.19.4-trixie'],
  ['22.18', '22.18-trixie'],
  ['23', '23-bookworm'],
  ['24.4.1', '24.4.1-bookworm'],
  ['24.5.0', '24.5.0-trixie'],
  ['18.16.0', '18.16.0-bookworm'],
  ['16.20.2', '16.20.2-bookworm'],
  ['14.21.3', '14.21.3-bullseye'],
  ['15', '15'],
  ['10', '10'],
  ['18 - 20.5', '18-bookworm'],
  ['>24', '26-trixie'],
  ['>=18, <21', '20-trixie'],
  ['latest', '24-trixie'],
])('Node.js %s gets the tag %s', ([range, tag]) => {
  expect(generated(onNode(range)).dockerfile).toContain(`FROM node:${tag}-slim\n`);
});

test.for([
  ['<=20.5', '20', '20'],
  ['>24', '24', '24'],
  ['~20.11 || ~22.1', '22', '22'],
  ['>=20', '20', '24'],
  ['22', '20', '22'],
])('with the range %s, an application that runs on Node.js %s gets %s', ([range, before, after]) => {
  const running = readRunningFile(generated(onNode(before)).compose);
  expect(generated(onNode(range), { running }).dockerfile).toContain(`FROM node:${after}-`);
});

test.for([
  ['[project]\n  "requires-python" = "==3.6.*"', '3.6-slim-bullseye'],
  ["project = { requires-python = '<3.9' }", '3.8-slim-bookworm'],
  ['[tool.ty]\npython = "3.9"\n[tool.poetry.dependencies]\npython = "~3.11"', '3.11-slim-trixie'],
  ['[project]\nreadme = """\npython = "3.9"\n"""', '3.13-slim-trixie'],
  ['[project', '3.13-slim-trixie'],
])('the pyproject.toml %j gets Python %s', ([text, tag]) => {
  const files = {
    'pyproject.toml': text,
    'requirements.txt': 'gunicorn',
    Procfile: 'web: gunicorn a:b',
  };
  expect(generated(files).dockerfile).toContain(`FROM python:${tag}\n`);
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

test.for([
  ['1000', [expect.stringContaining('chown 1000 /srv/boards')]],
  ['', []],
] as const)(
  "a failure of an image with the user %j names the owner of the server's path",
  async ([User, advice]) => {
    const web = { image: 'a', volumes: [{ type: 'bind', source: '/srv/boards', target: '/data' }] };
    const deployment = { workingDir: '/home/shop', project: { name: 'shop', services: { web } } };
    const client = { call: async () => ({ Config: { User } }) };
    expect(await ownerAdvice({ deployment }, { client })).toEqual(advice);
  },
);

test.runIf(process.platform === 'linux')(
  'the slim image gets the libraries of compiled packages',
  () => {
    const { dockerfile } = generated({ 'requirements.txt': 'gunicorn', Procfile: 'web: gunicorn a:b' });
    expect(dockerfile).toMatch(/-slim-trixie\n[^]*COPY --from=build \/libraries \/usr\/lib\n/);
    const cwd = mkdtempSync(join(tmpdir(), 'libraries-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const step = /^RUN (mkdir \/libraries.*\n.*)/m
      .exec(dockerfile)[1]
      .replace(/\/(?:opt\/)?(venv|libraries)/g, '$1');
    execFileSync('sh', ['-c', `mkdir venv; cp "$(command -v git)" venv/package.so; ${step}`], { cwd });
    expect(readdirSync(join(cwd, 'libraries'))).toContain('libz.so.1');
  },
);

test('an invalid pyproject.toml is named with its line', () => {
  const files = {
    'pyproject.toml': '[project]\nname\u00A0= "shop"\n',
    'app.py': 'from flask import Flask\napp = Flask(__name__)\n',
  };
  expect(() => generated(files)).toThrow(/^pyproject\.toml:2:5: /);
});

test('an application gets the settings for npm 12 with another Node.js, and then keeps them', () => {
  const next = (version, former) =>
    generated(onNode(version), { running: readRunningFile(former) }).compose;
  const former = generated(onNode('22')).compose.replace(/^.*allow-git.*\n/gm, '');
  expect(next('22', former)).toBe(former);
  expect(next('24', next('24', former))).toContain('allow-git=all');
});
