import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { describe, expect, onTestFinished, test } from 'vitest';
import { buildVariablesOf } from '../../src/deploy/build/build-variables.ts';
import { withComposeFile } from '../../src/deploy/commit/commit-files.ts';
import { lastOf } from '../../src/deploy/events.ts';
import { withVolume } from '../../src/deploy/revisions/add-volume.ts';
import { addToOverrideFile } from '../../src/deploy/revisions/change-override.ts';
import { loadGenerating } from '../../src/deploy/revisions/generated-variables.ts';
import { sourceFolder } from '../../src/deploy/source-folder.ts';
import { isForDevelopment } from '../../src/init/command.ts';
import { databaseFiles } from '../../src/init/databases.ts';
import { generate } from '../../src/init/generate.ts';
import { unrunMigrations } from '../../src/init/unrun-migrations.ts';
import { appOptionsProblem, mergedAppOptions } from '../../src/model/app-options.ts';
import { serverFilesIn } from '../../src/model/data/database-server.ts';
import { withAdditions } from '../../src/spec/print/add-to-file.ts';
import { fc } from '../property.ts';
import { folderOf } from './folder.ts';

/** Chooses and loads the files as a run does. `former`: the generated file that the application runs from. */
async function run(
  files: Record<string, string | object>,
  { former = '', override = '', variables = {}, file = [], ...options } = {},
) {
  const cwd = mkdtempSync(join(tmpdir(), 'run-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), typeof text === 'string' ? text : JSON.stringify(text));
  }
  const path = `${cwd}/compose.generated.yaml`;
  const revision = former
    ? { source: { workingDir: cwd, configFiles: [path], files: { [path]: btoa(former) } } }
    : null;
  let text = override;
  const client = {
    call: async (_, { body }) => {
      if (body?.additions)
        await addToOverrideFile({ projectName: 'shop', additions: body.additions }, client);
      text = body?.text ?? text;
      return { revision, text };
    },
  };
  const steps = withComposeFile(
    { cwd, env: {}, projectName: 'shop', variables, override, file },
    { owner: 'shop', options, client },
  );
  let [step, warnings] = [await steps.next(), ''];
  for (; !step.done; step = await steps.next())
    if (step.value.kind === 'warning') warnings += `${step.value.message}\n`;
  const { services } = (await lastOf(loadGenerating(step.value, { services: [] }, { client: null })))
    .deployment.project;
  return { services, warnings, cwd };
}

const server = { 'package.json': { scripts: { start: 'node a.js' } } };
const Procfile = 'release: node up.js\nmailer: node mail.js --at $HOUR';
const laptop = { 'compose.yaml': 'services: {pg: {image: postgres, ports: ["5432:5432"]}}' };

test('a release and a worker get the tools, and the database of the override file', async () => {
  const override = withAdditions('', databaseFiles({ kind: 'postgres' }, ['web']));
  const { web, migrate, mailer } = (await run({ ...server, Procfile }, { override })).services;
  expect([migrate.command, mailer.command]).toEqual([
    ['node', 'up.js'],
    ['bash', '-c', 'node mail.js --at $HOUR'],
  ]);
  expect(migrate.build.dockerfile_inline).not.toContain('prune');
  expect(migrate.environment.DATABASE_URL).toContain('@db:');
  expect([web, migrate, mailer].map((one) => Object.keys(one.depends_on).sort().join())).toEqual([
    'db,migrate',
    'db',
    'db,migrate',
  ]);
  expect([web, migrate, mailer].map((one) => one['x-keep-data'])).toEqual([true, false, true]);
  expect(web.deploy.restart_policy.condition).toBe('any');
});

test('the options reach a member of a workspace', async () => {
  const files = { 'package.json': { workspaces: ['apps/*'] }, 'apps/api/package.json': {} };
  const options = {
    dir: 'apps/api',
    port: 81,
    startCommand: 'node b.js',
    buildCommand: 'tsc',
    volumes: ['up', 'a.db'],
  };
  const { services, cwd } = await run(files, options);
  expect(services.web).toMatchObject({
    build: {
      context: cwd,
      dockerfile_inline: expect.stringMatching(/ tsc\n[^]*CMD \["node", "b.js"\]/),
    },
    expose: ['81'],
    volumes: [{ target: '/app/apps/api/a.db.volume' }, { target: '/app/apps/api/up' }],
  });
});

test.for([
  ['a Dockerfile', { Dockerfile: 'FROM a' }],
  [
    'a compose file',
    { 'compose.yaml': 'services: {web: {build: ., networks: [back]}}\nnetworks: {back: {}}' },
  ],
  ["a laptop's compose file", { ...server, ...laptop }],
] as const)('--with and --volume work with %s', async ([, files]) => {
  const { web, db } = (await run(files, { databases: ['postgres:PG_URL'], volumes: ['/files'] }))
    .services;
  expect([web.environment.PG_URL, web.volumes[0].target]).toEqual([
    expect.stringContaining('@db:'),
    '/files',
  ]);
  expect([Object.keys(db.networks), db.ports]).toEqual([Object.keys(web.networks), undefined]);
});

test("a laptop's database is not taken for the application", async () => {
  await expect(run({ ...server, ...laptop })).rejects.toMatchObject({
    hint: expect.stringContaining('git update shop --dir . --with postgres'),
  });
  expect(Object.keys((await run(laptop)).services)).toEqual(['pg']);
});

test.for([
  [{ 'drizzle.config.ts': '' }, "--migrate-command 'drizzle-kit migrate'", { migrateCommand: 'none' }],
  [
    { 'a.js': "session({ secret: process.env.KEY || 'cat' })" },
    'a.js:1 has a secret key',
    { variables: { KEY: { value: 'x' } } },
  ],
  [
    { 'c.py': "\nSECRET_KEY = os.getenv('KEY', 'dev')" },
    'c.py:2 has a secret key',
    { variables: { KEY: { value: 'x' } } },
  ],
  [
    { '.env': 'NODE_ENV=development' },
    "NODE_ENV from the repository's .env",
    { variables: { NODE_ENV: { value: 'x' } } },
  ],
  [{ 'create_db.js': '' }, 'create_db.js seems to create', { migrateCommand: 'none' }],
  [
    { 'package.json': { scripts: { start: 'node a', 'setup-db': 'x' } } },
    'setup-db seems to create',
    { migrateCommand: 'none' },
  ],
  [{ 'example.env': 'MAIL=a' }, 'without a value here: MAIL', { variables: { MAIL: { value: 'x' } } }],
  [
    { 'example.env': 'PORT=1', 'a.js': 'sign(process.env.KEY)' },
    'the code names variables without a value here: KEY',
    { variables: { KEY: { value: 'x' } } },
  ],
  [
    { 'db.js': 'export default { development: {} }' },
    'env set shop NODE_ENV=development',
    { variables: { NODE_ENV: { value: 'x' } } },
  ],
  [{ 'a.js': 'open("./.data/a.db")' }, '--volume /app/.data', { volumes: ['.data'] }],
  [
    { 'a.js': "save('public/uploads/')" },
    '--volume /app/public/uploads',
    { override: 'services: {web: {volumes: ["up:/app/public/uploads"]}}\nvolumes: {up: {}}' },
  ],
  [{ 'a.js': 'open("sqlite:////tmp/a.db")' }, '--volume /tmp/a.db', { volumes: ['/tmp/a.db'] }],
  [
    {
      'package.json': { scripts: { start: 'node a', build: 'tsc' }, dependencies: { prisma: '^7.1.0' } },
    },
    "--build-command 'prisma generate && npm run build'",
    { buildCommand: 'prisma generate && npm run build' },
  ],
  [
    {
      'package.json': { ...server['package.json'], dependencies: { pg: '8' } },
      'a.js': 'process.env.PG_URI',
    },
    '--with postgres:PG_URI',
    { databases: ['postgres:PG_URI'] },
  ],
  [
    {
      'package.json': { ...server['package.json'], dependencies: { mongoose: '8' } },
      'a.js': 'process.env.MONGO_URI || local',
    },
    'store MONGO_URI',
    { variables: { MONGO_URI: { value: 'x' } } },
  ],
  [{ 'client/package.json': {} }, 'client/ is neither built', { buildCommand: 'make' }],
  [
    { 'package.json': { scripts: { start: 'nodemon a' } }, 'a.js': 'a.listen(1)' },
    '`node a.js` runs instead',
    { startCommand: 'node a' },
  ],
] as const)(
  '%j gets the warning "%s", which an option or a variable ends',
  async ([files, text, cure]) => {
    expect((await run({ ...server, ...files })).warnings).toContain(text);
    expect((await run({ ...server, ...files }, cure)).warnings).toBe('');
  },
);

describe('an application that 0.5.0 has generated', () => {
  const former = 'services: {web: {build: {context: ., dockerfile_inline: "FROM node:24"}}}';

  test('only gains warnings, until --dir generates it anew', async () => {
    const { services, warnings } = await run({ ...server, Procfile }, { former });
    expect([Object.keys(services), services.web.deploy, services.web.build['x-variables']]).toEqual([
      ['web'],
      undefined,
      undefined,
    ]);
    expect(services.web.build.dockerfile_inline).not.toContain('NODE_OPTIONS');
    expect(warnings).toContain("the Procfile's mailer does not run");
    expect((await run({ ...server, Procfile }, { former, dir: '.' })).services).toHaveProperty('mailer');
  });

  test('keeps its file if the project is now refused', async () => {
    const { services, warnings } = await run(
      { 'package.json': { scripts: { start: 'tsx watch a.ts' } } },
      { former },
    );
    expect([services.web.build.dockerfile_inline, warnings]).toEqual([
      'FROM node:24',
      expect.stringContaining('for development'),
    ]);
  });
});

test('servers for development are told from others', () => {
  const yes = [
    'nx serve',
    'expo start',
    'node --watch a',
    'next dev -p 1',
    'vite --host',
    'python manage.py runserver',
    'flask run',
  ];
  const no = [
    'next start',
    'node dev.js',
    'vite build && node a',
    'node a --env dev',
    'gunicorn a:app',
    'node a --server 1',
  ];
  expect([...yes, ...no].filter(isForDevelopment)).toEqual(yes);
});

test('an ARG gets its variable, unless that is a secret or looks like one', () => {
  const environment = { SITE: 'a', HIDDEN: 'b', API_TOKEN: 'c', URL: 'pg://a:b@c', OTHER: 'd' };
  const build = { 'x-variables': ['SITE', 'HIDDEN', 'API_TOKEN', 'URL'] };
  const { args, withheld } = buildVariablesOf(
    { build, environment },
    { HIDDEN: { value: 'b', isSecret: true } },
  );
  expect([args, withheld]).toEqual([{ SITE: 'a' }, ['API_TOKEN', 'HIDDEN', 'URL']]);
});

test('any value reaches a generated build unchanged', () => {
  fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...'a \'"$`\\\n#~;'.split('')) }), (value) => {
      const { secrets } = buildVariablesOf({
        build: { 'x-variables': true },
        environment: { A: value },
      });
      expect(
        execFileSync('sh', ['-c', `${atob(secrets.variables)}printf %s "$A"`], { encoding: 'utf8' }),
      ).toBe(value);
    }),
    { numRuns: 25 },
  );
});

