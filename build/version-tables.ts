// Writes the tables of what each version can do, from src/model/node-features.ts.
import { type FeatureRow, features } from '../src/model/node-features.ts';
import { compareVersions } from '../src/model/node-version.ts';

/** The pages of docs/ that end with such tables, and the versions that each one has. */
export const versionPages: Readonly<Record<string, (since: string) => boolean>> = {
  'upgrading.md': (since) => compareVersions(since, '0.4') >= 0,
  'upgrading-old-versions.md': (since) => compareVersions(since, '0.4') < 0,
};

/** Replaces the tables at the end of a page. */
export function withVersionTables(page: string, hasVersion: (since: string) => boolean): string {
  const rows = Object.values<FeatureRow>(features).filter((one) => hasVersion(one.since));
  const tables = [...Map.groupBy(rows, (one) => one.since)]
    .sort(([left], [right]) => compareVersions(right, left))
    .map(([since, own]) =>
      [
        `### What needs ${since}.0`,
        '',
        `| feature | needs ${since}.0 on | until then |`,
        '|---|---|---|',
        ...own.map(lineOf),
      ].join('\n'),
    );
  return `${page.slice(0, page.indexOf('### What needs '))}${tables.join('\n\n')}\n`;
}

function lineOf({ name, page, needs, node, until }: FeatureRow): string {
  const who = [{ node: undefined, managers: 'all managers', all: 'all nodes' }[needs], node];
  const cells = [
    page === undefined ? name : `[${name}](${page})`,
    who.filter((one) => one !== undefined).join(', and '),
    until,
  ];
  return `| ${cells.join(' | ')} |`;
}
