import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { isAppError } from '../../src/base/app-error.ts';
import { chooseFile, composeFilesIn } from '../../src/deploy/commit/commit-files.ts';
import { parseDockerfile } from '../../src/dockerfile/parse.ts';
import { commandOf } from '../../src/init/command.ts';
import { generate } from '../../src/init/generate.ts';
import { fc } from '../property.ts';
import { folderOf } from './folder.ts';

const generated = (files, options = {}) =>
  generate(folderOf(files), { suggest: (flags) => `init ${flags}`, ...options });
const node = (manifest = {}, others = {}) => ({
  'package.json': { scripts: { start: 'node server.js' }, ...manifest },
  ...others,
});
const vite = { scripts: { dev: 'vite', build: 'vite build' }, devDependencies: { vite: '8' } };
const django = (release = '5.2') => ({
  'manage.py': "os.environ.setdefault('DJANGO_SETTINGS_MODULE', 'shop.settings')",
  'shop/settings.py': `"""using Django ${release}.1."""\nSECRET_KEY = 'x'\nENGINE = 'django.db.backends.sqlite3'`,
});
const flask = { 'app.py': 'app = Flask(__name__)' };

describe('the Dockerfile', () => {
  test.for([
    ['npm with a lock file', node({}, { 'package-lock.json': '' }), 'npm ci'],
    [
      'a build in `postinstall`',
      node({ scripts: { start: 'node a', postinstall: 'b' } }),
      /ARG VARIABLES_DIGEST\nRUN [^]*npm install/,
    ],
    ['npm without one', node(), 'npm install --cache'],
    ['install scripts for npm 12', node(), 'dangerously-allow-all-scripts'],
    ['its own choice of scripts', node({ allowScripts: {} }), 'allow-remote=all\n'],
    ['that choice in .npmrc', node({}, { '.npmrc': 'allow-scripts=sharp' }), 'allow-remote=all\n'],
    ['an old pnpm', node({}, { 'pnpm-lock.yaml': "lockfileVersion: '6.0'" }), 'pnpm@8'],
    [
      'the named manager among leftovers',
      node({ packageManager: 'yarn@1.22.1+sha1.a' }, { 'pnpm-lock.yaml': '', 'yarn.lock': '' }),
      'yarn@1.22.1\n',
    ],
    ['a new yarn', node({}, { 'yarn.lock': '__metadata:\n' }), 'yarn install --immutable'],
    [
      'the format of a yarn.lock',
      node({}, { 'yarn.lock': '__metadata:\n  version: 8' }),
      'cli-dist@4.12\n',
    ],
    [
      'exact engines',
      node({ engines: { node: '22.3.1', pnpm: '9.2.x' } }, { 'pnpm-lock.yaml': '' }),
      /node:22.3.1-bookworm [^]*pnpm@9.2.x/,
    ],
    ['a Pipfile', { ...flask, Pipfile: '', 'Pipfile.lock': '' }, 'pipenv sync'],
    [
      'a static generator, whatever starts it',
      node({
        scripts: { start: 'run-p watch', build: 'b' },
        devDependencies: { '@11ty/eleventy': '3' },
      }),
      '/app/_site ',
    ],
    ['workspaces', node({ workspaces: ['a'] }), 'WORKDIR /app\nCOPY . .\nRUN'],
    [
      '.nvmrc before engines',
      node({ engines: { node: '20' } }, { '.nvmrc': 'v22.1.0\n' }),
      'node:22-trixie-slim',
    ],
    ['a code name', node({}, { '.nvmrc': 'lts/iron' }), 'node:20-trixie-slim'],
    ['an open range', node({ engines: { node: '>=18.17' } }), 'node:24-trixie-slim'],
    ['a closed range', node({ engines: { node: '>= 18 < 22' } }), 'node:20-trixie-slim'],
    ['alternatives', node({ engines: { node: '^20.19.0 || ^22.12.0' } }), 'node:22-trixie-slim'],
    [
      'a port in the source',
      node({}, { 'server.js': 'const port = 4000; app.listen(port)' }),
      'EXPOSE 4000',
    ],
    [
      'a server that reads PORT',
      node({}, { 'server.js': 'port = process.env.PORT || 1' }),
      'EXPOSE 3000',
    ],
    ['a port in the script', node({ scripts: { start: 'next start -p 4100' } }), 'EXPOSE 4100'],
    [
      'scripts that call scripts',
      node({ scripts: { prestart: 'npm run up', up: 'knex up', start: 'A=1 node x.js' } }),
      '["npm", "run", "start"]',
    ],
    [
      'a server without a script',
      node({ scripts: {} }, { 'app.js': 'a.listen(80)' }),
      '["node", "app.js"]',
    ],
    ['Vite', node(vite, { 'index.html': '' }), '--from=build /app/dist '],
    [
      'another outDir',
      node(vite, { 'index.html': '', 'vite.config.ts': "build: { outDir: 'web' }" }),
      '/app/web ',
    ],
    [
      'a start script for development',
      node({
        scripts: { start: 'react-scripts start', build: 'b' },
        dependencies: { 'react-scripts': '5' },
      }),
      '/app/build ',
    ],
    [
      'an export of Next.js',
      node({ scripts: { start: 'next start', build: 'b' } }, { 'next.config.ts': 'output: "export"' }),
      '/app/out ',
    ],
    [
      'HTML with tools',
      { 'index.html': '', 'package.json': { devDependencies: { a: '1' } } },
      ' . /srv/site',
    ],
    ['HTML in a directory', { 'public/index.html': '' }, ' public /srv/site'],
    ['Django without a list', django(), "'Django~=5.2.0' gunicorn"],
    ['an old Django', django('3.2'), 'psycopg2-binary'],
    ['Django with assets', { ...django(), ...node(vite) }, 'from shop.settings import *'],
    ['a driver that needs a library', { ...django(), 'requirements.txt': 'psycopg2==2.9' }, 'libpq5'],
    [
      'Django in a subdirectory',
      { 'api/manage.py': django()['manage.py'], 'api/requirements.txt': 'Django' },
      /-r api\/requirements.txt[^]*api\/ python manage.py collectstatic/,
    ],
    ['Flask', { ...flask, 'requirements.txt': 'flask' }, ' app:app"]'],
    ['included lists', { ...flask, 'requirements.txt': '-r base.txt' }, 'WORKDIR /app\nCOPY . .\n'],
    [
      'FastAPI in a package',
      {
        'src/shop/main.py': 'api = FastAPI()',
        'pyproject.toml': '[project]\nrequires-python = ">=3.9,<3.13"',
      },
      /python:3.12-slim[^]*"uvicorn .* shop.main:api/,
    ],
    ['uv', { ...flask, 'pyproject.toml': '[project]', 'uv.lock': '' }, 'uv sync'],
    ['Poetry', { ...flask, 'pyproject.toml': '[tool.poetry]' }, 'poetry install'],
    ['a Procfile', { 'requirements.txt': '', Procfile: 'web: python run.py' }, '["python", "run.py"]'],
    ['a server with scripts in Python', node({}, { 'requirements.txt': '' }), 'FROM node:'],
  ] as const)('suits %s, and runs without root', ([, files, expected]) => {
    const { dockerfile } = generated(files);
    expect(dockerfile).toMatch(expected);
    expect(dockerfile).toMatch(/^USER (?!root)/m);
    expect(parseDockerfile(dockerfile, 'Dockerfile').diagnostics).toEqual([]);
    const inline = parse(generated(files, { isOneFile: true }).compose).services.web.build
      .dockerfile_inline;
    expect(inline.replaceAll('$$', '$').replace(/--exclude=\S+ /g, '')).toBe(dockerfile);
  });

  test.for([
    ['a list of commands', 'echo "a && b"; X=1 sh -c \'echo $PPID\''],
    ['a plain command with a variable', "sh -c 'echo $PPID'"],
  ])('leaves no shell above the server: %s', ([, line]) => {
    const [program, ...words] = JSON.parse(commandOf(line));
    const lines = execFileSync(program, words, { encoding: 'utf8' }).trim().split('\n');
    expect(lines.at(-1)).toBe(String(process.pid));
  });
});