test('a change of options can be repeated, and keeps what it does not name', () => {
  const change = fc.record(
    {
      dir: fc.constantFrom('', '.', './a/'),
      volumes: fc.array(fc.constantFrom('', 'a', 'a/', '/b')),
      databases: fc.array(fc.constantFrom('', 'redis', 'postgres', 'postgres:A')),
    },
    { requiredKeys: [] },
  );
  fc.assert(
    fc.property(change, change, (first, second) => {
      const once = mergedAppOptions(mergedAppOptions({ port: 1 }, first), second);
      expect([mergedAppOptions(once, second), once.port, appOptionsProblem(once)]).toEqual([
        once,
        1,
        null,
      ]);
    }),
  );
});

test.for([
  ["new Pool({ host: 'localhost', database: 'a', password: 'b' })", /a.js:1 connects to a database/],
  ["connect('postgres://me:pw@127.0.0.1/a')", /a.js:1 connects to a database/],
  ["connect(process.env.URL ?? 'postgres://localhost/a')", /^$/],
  ["listen({ host: 'localhost' })", /^$/],
  ["get('/uploads'); require('./routes/uploads'); open(dir + '/x/a.db'); open('./a.db')", /^$/],
  ["open('db/a.db'); open('/tmp/a.png')", /^$/],
  ["new Database(':memory:')", /a.js:1 has a database in memory.*--volume \/data/],
  ["open(mode === 'test' ? ':memory:' : 'a.db')", /^$/],
  ["listen(process.env.PORT)\nconnect('mongodb://localhost/a')", /a.js:2 connects to a database/],
] as const)('the source %s gets the warnings %s', async ([text, expected]) => {
  expect((await run({ ...server, 'a.js': text, 'db/.keep': '' })).warnings).toMatch(expected);
});

