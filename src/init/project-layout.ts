import { type Folder, folderBelow, pathsIn, type RecipeOptions } from './recipe.ts';
import { isRecord, parseJson, textMapIn } from '../base/record.ts';
import { shellWord } from '../base/shell-word.ts';
import { isForDevelopment } from './command.ts';

/** A path that shows migrations → the command to suggest. */
const migrationSigns: readonly (readonly [RegExp, string])[] = [
  [/(?:^|\/)prisma\/migrations$/, 'prisma migrate deploy'],
  [/(?:^|\/)schema\.prisma$/, 'prisma db push'],
  [/^drizzle\.config\./, 'drizzle-kit migrate'],
  [/^\.sequelizerc$/, 'sequelize db:migrate'],
  [/^knexfile\./, 'knex migrate:latest'],
  [/^migrations\/alembic\.ini$/, 'flask db upgrade'],
  [/^alembic\.ini$/, 'alembic upgrade head'],
  [/^manage\.py$/, 'python manage.py migrate'],
  [/(?:^|\/)(?:migrations?|migrate(?:\.\w+)?|schema\.sql)$/, 'COMMAND'],
];

export function migrationsIn(
  folder: Folder,
): { readonly sign: string; readonly command: string } | null {
  const script = Object.entries(scriptsOf(folder)).find(
    ([name, line]) =>
      (/^(?:\w+:)?migrat(?:e|ions?)(?::(?:deploy|run|up|latest|prod))?$/.test(name) ||
        /^(?:npx )?\S+ db:migrate$/.test(line)) &&
      !/\b(?:dev|reset|generate)\b/.test(line),
  )?.[0];
  if (script !== undefined) return { sign: `the script ${script}`, command: `npm run ${script}` };
  const paths = pathsIn(folder);
  for (const [pattern, command] of migrationSigns) {
    const sign = paths.find((one) => pattern.test(one));
    if (sign === undefined) continue;
    // A script that only calls the tool gives it what it needs, such as a loader for TypeScript.
    const [tool = '', ...words] = command.split(' ');
    const isWrapped = new RegExp(String.raw`^[^&;|]*\b${tool}(?:/\S+)?$`).test(
      scriptsOf(folder)[tool] ?? '',
    );
    return {
      sign,
      command: isWrapped ? `npm run ${tool} -- ${words.join(' ')}` : command,
    };
  }
  return null;
}

export function scriptsOf(folder: Folder): Readonly<Record<string, string>> {
  const manifest = parseJson(folder.text('package.json') ?? '', 'package.json');
  return isRecord(manifest) ? textMapIn(manifest, 'scripts') : {};
}

const projectMark = /\/(?:Dockerfile|package\.json|requirements\.txt|pyproject\.toml|Pipfile)$/;

export function startScriptIn(folder: Folder, dir: string): string {
  return scriptsOf(folderBelow(folder, dir))['start'] ?? '';
}

export function projectDirs(folder: Folder): string[] {
  return [
    ...new Set(
      pathsIn(folder).flatMap((one) => (projectMark.test(one) ? one.replace(projectMark, '') : [])),
    ),
  ];
}

/** Says how to choose one of the projects in subdirectories; null if there is none. `choice` replaces the likeliest. */
export function projectsBelow(
  folder: Folder,
  { dir = '.', suggest }: RecipeOptions,
  choice?: string,
): string | null {
  const starts = (one: string): number => {
    const line = folder.text(`${one}/package.json`) === null ? 'unknown' : startScriptIn(folder, one);
    return Number(line !== '' && !isForDevelopment(line));
  };
  const all = projectDirs(folder)
    .sort((a, b) => starts(b) - starts(a))
    .map((one) => (dir === '.' ? one : `${dir}/${one}`));
  if (all[0] === undefined) return null;
  return (
    `choose the directory of the application (${all.slice(0, 5).join(', ')}): ` +
    suggest(`--dir ${shellWord(choice ?? all[0])}`)
  );
}
