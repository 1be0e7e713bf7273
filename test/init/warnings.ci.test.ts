import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { sourceFolder } from '../../src/deploy/source-folder.ts';
import { unrunMigrations } from '../../src/init/unrun-migrations.ts';
import { run, server } from './run.ts';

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

test('a Containerfile is not passed over silently', async () => {
  expect((await run({ ...server, Containerfile: 'FROM node' })).warnings).toContain(
    'rename it to Dockerfile',
  );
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

test('a script for seeding is only named if it creates tables', async () => {
  const files = { 'package.json': { scripts: { start: 'node a', 'seed-db': 'node db/fill.js' } } };
  expect((await run({ ...files, 'db/fill.js': 'CREATE TABLE a' })).warnings).toContain('seed-db seems');
  expect((await run({ ...files, 'db/fill.js': 'INSERT INTO a' })).warnings).toBe('');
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

test('a script that creates tables is named with its command, unless the server imports it', async () => {
  const files = { ...server, 'db/populate.js': 'query("CREATE TABLE a")' };
  expect((await run(files)).warnings).toContain('flotilla exec -i -p shop web node db/populate.js;');
  expect((await run({ ...files, 'a.js': 'require("./db/populate")' })).warnings).toBe('');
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

test.for([{}, { 'compose.yaml': 'services: {web: {build: .}}' }])(
  'Django with its own Dockerfile and %j is told to expect a proxy',
  async (more) => {
    const files = { ...more, Dockerfile: 'FROM a', 'settings.py': "['csrf.CsrfViewMiddleware']" };
    const [line] = /SECURE_PROXY.*/.exec((await run(files)).warnings);
    expect((await run({ ...files, 'production.py': line })).warnings).toBe('');
  },
);