test("the server's port is found under a longer name, and a database's is not", async () => {
  const { web } = (await run({ ...server, 'a.js': 'DB_PORT = 5432; HTTP_PORT = 8000' })).services;
  expect(web.expose).toEqual(['8000']);
});

test('a Containerfile is not passed over silently', async () => {
  expect((await run({ ...server, Containerfile: 'FROM node' })).warnings).toContain(
    'rename it to Dockerfile',
  );
});

test("a worker's own variables win over web's, and web's over the env file", async () => {
  const override = 'services: {web: {environment: {A: web, B: web}}, mailer: {environment: {A: own}}}';
  const { services } = await run({ ...server, Procfile, '.env': 'A=file\nB=file' }, { override });
  expect(services.mailer.environment).toMatchObject({ A: 'own', B: 'web' });
});

test("a job gets web's stored variables and its database", async () => {
  const override = 'jobs: {report: {image: shop-web, x-settings-of: web, triggers: {manual: true}}}';
  const { services } = await run(server, {
    override,
    databases: ['postgres'],
    variables: { A: { value: 'stored' } },
  });
  expect(services.report.environment).toMatchObject({
    A: 'stored',
    DATABASE_URL: expect.stringContaining('@db:'),
  });
});

test.for([
  ['command: nodemon a', {}],
  ['init: true', { dir: '.' }],
] as const)(
  'a compose file with %s and %j suggests --file none, which leaves it out',
  async ([key, options]) => {
    const files = { ...server, 'compose.yaml': `services: {dev: {build: ., ${key}}}` };
    const own = await run(files, options);
    expect([Object.keys(own.services), own.warnings]).toEqual([
      ['dev'],
      expect.stringContaining('shop --file none'),
    ]);
    const generated = await run(files, { ...options, file: ['none'] });
    expect([Object.keys(generated.services), generated.warnings]).toEqual([['web'], '']);
  },
);

