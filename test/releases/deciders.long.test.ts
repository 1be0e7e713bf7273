import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { generate } from '../../src/init/generate.ts';
import { readRunningFile } from '../../src/init/running-file.ts';
import { followedTagOfRun, followTags } from '../../src/actions/git/followed-tag.ts';
import { chooseTag } from '../../src/model/git-tags.ts';
import { builtRelease, skipWithout } from '../e2e/releases/release.ts';
import { folderOf } from '../init/folder.ts';
import { fc } from '../property.ts';

// Gives the same inputs to the code of releases and to today's. What a release has chosen must stay.

const isMissing = skipWithout('1640a609');
const released = {};
const forRun = { isOneFile: true, suggest: String };

beforeAll(async () => {
  if (isMissing) return;
  const load = (commit, path) => import(join(builtRelease(commit), '../../src', path));
  const [five, six] = [
    await load('1640a609', 'init/generate.ts'),
    await load('df04ae64', 'init/generate.ts'),
  ];
  const { newestTag } = await load('1640a609', 'model/git-names.ts');
  const sixTags = await load('df04ae64', 'model/git-tags.ts');
  released['0.5.0'] = {
    tagOf: newestTag,
    generate: (top) => five.generate(top, { ...forRun, databases: [] }),
  };
  released['0.6.0'] = {
    tagOf: (pattern, tags) => sixTags.chooseTag(pattern, tags).newest,
    generate: (top) => six.generate(top, forRun),
  };
  const seven = await load('4316e418', 'init/generate.ts');
  released['0.7.0'] = { generate: (top) => seven.generate(top, forRun) };
  released['0.6.0 after 0.5.0'] = {
    generate: (top) => six.generate(top, { ...forRun, isFormer: true }),
  };
}, 600_000);

const joined = (...parts) =>
  fc.tuple(...parts.map((one) => fc.constantFrom(...one))).map((all) => all.join(''));
const some = (fields) => fc.record(fields, { requiredKeys: [] });

const script = fc.oneof(
  joined(
    ['', 'node setup.js && ', 'npm run build && ', 'cross-env DB=live ', 'PORT=4100 '],
    ['node ', 'node --watch ', 'nodemon ', 'nodemon -r dotenv/config ', 'tsx watch ', 'bun '],
    ['server.js', 'dist/main.js', 'server'],
    ['', ' --watch /srv/in', ' --port 5100', ' --quiet', ' "$HOME"'],
  ),
  fc.constantFrom(
    'vite',
    'next dev',
    'next start',
    'eleventy',
    'concurrently "node jobs.js" "nodemon server.js"',
  ),
);
const flask = 'from flask import Flask\napp = Flask(__name__)\n';
const ofNode = fc.record(
  {
    'package.json': fc.record({
      scripts: some({
        start: script,
        dev: script,
        prestart: fc.constant('node setup.js'),
        build: fc.constant('tsc'),
      }),
      dependencies: fc.constantFrom(
        {},
        {},
        { vite: '7' },
        { next: '15' },
        { astro: '5' },
        { '@11ty/eleventy': '3' },
      ),
      engines: some({ node: fc.constantFrom('22.3.0', '>=20') }),
    }),
    'server.js': joined(
      ['', 'httpPort = 8100;', '// port = 1\n'],
      ['', 'port = 3100;'],
      ['', 'a.listen(port)', 'a.listen(6100)', 'a.listen(process.env.PORT)'],
    ),
  },
  { requiredKeys: ['package.json'] },
);
const ofPython = some({
  'requirements.txt': fc.constantFrom('flask', 'django==4.2'),
  Pipfile: fc.constant('flask = "*"'),
  'app.py': fc.constantFrom(
    flask,
    `${flask}app.run()`,
    'app = FastAPI()',
    'def create_app(config):\n  Flask(1)',
  ),
  'tools/run.py': fc.constant(flask),
  'src/main.py': fc.constant('from .db import a\napp = FastAPI()'),
  Procfile: joined(
    ['web: '],
    ['python app.py', 'python app.py --reload', 'gunicorn -b :7100 app:app', 'npm start'],
    ['', '\nmail: python m.py'],
  ),
});
const manage = "setdefault('DJANGO_SETTINGS_MODULE', 'a.settings')";
const others = fc.constantFrom(
  {},
  {},
  { 'index.html': '' },
  { 'public/index.html': '', 'scripts/a.py': '' },
  { 'manage.py': manage },
  { 'site/manage.py': manage },
  { Dockerfile: 'FROM a\nCMD serve --port 9100' },
  { Dockerfile: 'FROM a\nCMD serve \\\n --port 9100' },
  { Dockerfile: 'FROM a AS dev\nCMD serve --port 9100\nFROM b\nENTRYPOINT serve' },
  { Dockerfile: 'FROM a\nEXPOSE 9200 80' },
);
const project: fc.Arbitrary<Record<string, string | object>> = fc
  .tuple(fc.option(ofNode, { freq: 3 }), fc.option(ofPython, { freq: 2 }), others)
  .map((parts) => Object.assign({}, ...parts));