test.for([
  ['FROM a\nEXPOSE 9229 3000/tcp 53/udp', 3000],
  ['ARG P=4000\nFROM a\nENV PORT=$P\nEXPOSE ${PORT}', 4000],
  ['FROM a AS dev\nEXPOSE 5173\nFROM nginx:1', 80],
  ['FROM a AS base\nexpose 81\nFROM b AS other\nEXPOSE 82\nFROM base', 81],
  ['FROM a', null],
] as const)('the port of %j is %s', ([Dockerfile, port]) => {
  expect(generated({ Dockerfile })).toMatchObject({ port, dockerfile: null });
});

test.for([
  [{}, 'add a Dockerfile'],
  [{ 'go.mod': '', 'index.html': '' }, 'no template for Go'],
  [{ 'composer.json': '', ...node(vite) }, 'no template for PHP'],
  [{ 'package.json': '{' }, 'not valid JSON'],
  [node({ scripts: { build: 'tsc' } }, { 'index.html': '' }), '--start-command'],
  [flask, 'requirements.txt'],
  [
    node(
      { workspaces: ['a'], scripts: { build: 'tsc' }, devDependencies: { parcel: '2' } },
      { 'a/package.json': {} },
    ),
    '--dir a',
  ],
  [{ 'index.html': '', 'inc/db.php': '' }, 'inc/db.php'],
  [{ 'index.html': '', 'main.js': "require('express')" }, 'main.js'],
  [{ 'index.html': '', 'svc/Dockerfile': '' }, '--dir svc'],
  [node(vite), 'no known static build'],
  [node({ scripts: { start: 'bun main.ts' } }), 'needs bun'],
  [node({ ...vite, dependencies: { '@sveltejs/kit': '2' } }), 'adapter-node'],
  [{ 'requirements.txt': '', 'index.html': '' }, 'Procfile'],
  [{ 'api/package.json': '{}', 'site/Dockerfile': '' }, '(site, api): init --dir site'],
  [{ Dockerfile: 'FROM a\nEXPOS 80' }, 'Dockerfile:2'],
] as const)('%j is refused with advice', ([files, advice]) => {
  expect(() => generated(files)).toThrow(
    expect.toSatisfy((error) => `${error.message} ${error.hint}`.includes(advice)),
  );
});

