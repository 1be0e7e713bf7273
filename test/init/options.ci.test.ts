import { execFileSync } from 'node:child_process';
import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { buildVariablesOf } from '../../src/deploy/build/build-variables.ts';
import { withVolume } from '../../src/deploy/revisions/add-volume.ts';
import { isForDevelopment } from '../../src/init/command.ts';
import { databaseFiles } from '../../src/init/databases.ts';
import { generate } from '../../src/init/generate.ts';
import { appOptionsProblem, mergedAppOptions } from '../../src/model/app-options.ts';
import { serverFilesIn } from '../../src/model/data/database-server.ts';
import { withAdditions } from '../../src/spec/print/add-to-file.ts';
import { fc } from '../property.ts';
import { folderOf } from './folder.ts';
import { run, server } from './run.ts';

const Procfile = 'release: node up.js\nmailer: node mail.js --at $HOUR';
const laptop = { 'compose.yaml': 'services: {pg: {image: postgres, ports: ["5432:5432"]}}' };

test('a generated file stays the same when its directory of --volume has moved into the override file', () => {
  const [first, next] = [['uploads'], []].map(
    (volumes) => generate(folderOf(server), { isOneFile: true, suggest: String, volumes }).compose,
  );
  expect(next).toBe(first);
});

test('the hint for a directory that is gone proposes no other one', async () => {
  const manifest = server['package.json'];
  await expect(
    run({ 'apps/api/package.json': manifest, 'apps/new/package.json': manifest }, { dir: 'apps/old' }),
  ).rejects.toMatchObject({
    hint: expect.stringMatching(/apps\/api, apps\/new.*--dir DIRECTORY$/),
  });
});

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

describe('an application that 0.5.0 has generated', () => {
  const former = 'services: {web: {build: {dockerfile_inline: "FROM node:24\\nCMD serve"}}}';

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
  expect([args, withheld]).toEqual([
    { SITE: 'a', VARIABLES_DIGEST: expect.any(String) },
    ['API_TOKEN', 'HIDDEN', 'URL'],
  ]);
});

test('a public variable reaches its ARG, whatever its name', () => {
  const service = { build: { 'x-variables': ['AUTH_HOST'] }, environment: { AUTH_HOST: 'a' } };
  expect(buildVariablesOf(service, { AUTH_HOST: { value: 'a', isPublic: true } }).args).toMatchObject({
    AUTH_HOST: 'a',
  });
});

test.for([[true], [[]]])(
  'with x-variables: %j, the digest of a build changes with a variable',
  ([wanted]) => {
    const digestOf = (API) =>
      buildVariablesOf({ build: { 'x-variables': wanted }, environment: { API } }).args.VARIABLES_DIGEST;
    expect(new Set(['one', 'two', 'one'].map(digestOf)).size).toBe(2);
  },
);

test('any value reaches a generated build unchanged', async () => {
  await fc.assert(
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

test('a change of options can be repeated, and keeps what it does not name', async () => {
  const change = fc.record(
    {
      dir: fc.constantFrom('', '.', './a/'),
      volumes: fc.array(fc.constantFrom('', 'a', 'a/', '/b')),
      databases: fc.array(fc.constantFrom('', 'redis', 'postgres', 'postgres:A')),
    },
    { requiredKeys: [] },
  );
  await fc.assert(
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

test("the server's port is found under a longer name, and a database's is not", async () => {
  const { web } = (await run({ ...server, 'a.js': 'DB_PORT = 5432; HTTP_PORT = 8000' })).services;
  expect(web.expose).toEqual(['8000']);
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
  expect(serverFilesIn({ projectName: 'shop', spec: db }, db.volumes[0])).toBe('postgres db-data');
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

test('--file none does not deny that there is a compose file', async () => {
  await expect(run(laptop, { file: ['none'] })).rejects.toThrow(/^no compose file can be generated/);
});

test('--file none takes a file that has this name', async () => {
  const { services } = await run({ ...server, none: 'services: {own: {build: .}}' }, { file: ['none'] });
  expect(Object.keys(services)).toEqual(['own']);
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

test('an added database fills the variables that only the example names', async () => {
  const { services, warnings } = await run(
    { ...server, '.env.example': 'DB_HOST=localhost' },
    { databases: ['postgres'] },
  );
  expect([services.web.environment.DB_HOST, warnings]).toEqual(['db', '']);
});

test.for([
  [{ '.env.example': 'export DB_HOST=localhost' }, 'db'],
  [{ '.env.example': '// Fill this in!\nDB_HOST=localhost' }, 'db'],
  [{ '.env.example': 'DB_HOST=', '.env': 'export DB_HOST="sql.example.com"' }, 'sql.example.com'],
] as const)('with %j and an added database, the host is %s', async ([files, host]) => {
  const { services } = await run({ ...server, ...files }, { databases: ['postgres'] });
  expect(services.web.environment.DB_HOST).toBe(host);
});

test('a compose file with only a database is used if the override file builds the project', async () => {
  const { services } = await run({ ...server, ...laptop }, { override: 'services: {web: {build: .}}' });
  expect(Object.keys(services).sort()).toEqual(['pg', 'web']);
});
