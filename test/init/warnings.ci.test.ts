import { expect, test } from 'vitest';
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
  [
    { '.env': 'API=a', '.env.production': 'API=b' },
    'and not from .env.production',
    { variables: { API: { value: 'x' } } },
  ],
  [{ 'example.env': 'MAIL=a' }, 'without a value here: MAIL', { variables: { MAIL: { value: 'x' } } }],
  [
    { 'example.env': 'PORT=1', 'a.js': 'sign(process.env.KEY)' },
    'the code names variables without a value here: KEY',
    { variables: { KEY: { value: 'x' } } },
  ],
  [{ 'a.js': 'open("sqlite:////tmp/a.db")' }, '--volume /tmp/a.db', { volumes: ['/tmp/a.db'] }],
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
  ["open('db/a.db'); open('/tmp/a.png')", /^$/],
  ["new Database(':memory:')", /a.js:1 has a database in memory.*--volume \/data/],
  ["open(mode === 'test' ? ':memory:' : 'a.db')", /^$/],
] as const)('the source %s gets the warnings %s', async ([text, expected]) => {
  expect((await run({ ...server, 'a.js': text, 'db/.keep': '' })).warnings).toMatch(expected);
});

test.for(['Containerfile', 'dockerfile'])('a %s is not passed over silently', async (name) => {
  expect((await run({ ...server, [name]: 'FROM node' })).warnings).toContain('rename it to Dockerfile');
});

test('without an example, the variables that the sources read without a default are named', async () => {
  const { warnings } = await run({
    ...server,
    'a.js': 'f(process.env.JWT_KEY, process.env.PORT, process.env.TTL || 1); if (process.env.CI) g()',
    'b.py': "f(os.environ['MAIL'], os.getenv('MODE', 'a'), os.environ.get('SIZE') or 1)",
  });
  expect(warnings).toContain('without a value here: JWT_KEY, MAIL. ');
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

test('the warning about a key ends when the service gets the variable, and not when that is stored', async () => {
  const files = {
    'compose.yaml': 'services: {web: {build: .}}',
    'a.js': "secret = process.env.KEY || 'cat'",
  };
  const variables = { KEY: { value: 'x' } };
  expect((await run(files, { variables })).warnings).toMatch(/secret key.*env_file: \.env/);
  expect((await run(files, { variables, override: 'services: {web: {env_file: .env}}' })).warnings).toBe(
    '',
  );
});

test("a key in the directory of a tool for development is not the server's", async () => {
  const manifest = { ...server['package.json'], devDependencies: { '@runner/core': '1' } };
  expect((await run({ 'package.json': manifest, 'runner/a.js': "secret = 'cat'" })).warnings).toBe('');
});

test('a key in the directory of a tool for development is not reported', async () => {
  const files = { 'playwright/tokens.js': "const secret = 'for tests'" };
  const withTool = { ...server['package.json'], devDependencies: { '@playwright/test': '1' } };
  expect((await run({ ...server, ...files })).warnings).toContain('has a secret key');
  expect((await run({ 'package.json': withTool, ...files })).warnings).toBe('');
});

test('the warning about a key stays until the service gets the stored variable', async () => {
  const variables = { KEY: { value: 'x' } };
  const withService = (more) => ({
    'compose.yaml': { services: { web: { build: '.', ...more } } },
    'a.js': "session({ secret: process.env.KEY || 'cat' })",
  });
  expect((await run(withService({}), { variables })).warnings).toContain('`env_file: .env`');
  expect((await run(withService({ env_file: '.env' }), { variables })).warnings).toBe('');
});

test("the hints of a preview leave production's variables alone", async () => {
  const files = { ...server, 'example.env': 'MAIL=a', 'c.py': "SECRET_KEY = os.getenv('KEY', 'dev')" };
  const { warnings } = await run(files, { variablesOf: 'shop --for previews' });
  expect(warnings.match(/env set \S+ \S+/g)).toEqual(['env set shop --for', 'env set shop --for']);
});
