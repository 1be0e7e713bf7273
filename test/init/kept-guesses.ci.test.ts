import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { isForDevelopment } from '../../src/init/command.ts';
import { run } from './run.ts';

/** A file as version 0.5.0 generates it. With `x-keep-data` in `keys`, it is one of 0.6.0. */
const fileOf = (image, command, port, keys = {}) => {
  const dockerfile_inline = `FROM ${image}\nWORKDIR /app\nCMD ${JSON.stringify(command)}\n`;
  return stringify({
    services: { web: { build: { dockerfile_inline }, expose: [String(port)], ...keys } },
  });
};
const node = (start, source = 'a.listen(process.env.PORT)') => ({
  'package.json': { scripts: { start } },
  'main.js': source,
});
const resultOf = ({ services: { web } }) =>
  `${JSON.parse(/^CMD (.*)/m.exec(web.build.dockerfile_inline)[1]).join(' ')} on ${web.expose[0]}`;

describe('an application of 0.5.0', () => {
  const sources = node('node setup.js && nodemon main.js', 'webPort = 81; port = 82; a.listen(port)');
  const former = fileOf('node:24', ['sh', '-c', 'node setup.js && exec node main.js'], 82);
  const kept = 'sh -c node setup.js && exec node main.js on 82';

  describe.for(['first', 'second'])('at the %s push after the upgrade', (push) => {
    const pushed = async (files, options = {}) => {
      const last =
        push === 'first' ? former : (await run(sources, { former, inContainer: sources })).compose;
      const changedOptions = Object.keys(options);
      return resultOf(
        await run(
          { ...sources, ...files },
          { former: last, inContainer: sources, changedOptions, ...options },
        ),
      );
    };

    test.for([
      [{ 'README.md': 'a' }, kept],
      [{ 'package.json': { ...sources['package.json'], dependencies: { pg: '8' } } }, kept],
      [{ 'main.js': 'appPort = 80; port = 82; a.listen(port); more()' }, kept],
      [{ 'requirements.txt': 'flask', 'tools/run.py': 'app = Flask(1)' }, kept],
      [{ 'main.js': 'port = 83; a.listen(port)' }, kept.replace('82', '83')],
      [{ 'main.js': 'port = 82; a.listen(84)' }, kept.replace('82', '84')],
      [{ 'package.json': { scripts: { start: 'node ./main.js' } } }, 'node ./main.js on 82'],
      [{ Procfile: 'web: node main.js --port 85' }, 'node main.js --port 85 on 85'],
      [
        { ...node('node main.js'), 'requirements.txt': 'flask', 'run.py': 'app = Flask(1)' },
        'node main.js on 3000',
      ],
    ])('with %j runs %s', async ([files, expected]) => {
      expect(await pushed(files)).toBe(expected);
    });

    test.for([
      [{ migrateCommand: 'node setup.js' }, kept],
      [{ port: 90 }, kept.replace('82', '90')],
      [{ startCommand: 'node main.js' }, 'node main.js on 82'],
      [{ dir: '.' }, 'node main.js on 81'],
    ])('with the options %j runs %s', async ([options, expected]) => {
      expect(await pushed({}, options)).toBe(expected);
    });
  });

  test('keeps what runs, with a warning, if its former sources are gone', async () => {
    const result = await run(sources, { former });
    expect([resultOf(result), result.warnings]).toEqual([
      kept,
      expect.stringContaining("--start-command 'node main.js'"),
    ]);
  });

  test('does not take a file that its image leaves out for a new one', async () => {
    const files = { ...sources, Procfile: 'web: npm start', '.dockerignore': 'Proc*' };
    expect(resultOf(await run(files, { former, inContainer: sources }))).toBe(kept);
  });

  test('loses the values of options that are removed just after the upgrade', async () => {
    const result = await run(sources, {
      former,
      inContainer: sources,
      changedOptions: ['startCommand', 'port'],
    });
    expect(resultOf(result)).toBe('node main.js on 81');
  });
});

