import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { apiPage, apiSchema } from '../../build/api-pages.ts';
import { errorsPage } from '../../build/errors-page.ts';
import { versionPages, withVersionTables } from '../../build/version-tables.ts';
import { programVersion } from '../../src/base/version.ts';
import { settings } from '../../src/daemon/config.ts';
import { labs } from '../lab/labs.ts';
import { mayImport, root, sourceFiles, walk } from './rooms.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** All documentation: at the top level, in docs, in the rooms, in the examples, and beside the tests. */
const pages = [
  ...readdirSync(root).filter((name) => name.endsWith('.md')),
  ...['docs', 'src', 'examples', 'test'].flatMap((dir) =>
    walk(join(root, dir))
      .filter((path) => path.endsWith('.md'))
      .map((path) => relative(root, path)),
  ),
];

describe('each room has a README', () => {
  const rooms = readdirSync(join(root, 'src'));
  test.for(rooms)('%s', (room) => {
    expect(
      existsSync(join(root, 'src', room, 'README.md')),
      'src/<room>/README.md: what it is, data in and out, its words, one picture, what it must never do',
    ).toBe(true);
    const lines = read(`src/${room}/README.md`).trimEnd().split('\n');
    expect(lines[0]).toMatch(new RegExp(`^# ${room}: `));
    expect(lines.length).toBeLessThanOrEqual(60);
  });
});