test('a Node.js server opens its own port on all addresses, and no other port', async () => {
  const { dockerfile_inline: text } = (await run(server)).services.web.build;
  const prototype = { listen: (...args) => args };
  runInNewContext(/<<'END'.*\n([^]*)\nEND/.exec(text)[1], {
    require: () => ({ Server: { prototype } }),
  });
  expect(prototype.listen('3000', '127.0.0.1', String)).toEqual(['3000', String]);
  expect(prototype.listen({ port: 3000, host: 'localhost' })).toEqual([{ port: 3000 }]);
  expect(prototype.listen(9229, 'localhost')).toEqual([9229, 'localhost']);
});

test("the parts of an added database's URL reach the variables that the sources read", async () => {
  const files = {
    ...server,
    'a.js':
      "const { DB_HOST, DB_PASS } = process.env; f(process.env.MYSQL_PORT, process.env['DB_NAME'])",
  };
  const {
    services: { web, db },
    warnings,
  } = await run(files, { databases: ['mariadb'] });
  expect(web.environment).toMatchObject({
    DB_HOST: 'db',
    DB_PASS: db.environment.MARIADB_PASSWORD,
    MYSQL_PORT: '3306',
    DB_NAME: 'app',
  });
  expect([web.environment.PGHOST, warnings]).toEqual([undefined, '']);
  const other = await run(files, { databases: ['mariadb'], variables: { DB_HOST: { value: 'far' } } });
  expect([other.services.web.environment.DB_HOST, other.services.web.environment.DB_PASS]).toEqual([
    'far',
    undefined,
  ]);
});