test('an application of 0.5.0 that runs a script for development follows the changes of that script', async () => {
  const former = fileOf('node:24', ['sh', '-c', 'node a.js && exec node --watch main.js'], 3000);
  const inContainer = node('node a.js && node --watch main.js');
  const result = await run(node('node b.js && node --watch main.js'), { former, inContainer });
  expect([resultOf(result), result.warnings]).toEqual([
    'npm run start on 3000',
    expect.stringContaining('for development'),
  ]);
});

test.for([
  ['node main.js --watch in', 'node main.js --watch in', 'node main.js'],
  ['node main.js --watch in', 'node main.js --watch out', 'node main.js --watch out'],
  ['node main.js', 'node main.js -q', 'node main.js -q'],
  // The running command came from an option, which was removed before the upgrade.
  ['node other.js', 'node other.js', 'node other.js'],
])(
  'if 0.6.0 runs node main.js beside the script %s, the script %s gives %s',
  async ([before, after, expected]) => {
    const former = fileOf('node:24', ['node', 'main.js'], 3000, { 'x-keep-data': true });
    expect(resultOf(await run(node(after), { former, inContainer: node(before) }))).toBe(
      `${expected} on 3000`,
    );
  },
);

test("an application of 0.6.0 keeps its port if its first push adds a database's", async () => {
  const former = fileOf('node:24', ['node', 'main.js'], 81, { 'x-keep-data': true });
  expect(resultOf(await run(node('node main.js', 'db = {port: 5432}; port = 81'), { former }))).toBe(
    'node main.js on 81',
  );
});

const vite = (scripts) => ({
  'package.json': { scripts: { build: 'vite build', ...scripts }, dependencies: { vite: '7' } },
  'index.html': '',
});
const python = { 'requirements.txt': 'flask', 'main.py': 'app = Flask(1)' };

test.for([
  [
    { 'package.json': {}, 'app.js': 'a.listen(1)' },
    { 'package.json': {}, 'index.js': 'a.listen(1)' },
    /index.js/,
  ],
  [{ 'index.html': '' }, { 'index.html': '', ...node('node main.js') }, /main.js/],
  [{ 'index.html': '' }, { 'index.html': '', ...python }, /main:app/],
  [node('node main.js'), python, /main:app/],
  [python, node('node main.js'), /main.js/],
  [node('node main.js', 'a.listen(b.port)'), node('node main.js', 'port = 81; a.listen(port)'), /on 81/],
  [node('node main.js', '// a.listen(81)\na.listen(82)'), node('node main.js', 'a.listen(82)'), /on 82/],
  [
    node('node main.js'),
    { ...python, 'package.json': node('node main.js')['package.json'] },
    /main:app/,
  ],
  [node('node main.js'), { ...python, ...vite({}) }, /main:app/],
  [
    { 'index.html': '' },
    { 'index.html': '', 'back/manage.py': "'DJANGO_SETTINGS_MODULE', 'a.b'" },
    /django/,
  ],
  [
    { 'index.html': '', 'package.json': {} },
    { 'index.html': '', 'package.json': { main: 'a.js' }, 'a.js': 'a.listen(1)' },
    /a.js/,
  ],
  [
    { 'package.json': {}, 'app.js': 'a.listen(1)' },
    { 'package.json': {}, 'app.js': '', 'index.js': 'a.listen(1)' },
    /index.js/,
  ],
  [node('node main.js', 'port = 81'), node('node main.js', 'port = 82 // not port = 81'), /on 82/],
  [
    node('node main.js', 'a.listen(b)'),
    node('node main.js', 'db = {port: 5432}; a.listen(b)'),
    /on 3000/,
  ],
  [
    { ...python, 'main.py': 'def create_app():\n Flask(1)' },
    { ...python, 'main.py': 'def create_app():\n FastAPI()' },
    /uvicorn/,
  ],
  [
    python,
    { 'requirements.txt': '', 'src/main.py': 'from .a import b\napp = Flask(1)' },
    /src.main:app/,
  ],
  [
    { ...python, Procfile: 'web: python main.py', 'main.py': 'app = Flask(1)\napp.run()' },
    { ...python, Procfile: 'web: python main.py' },
    /^python main.py/,
  ],
  [python, { ...python, 'main.py': 'app = FastAPI()' }, /uvicorn/],
  [python, { ...python, 'wsgi.py': 'site = Flask(1)' }, /wsgi:site/],
  [python, { ...python, 'app.py': 'tool = Flask(1)' }, /main:app/],
])('%j that becomes %j runs %s', async ([before, after, expected]) => {
  expect(resultOf(await run(after, { former: (await run(before)).compose }))).toMatch(expected);
});