const serverBesideSite = {
  'package.json': {
    scripts: { start: 'node server.js --watch in', build: 'vite build' },
    dependencies: { vite: '7' },
  },
  'index.html': '',
};

/** The images, commands and ports of a generated file. */
function resultOf(compose) {
  return Object.entries(parse(compose).services).map(([name, { build, command, expose, volumes }]) => ({
    name,
    command,
    expose,
    volumes,
    lines: build.dockerfile_inline?.match(/^(?:FROM|CMD|EXPOSE) .*|\S+ \/srv\/site$/gm),
  }));
}

const unlessRefused = (make) => {
  try {
    return make().compose;
  } catch (error) {
    if (error.code === 'CLI_UNKNOWN_PROJECT') return null;
    throw error;
  }
};

test.for(['0.5.0', '0.6.0', '0.6.0 after 0.5.0', '0.7.0'])(
  'what %s has generated stays through two pushes',
  { timeout: 300_000 },
  async (version) => {
    await fc.assert(
      fc.property(project, (files) => {
        const before = unlessRefused(() => released[version].generate(folderOf(files)));
        fc.pre(before !== null);
        const push = (former) =>
          generate(folderOf({ ...files, 'README.md': '' }), {
            ...forRun,
            running: readRunningFile(former),
          }).compose;
        const first = push(before);
        expect(resultOf(first)).toEqual(resultOf(before));
        expect(push(first)).toBe(first);
        // Another definition would replace the containers.
        if (version !== '0.5.0') expect(parse(first)).toEqual(parse(before));
      }),
      { numRuns: 1000, examples: [[serverBesideSite]] },
    );
  },
);

describe.for(['0.5.0', '0.6.0'])('the tag that %s has chosen', (version) => {
  const tag = joined(
    ['v', 'v', 'v', '', 'vue', 'build-'],
    ['8', '41', '42', '1.2', '1.10.0', '2.0.0', '2026-12-01', '2026.12.01'],
    ['', '', '', 'b', '-hotfix', '-2', '-rc1', '+7', '_old'],
  );
  const repository = fc.tuple(
    fc.constantFrom('v*', '*', 'build-*', 'v*-rc*'),
    fc.uniqueArray(tag, { maxLength: 6 }),
  );
  const firstLook = (pattern, tags, chosen) => {
    const run = { commit: chosen, tag: chosen };
    return followTags(followedTagOfRun(pattern, new Map(tags.map((one) => [one, one])), run), tags);
  };

  test('stays at each poll', async () => {
    await fc.assert(
      fc.property(repository, ([pattern, tags]) => {
        const chosen = released[version].tagOf(pattern, tags);
        fc.pre(chosen !== undefined);
        const first = firstLook(pattern, tags, chosen);
        expect([first.tag, followTags(first, tags).tag]).toEqual([chosen, chosen]);
      }),
      { numRuns: 5000 },
    );
  });

  test('yields to a tag that all versions prefer, also if that is pushed before the first poll', async () => {
    await fc.assert(
      fc.property(repository, ([pattern, tags]) => {
        const [pushed, ...before] = tags;
        const chosen = released[version].tagOf(pattern, before);
        fc.pre(chosen !== undefined && chooseTag(pattern, before).newest === chosen);
        fc.pre(
          released['0.5.0'].tagOf(pattern, tags) === pushed &&
            chooseTag(pattern, tags).newest === pushed,
        );
        expect(followTags(firstLook(pattern, before, chosen), tags).tag).toBe(pushed);
        expect(firstLook(pattern, tags, chosen).tag).toBe(pushed);
      }),
      { numRuns: 1000 },
    );
  });
});