test('without an example, the variables that the sources read without a default are named', async () => {
  const { warnings } = await run({
    ...server,
    'a.js': 'f(process.env.JWT_KEY, process.env.PORT, process.env.TTL || 1); if (process.env.CI) g()',
    'b.py': "f(os.environ['MAIL'], os.getenv('MODE', 'a'), os.environ.get('SIZE') or 1)",
  });
  expect(warnings).toContain('without a value here: JWT_KEY, MAIL. ');
});

test.for(['', 'CREATE DATABASE mine;\n\\c mine\n'])(
  'a schema that begins with %j is loaded into the added database',
  async (head) => {
    const files = { ...server, 'db/schema.sql': `${head}CREATE TABLE a();\n` };
    const { warnings, cwd } = await run(files, { databases: ['postgres'] });
    const [, print] = /^.*once: (.*) \| flotilla exec -i -p shop db psql;.*\n$/.exec(warnings);
    expect(execFileSync('sh', ['-c', print], { cwd, encoding: 'utf8' })).toBe('CREATE TABLE a();\n');
    expect((await run(files, { databases: ['postgres'], migrateCommand: 'none' })).warnings).toBe('');
  },
);

test.for([
  ['', true],
  ["path('', home),\n", false],
] as const)('Django with the URLs %j only has /admin/: %s', ([more, isSaid]) => {
  const folder = folderOf({
    'manage.py': "setdefault('DJANGO_SETTINGS_MODULE', 'a.settings')",
    'a/urls.py': `urlpatterns = [\npath('admin/', admin.site.urls),\n${more}]\n`,
  });
  expect(generate(folder, { suggest: String }).notes.join().includes('/admin/')).toBe(isSaid);
});

test.for([
  ['localhost', undefined, 'db'],
  ['sql.example.com', undefined, 'sql.example.com'],
  ['localhost', 'STATS_URL', 'localhost'],
] as const)(
  'with DB_HOST=%s in .env and a database for %s, the host is %s',
  async ([host, variable, expected]) => {
    const override = withAdditions('', databaseFiles({ kind: 'postgres', variable }, ['web']));
    const { services } = await run(
      { ...server, 'a.js': 'process.env.DB_HOST', '.env': `DB_HOST=${host}` },
      { override },
    );
    expect(services.web.environment.DB_HOST).toBe(expected);
  },
);

test('an added PostgreSQL offers TLS, and is still known as the server of its files', async () => {
  const { db } = (await run(server, { databases: ['postgres'] })).services;
  expect(db.command.at(-1)).toMatch(/--ssl=on[^]*postgres "\$@"/);
  expect(serverFilesIn(db, db.volumes[0], 'shop')).toBe('postgres db-data');
});

