// Writes the tables of what each version can do, from src/model/node-features.ts.
import { posix } from 'node:path';
import { programVersion } from '../src/base/version.ts';
import { type FeatureRow, features } from '../src/model/node-features.ts';
import { compareVersions } from '../src/model/node-version.ts';

const isRecent = (since: string): boolean => compareVersions(since, programVersion, 2) === 0;
const inFull = (since: string): string => [...since.split('.'), '0'].slice(0, 3).join('.');

/** The pages of docs/ that end with such tables, and the versions that each one has. */
export const versionPages: Readonly<Record<string, (since: string) => boolean>> = {
  'upgrading.md': isRecent,
  'internals/old-versions.md': (since) => !isRecent(since),
};

/** Replaces the tables at the end of a page. `name`: its key in `versionPages`. */
export function withVersionTables(page: string, name: string): string {
  const rows = Object.values<FeatureRow>(features).filter((one) => versionPages[name]?.(one.since));
  const tables = [...Map.groupBy(rows, (one) => one.since)]
    .sort(([left], [right]) => compareVersions(right, left))
    .map(([since, own]) =>
      [
        `### What needs ${inFull(since)}`,
        '',
        `| feature | needs ${inFull(since)} on | until then |`,
        '|---|---|---|',
        ...own.map((row) => lineOf(row, posix.dirname(name))),
      ].join('\n'),
    );
  return `${page.slice(0, page.indexOf('### What needs '))}${tables.join('\n\n')}\n`;
}

function lineOf({ name, page, needs, node, until }: FeatureRow, dir: string): string {
  const who = [{ node: undefined, managers: 'all managers', all: 'all nodes' }[needs], node];
  const cells = [
    page === undefined ? name : `[${name}](${posix.relative(dir, page)})`,
    who.filter((one) => one !== undefined).join(', and '),
    until,
  ];
  return `| ${cells.join(' | ')} |`;
}