test("Django's SQLite gets a volume, unless a server takes its place", () => {
  const volumes = (databases) => Object.keys(parse(generated(django(), { databases }).compose).volumes);
  expect([volumes(['redis']), volumes(['postgres'])]).toEqual([['web-data', 'redis-data'], ['db-data']]);
});

test.for([
  ['from .common import *', true],
  ["DATABASES = {'default': env.db(default='sqlite:///shop.db')}", true],
  ["DATABASES = {'default': {'ENGINE': 'django.db.backends.postgresql'}}", false],
] as const)('Django with the settings %s gets a volume: %s', ([settings, hasVolume]) => {
  const { compose } = generated({ ...django(), 'shop/settings.py': settings });
  expect(compose.includes('web-data')).toBe(hasVolume);
});

test('any script gives a valid Dockerfile and compose file, or a refusal', async () => {
  const words = [
    'node',
    'a.js',
    '&&',
    ';',
    '"',
    "'",
    '$A',
    'npm run start',
    'A=1',
    '\n',
    '{{port}}',
    '#',
    '\\',
    '-p 0',
  ];
  const script = fc.array(fc.constantFrom(...words), { maxLength: 6 }).map((all) => all.join(' '));
  await fc.assert(
    fc.property(script, fc.string(), (start, range) => {
      try {
        const files = node({ scripts: { start }, engines: { node: range } });
        const { compose } = generated(files, { isOneFile: true });
        const text = parse(compose).services.web.build.dockerfile_inline;
        expect(parseDockerfile(text, 'Dockerfile').diagnostics).toEqual([]);
      } catch (error) {
        if (!isAppError(error, 'CLI_UNKNOWN_PROJECT')) throw error;
      }
    }),
  );
});

describe('a commit without a compose file at its top', () => {
  const choose = (paths: readonly string[], running: string | null) =>
    chooseFile(composeFilesIn(folderOf(Object.fromEntries(paths.map((one) => [one, ''])))), {
      running,
      owner: 'shop',
    });

  test.for([
    [
      ['deploy/docker-compose.yml', 'deploy/docker-compose.override.yml'],
      null,
      'deploy/docker-compose.yml',
    ],
    [['.devcontainer/compose.yaml', 'examples/a/compose.yaml'], null, null],
    [['a/compose.yaml', 'b/compose.yaml'], 'b/compose.yaml', 'b/compose.yaml'],
    [['a/compose.yaml'], 'compose.generated.yaml', 'a/compose.yaml'],
    [[], 'compose.generated.yaml', null],
  ] as const)('with %j, after %s, uses %s', ([paths, running, file]) => {
    expect(choose(paths, running)).toBe(file);
  });

  test.for([
    [['a/compose.yaml', 'b/compose.yaml'], null, 'but it has a/compose.yaml, b/compose.yaml'],
    [['compose.dev.yaml'], null, 'but it has compose.dev.yaml'],
    [['monitoring/compose.yaml'], 'compose.yaml', 'but it has monitoring/compose.yaml'],
    [[], 'compose.yaml', 'but shop runs from compose.yaml'],
  ] as const)('with %j, after %s, is refused', ([paths, running, text]) => {
    expect(() => choose(paths, running)).toThrow(text);
  });

  test("suggests none of several files for an application that runs, since it may be another's", () => {
    expect(() => choose(['api/compose.yaml', 'front/compose.yaml'], 'compose.yaml')).toThrow(
      expect.objectContaining({ hint: expect.stringMatching(/--file FILE$/) }),
    );
  });
});