test('the variable that the code reads is suggested, and an added database can still get it', async () => {
  const files = {
    'package.json': { ...server['package.json'], dependencies: { pg: '8' } },
    'a.js': 'process.env.DEV_DB_URL || process.env.PROD_DB_URL',
  };
  const override = withAdditions('', databaseFiles({ kind: 'postgres' }, ['web']));
  for (const options of [{}, { databases: ['postgres'] }, { override }])
    expect((await run(files, options)).warnings).toContain('--with postgres:PROD_DB_URL');
  const { services, warnings } = await run(files, { override, databases: ['postgres:PROD_DB_URL'] });
  expect([services.web.environment.PROD_DB_URL, warnings]).toEqual([
    expect.stringContaining('@db:'),
    '',
  ]);
});

test('a script for seeding is only named if it creates tables', async () => {
  const files = { 'package.json': { scripts: { start: 'node a', 'seed-db': 'node db/fill.js' } } };
  expect((await run({ ...files, 'db/fill.js': 'CREATE TABLE a' })).warnings).toContain('seed-db seems');
  expect((await run({ ...files, 'db/fill.js': 'INSERT INTO a' })).warnings).toBe('');
});

test('--file none does not deny that there is a compose file', async () => {
  await expect(run(laptop, { file: ['none'] })).rejects.toThrow(/^no compose file can be generated/);
});

test.for([
  [true, 'api', 'command: uvicorn a:app', 'RUN pip install --upgrade pip', {}],
  [true, '.', '', 'COPY migrations .', {}],
  [false, 'api', '', '', { migrateCommand: 'none' }],
  [false, 'api', 'command: [alembic, upgrade, head]', '', {}],
  [false, 'api', 'command: /start', '', {}],
  [false, 'api', '', 'ENTRYPOINT ["./run.sh"]', {}],
  [false, 'api', '', 'CMD ["npm", "start"]', {}],
] as const)(
  'own compose file, warning of migrations: %s for %s, %j, %j, %j',
  async ([isWarned, dir, keys, step, options]) => {
    const files = {
      'compose.yaml': `services: {web: {build: ${dir}, ${keys}}}`,
      [`${dir}/Dockerfile`]: `FROM a\n${step}`,
      [`${dir}/alembic.ini`]: '',
      [`${dir}/package.json`]: { scripts: { prestart: 'alembic upgrade head' } },
    };
    const { services, cwd, warnings } = await run(files, options);
    const checkout = { top: sourceFolder(cwd), topDir: cwd };
    expect(warnings).toBe('');
    expect(
      unrunMigrations({ name: 'shop', services }, checkout, { ...options, suggest: String }),
    ).toEqual(
      isWarned ? [expect.stringContaining('flotilla exec -p shop web alembic upgrade head;')] : [],
    );
  },
);

test('--file none takes a file that has this name', async () => {
  const { services } = await run({ ...server, none: 'services: {own: {build: .}}' }, { file: ['none'] });
  expect(Object.keys(services)).toEqual(['own']);
});

test('a script that creates tables is named with its command, unless the server imports it', async () => {
  const files = { ...server, 'db/populate.js': 'query("CREATE TABLE a")' };
  expect((await run(files)).warnings).toContain('flotilla exec -i -p shop web node db/populate.js;');
  expect((await run({ ...files, 'a.js': 'require("./db/populate")' })).warnings).toBe('');
});

test('volume add refuses the directory of the code', async () => {
  const present = { projectName: 'shop', text: '', project: await run(server) };
  expect(() => withVolume({ path: '/app/', service: 'web' }, present)).toThrow('would hide the code');
  expect(withVolume({ path: '/app/up', service: 'web' }, present)).toContain(':/app/up');
});