describe('the documentation matches the code', () => {
  test('docs/internals/architecture.md has the table of rooms that test/tidy/rooms.ts checks', () => {
    const rows = Array.from(
      read('docs/internals/architecture.md').matchAll(/^\| ([a-z]+) \| [^|]+ \| ([^|]+) \|$/gm),
      (row): [string, string[]] => [
        row[1] ?? '',
        (row[2] ?? '').split(/[ –]+/).filter((one) => one !== ''),
      ],
    );
    expect(Object.fromEntries(rows.filter(([room]) => room !== 'module'))).toEqual(mayImport);
  });

  test('docs/errors.md is up to date: make docs generates it', () => {
    expect(read('docs/errors.md')).toBe(errorsPage());
  });

  test.for(Object.keys(versionPages))(
    'the tables of versions in docs/%s are up to date: make docs generates them',
    (name) => {
      expect(read(`docs/${name}`)).toBe(withVersionTables(read(`docs/${name}`), name));
    },
  );

  test('docs/api.md and schemas/api.json are up to date: make docs generates them', () => {
    expect(read('docs/api.md')).toBe(apiPage());
    expect(read('schemas/api.json')).toBe(apiSchema());
  });

  test('docs/configuration.md lists every key that the daemon reads', () => {
    const keys = Object.keys(settings);
    const page = read('docs/configuration.md');
    expect(keys.filter((key) => !page.includes(`| \`${key}\` |`))).toEqual([]);
  });

  test('docs/configuration.md lists every environment variable', () => {
    const names = new Set(
      sourceFiles().flatMap(
        (file) =>
          file.text.match(
            /(?<=\[')(FLOTILLA|COMPOSE|DOCKER)_[A-Z_]+(?='\])|(?<=get\(')COMPOSE_[A-Z_]+(?='\))/g,
          ) ?? [],
      ),
    );
    expect(names.size).toBeGreaterThan(10);
    const page = read('docs/configuration.md');
    expect([...names].filter((name) => !page.includes(`\`${name}\``)).sort()).toEqual([]);
  });

  test('package.json, the lock file, the program and the changelog have the same version', () => {
    const version: unknown = JSON.parse(read('package.json')).version;
    expect(version).toBe(programVersion);
    expect(JSON.parse(read('package-lock.json')).version).toBe(programVersion);
    expect(read('CHANGELOG.md')).toContain(`\n## ${programVersion}\n`);
  });

  test('every make target in the documentation exists', () => {
    const targets = new Set(
      Array.from(read('Makefile').matchAll(/^([a-z0-9-]+):/gm), (match) => match[1] ?? ''),
    );
    for (const name of Object.keys(labs)) targets.add(`lab-${name}`);
    const named = pages.flatMap((page) =>
      Array.from(read(page).matchAll(/(?:`|^ {4}(?:sudo )?)make ([a-z][a-z0-9-]*)/gm), (match) => ({
        page,
        target: match[1] ?? '',
      })),
    );
    expect(named.length).toBeGreaterThan(10);
    expect(named.filter(({ target }) => !targets.has(target))).toEqual([]);
  });
});

const wordCount = (paths: readonly string[]): number =>
  paths.flatMap((page) => read(page).trim().split(/\s+/)).length;

test('the guide can be read in an evening', () => {
  const guide = pages.filter((page) => page.startsWith('docs/guide/'));
  expect(guide.length).toBeGreaterThan(0);
  expect(guide.length, 'pages: merge two, or move one to the reference').toBeLessThanOrEqual(15);
  expect(wordCount(guide), 'words: move rules and corner cases to the reference').toBeLessThan(12_000);
});

test('the written reference stays short', () => {
  const generated = ['api', 'cli', 'compose-support', 'docker-commands', 'errors'].map(
    (name) => `docs/${name}.md`,
  );
  const written = pages.filter((page) => dirname(page) === 'docs' && !generated.includes(page));
  expect(written.length).toBeGreaterThan(0);
  expect(
    wordCount(written),
    'words: remove repetitions, and rare cases that their error message explains',
  ).toBeLessThan(72_000);
});

test('the changelog stays short', () => {
  expect(
    wordCount(['CHANGELOG.md']),
    'words: give each release one screen, and move its steps to the upgrade pages',
  ).toBeLessThan(3000);
});

describe('links and paths', () => {
  test('links to files are valid', () => {
    const broken = pages.flatMap((page) =>
      Array.from(read(page).matchAll(/\]\((?!https?:|#)([^)#\s]+)/g), (match) => match[1] ?? '')
        .filter((target) => !existsSync(join(root, dirname(page), target)))
        .map((target) => `${page} → ${target}`),
    );
    expect(broken).toEqual([]);
  });

  test('docs/README.md lists every page of the manual', () => {
    const index = read('docs/README.md');
    // The decisions have an index of their own.
    const names = pages
      .filter((page) => page.startsWith('docs/') && !page.includes('/decisions/'))
      .map((page) => relative('docs', page))
      .filter((name) => name !== 'README.md');
    expect(names.filter((name) => !index.includes(`](${name})`))).toEqual([]);
  });

  test('links to headings are valid', () => {
    const anchorsOf = (page: string): readonly string[] =>
      Array.from(read(page).matchAll(/^#+ (.*)/gm), ([, title = '']) =>
        title
          .toLowerCase()
          .replaceAll(/[^\w -]/g, '')
          .replaceAll(' ', '-'),
      );
    const broken = pages.flatMap((page) =>
      Array.from(read(page).matchAll(/\]\(([\w./-]+\.md)?#([^)]+)\)/g))
        .filter(
          ([, file, anchor = '']) =>
            !anchorsOf(file ? join(dirname(page), file) : page).includes(anchor),
        )
        .map(([link]) => `${page} → ${link}`),
    );
    expect(broken).toEqual([]);
  });

  test('source files named in the documentation exist', () => {
    const broken = pages.flatMap((page) =>
      Array.from(
        read(page).matchAll(
          /(?<![\w/.-])((?:src|test|build|scripts|schemas|examples|packaging)\/[\w./-]*\w\.(?:ts|json|sh|service|md|yaml))\b/g,
        ),
        (match) => match[1] ?? '',
      )
        .filter((path) => !existsSync(join(root, path)))
        .map((path) => `${page} → ${path}`),
    );
    expect(broken).toEqual([]);
  });

  test('source files named by their room exist', () => {
    const rooms = Object.keys(mayImport).join('|');
    const broken = pages.flatMap((page) =>
      Array.from(
        read(page).matchAll(new RegExp(`(?<![\\w/.-])((?:${rooms})/[\\w/-]+\\.ts)\\b`, 'g')),
        (match) => match[1] ?? '',
      )
        .filter((path) => !existsSync(join(root, 'src', path)))
        .map((path) => `${page} → src/${path}`),
    );
    expect(broken).toEqual([]);
  });

  test("the documentation contains no path of a developer's machine", () => {
    expect(pages.filter((page) => /\/work\/|\/home\/\w|\/Users\/|C:\\/.test(read(page)))).toEqual([]);
  });

  test('decisions have unique numbers, matching titles, and are listed', () => {
    const names = readdirSync(join(root, 'docs/internals/decisions')).filter(
      (name) => name !== 'README.md',
    );
    expect(names.filter((name) => !/^\d{4}-[a-z0-9-]+\.md$/.test(name))).toEqual([]);
    const numbers = names.map((name) => name.slice(0, 4));
    expect(numbers.filter((number, index) => numbers.indexOf(number) !== index)).toEqual([]);
    expect(
      names.filter(
        (name) => !read(`docs/internals/decisions/${name}`).startsWith(`# ${name.slice(0, 4)}`),
      ),
    ).toEqual([]);
    const index = read('docs/internals/decisions/README.md');
    const titleOf = (name: string): string =>
      (read(`docs/internals/decisions/${name}`).split('\n')[0] ?? '').replace(/^# \d{4}:? /, '');
    expect(
      names
        .filter((name) => !index.includes(`| [${name.slice(0, 4)}](${name}) | ${titleOf(name)} |`))
        .map(
          (name) =>
            `docs/internals/decisions/README.md lacks: | [${name.slice(0, 4)}](${name}) | ${titleOf(name)} |`,
        ),
    ).toEqual([]);
  });
});