const siteOf = (dockerfile_inline, keys = {}) =>
  stringify({ services: { web: { build: { dockerfile_inline }, expose: ['8080'], ...keys } } });

test('a site of 0.5.0 whose first push adds a server does not publish its sources', async () => {
  const [former, inContainer] = [siteOf('FROM nginx\nCOPY . /srv/site'), { 'index.html': '' }];
  expect(resultOf(await run({ ...inContainer, ...node('node main.js') }, { former, inContainer }))).toBe(
    'node main.js on 3000',
  );
  await expect(run({ ...inContainer, 'mail.php': '' }, { former, inContainer })).rejects.toThrow('PHP');
});

test('a project that stays a site still gets its other changes', async () => {
  const former = siteOf('FROM node\nFROM nginx', { 'x-keep-data': true });
  const files = { ...vite({ start: 'node a.js --watch in' }), '.nvmrc': '22' };
  const { web } = (await run(files, { former, buildCommand: 'make pages' })).services;
  expect(web.build.dockerfile_inline).toMatch(/node:22[^]*make pages[^]*FROM nginx/);
});

test('a removed option and a new Dockerfile take effect', async () => {
  const files = node('node main.js');
  const former = (await run(files, { startCommand: 'node b.js', port: 1 })).compose;
  expect(resultOf(await run(files, { former }))).toBe('node main.js on 3000');
  const { web } = (await run({ ...files, Dockerfile: 'FROM a\nEXPOSE 2' }, { former })).services;
  expect([web.build.dockerfile_inline, web.expose]).toEqual([undefined, ['2']]);
});

test('the digests of inputs never change, because applications have stored them', async () => {
  const lines = [];
  for (const files of [
    node('node main.js', 'port = 1'),
    python,
    { 'index.html': '' },
    { Dockerfile: 'FROM a' },
  ])
    lines.push((await run(files)).compose.split('\n').at(-2));
  expect(lines).toMatchInlineSnapshot(`
    [
      "# inputs: start=f684621c1921 port=c7374c727787",
      "# inputs: start=8bd796416b52 port=3997012b7dc6",
      "# inputs: start=493a24421c09 port=3d9364225462",
      "# inputs: start=2cf7e24ed05f port=d0dd90dd63c8",
    ]
  `);
});

test.for([
  ['node main.js --watch /srv/in', false],
  ['node -r dotenv/config main --dir "a b" --serve', false],
  ['python main.py --reload', false],
  ['node -r dotenv/config --watch main.js', true],
  ['node setup.js --all && nodemon main.js', true],
  ['concurrently "node jobs.js --all" "nodemon main.js"', true],
  ['node ace serve --watch', true],
  ['node node_modules/.bin/webpack --watch', true],
  ['python -m uvicorn app.main:app --reload', true],
  ['python manage.py runserver --insecure', true],
])('%s is for development: %s', ([line, expected]) => {
  expect(isForDevelopment(line)).toBe(expected);
});

test.for(['\u2028', '\u2029', '\u0085'])(
  'the character %j reaches the commands unchanged',
  async (character) => {
    const line = `echo a${character}b`;
    const result = await run(node('node main.js'), {
      startCommand: line,
      migrateCommand: line,
      buildCommand: line,
    });
    const { web, migrate } = result.services;
    expect(migrate.command.at(-1)).toBe(line);
    expect(web.build.dockerfile_inline.split(line)).toHaveLength(3);
  },
);

test('the sources of a program only stop a site that would publish them', async () => {
  const files = { 'public/index.html': '', 'tools/shrink.py': '' };
  expect((await run(files)).warnings).toContain('--dir public');
  expect((await run(files, { dir: 'public' })).warnings).toBe('');
  await expect(run({ ...files, 'public/login.php': '' })).rejects.toThrow('(public/login.php)');
});
