import { type Folder, type RecipeOptions, sourcesIn, variablesReadIn } from '../recipe.ts';
import { wantedDatabases } from '../../model/app-options.ts';
import { isDatabaseName } from '../../model/generated-keys.ts';

const drivers = {
  postgres: /"(?:pg|pg-promise|postgres|postgresql)"|\b(?:psycopg|asyncpg)/i,
  mariadb: /"(?:mysql2?|mariadb)"|\b(?:mysqlclient|pymysql|mysql.connector|flask.mysql)/i,
  redis: /"(?:ioredis|bullmq)"|(?:^|")redis\b/im,
  MongoDB: /"mongo(?:db|ose)"|pymongo|mongoengine|(?:^|")motor\b/im,
};

const notForProduction = /DEV|LOCAL|TEST/;

/** Warns of a driver whose server no variable names, or only one that the code doesn't read. */
export function missingDatabases(folder: Folder, options: RecipeOptions): string[] {
  const { variables = [], suggest } = options;
  const lists = ['package.json', 'requirements.txt', 'pyproject.toml', 'Pipfile', 'prisma/schema.prisma']
    .map((one) => (folder.text(one) ?? '').replace(/^\s*#.*|"keywords"[^\]]*/gm, ''))
    .join('\n');
  const given = [...variables, ...wantedDatabases(options).map((one) => one.kind)];
  const read = variablesReadIn(folder).map((one) => one.name);
  const rank = (name: string): number => Number(notForProduction.test(name));
  const urls = read.filter((one) => /UR[LI]$|CONNECTION/.test(one)).sort((a, b) => rank(a) - rank(b));
  return Object.entries(drivers).flatMap(([kind, pattern]) => {
    const names =
      { redis: /redis/i, MongoDB: /mongo|atlas|database|^DB|_DB_UR|^CONNECTION/i }[kind] ??
      /database|postgres|mysql|mariadb|^DB|_DB_UR|^PG|^CONNECTION/i;
    if (!pattern.test(lists)) return [];
    const own = urls.filter((one) => names.test(one));
    const isUsual = own.length === 0 || own.some((one) => /^(?:DATABASE|REDIS)_URL$/.test(one));
    const added = wantedDatabases(options).filter((one) => one.kind === kind);
    const set = [...variables, ...added.map((one) => one.variable)];
    const unset = own.find((one) => /UR[LI]$|STRING$/.test(one) && !notForProduction.test(one));
    if (added.length > 0 && !isUsual && unset !== undefined && !own.some((one) => set.includes(one)))
      return (
        `the code reads ${unset}, which has no value. To give it the URL of the added database: ` +
        suggest(`--with ${kind}:${unset}`)
      );
    if (given.some((one) => names.test(one))) return [];
    const fix =
      kind === 'MongoDB'
        ? `add it to the override file or use a hosted one, and store ${own[0] ?? 'its URL'} with flotilla env set`
        : suggest(`--with ${kind}${isUsual ? '' : `:${own[0]}`}`);
    return `the project has a driver for ${kind}, but no variable names such a server. If it needs one: ${fix}`;
  });
}

/** Warns of SQLite in memory or in /tmp, where the search for data outside volumes doesn't find it. */
export function volatileDatabases(folder: Folder, { volumes = [], suggest }: RecipeOptions): string[] {
  for (const { path, text } of sourcesIn(folder))
    for (const { 1: file, index } of text.matchAll(/:memory:|(?:['"`]|:\/\/\/)(\/tmp\/[\w./-]+)/g)) {
      const lines = text.slice(0, index).split('\n');
      const isForTests = /\btest/i.test(lines.slice(-4).join());
      if (isForTests || (file !== undefined && (!isDatabaseName(file) || volumes.includes(file))))
        continue;
      const fix = file === undefined ? 'name a file in /data instead, and run' : 'run';
      return [
        `${path}:${lines.length} has a database in ${file ?? 'memory'}, so each deployment empties it, and backups ` +
          `lack it. To keep it, ${fix}: ${suggest(`--volume ${file ?? '/data'}`)}`,
      ];
    }
  return [];
}

/** How SQL, SQLAlchemy, Sequelize and TypeORM drop tables. */
const tableDrop = /\bdrop(?: table|_all)\b|\.sync\(\s*\{\s*force: *true|\bdropSchema: *true/i;
const ofTools =
  /migrat|versions\/|seed|populate|reset|setup|scripts?\/|commands?\b|\bcli\b|manage|(?:init|create)[-_]?db/i;

/** Warns of the server's own code if it drops tables. Many examples do that at each start. */
export function droppedTables(folder: Folder): string[] {
  const { path, text = '' } =
    sourcesIn(folder).find((one) => !ofTools.test(one.path) && tableDrop.test(one.text)) ?? {};
  if (path === undefined) return [];
  return [
    `${path}:${text.slice(0, text.search(tableDrop)).split('\n').length} drops tables. If that runs when the server ` +
      'starts, each deployment and each restart deletes their rows; move it into a script of its own',
  ];
}