test('the second push gives the server the same variables of its database as the first', async () => {
  const files = { ...server, 'a.js': 'connect(process.env.POSTGRES_USER, process.env.POSTGRES_DB)' };
  const override = withAdditions('', databaseFiles({ kind: 'postgres' }, ['web']));
  for (const options of [{ databases: ['postgres'] }, { override }])
    expect((await run(files, options)).services.web.environment).toMatchObject({
      PGUSER: 'app',
      POSTGRES_USER: 'app',
      POSTGRES_DB: 'app',
    });
});

test('a project with only a script for development is offered a command that watches nothing', async () => {
  const files = {
    'package.json': { scripts: { dev: 'tsx watch src/a.ts' }, devDependencies: { tsx: '4' } },
    'src/a.ts': '',
  };
  await expect(run(files)).rejects.toMatchObject({
    hint: expect.stringContaining("--start-command 'tsx src/a.ts'"),
  });
  expect((await run(files, { startCommand: 'npm run dev' })).warnings).toContain('for development');
});

test.for([
  ['src/settings.js', false],
  ['eslint.config.js', true],
] as const)('if %s imports a package for development, pruning is %s', async ([path, isPruned]) => {
  const files = {
    'package.json': { scripts: { start: 'node a.js' }, devDependencies: { dotenv: '1' } },
    [path]: "import 'dotenv/config'",
  };
  expect((await run(files)).services.web.build.dockerfile_inline.includes('npm prune')).toBe(isPruned);
});

test("a laptop's compose file stays left out once the application has an override file", async () => {
  const override = withAdditions('', databaseFiles({ kind: 'postgres' }, ['web']));
  const { services, warnings } = await run({ ...server, ...laptop }, { dir: '.', override });
  expect([Object.keys(services).sort(), warnings]).toEqual([['db', 'web'], '']);
});

test("a migration is suggested with the project's script for its tool", async () => {
  const files = {
    'package.json': { scripts: { start: 'node a', knex: 'tsx knex/cli.js' } },
    'knexfile.ts': '',
  };
  expect((await run(files)).warnings).toContain("--migrate-command 'npm run knex -- migrate:latest'");
  files['package.json'].scripts.knex = 'knex migrate:rollback && knex';
  expect((await run(files)).warnings).toContain("--migrate-command 'knex migrate:latest'");
});

test('an added database fills the variables that only the example names', async () => {
  const { services, warnings } = await run(
    { ...server, '.env.example': 'DB_HOST=localhost' },
    { databases: ['postgres'] },
  );
  expect([services.web.environment.DB_HOST, warnings]).toEqual(['db', '']);
});

test('a compose file that only builds the project in a profile names that profile', async () => {
  const files = {
    'compose.yaml': 'services: {db: {image: postgres}, web: {build: ., profiles: [dev, app]}}',
  };
  expect((await run(files)).warnings).toContain('git update shop --profile app');
  expect((await run(files, { variables: { COMPOSE_PROFILES: { value: 'app' } } })).warnings).toBe('');
});

test('a server that drops its tables gets a warning, and a script for that gets none', async () => {
  const text = '\nsequelize.sync({ force: true })';
  expect((await run({ ...server, 'a.js': text })).warnings).toContain('a.js:2 drops tables');
  expect((await run({ ...server, 'scripts/a.js': text })).warnings).toBe('');
});

test('a compose file with only a database is used if the override file builds the project', async () => {
  const { services } = await run({ ...server, ...laptop }, { override: 'services: {web: {build: .}}' });
  expect(Object.keys(services).sort()).toEqual(['pg', 'web']);
});

test.for([{}, { 'compose.yaml': 'services: {web: {build: .}}' }])(
  'Django with its own Dockerfile and %j is told to expect a proxy',
  async (more) => {
    const files = { ...more, Dockerfile: 'FROM a', 'settings.py': "['csrf.CsrfViewMiddleware']" };
    const [line] = /SECURE_PROXY.*/.exec((await run(files)).warnings);
    expect((await run({ ...files, 'production.py': line })).warnings).toBe('');
  },
);
