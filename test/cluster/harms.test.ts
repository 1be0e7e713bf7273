import { expect, test } from 'vitest';
import { changeOf } from '../../src/cluster/decide/harms/change.ts';
import { dataSwitchesOf } from '../../src/cluster/decide/harms/data-switches.ts';
import { loginChangesOf } from '../../src/cluster/decide/harms/login-changes.ts';
import {
  placesWritten,
  placesWrittenInFile,
} from '../../src/cluster/decide/locations/written-places.ts';
import { revisionsOfProject, servicesOfProject } from '../../src/cluster/state/view.ts';
import { hasBrokenFormerCode } from '../../src/cluster/trials/migrations.ts';
import { databaseOf } from '../../src/model/data/database-server.ts';
import { parse } from 'yaml';
import { databaseFiles } from '../../src/init/databases.ts';
import { withAdditions } from '../../src/spec/print/add-to-file.ts';
import { withDatabasesOf, withRemovedDatabases } from '../../src/spec/print/edit-databases.ts';
import { fc } from '../property.ts';
import {
  fileOf,
  late,
  on,
  push,
  rollback,
  running,
  settings,
  web,
  worldAfter,
  written,
} from './harms-rig.ts';
import { service } from './world.ts';
import { releaseAdvice } from '../../src/cluster/decide/releases/release-outcome.ts';

const [first, second] = [fileOf({ db: on('a'), web: web('1') }), fileOf({ db: on('b'), web: web('2') })];
test.for([
  ['a rollback spares the database', rollback, { a: 1, b: late }, 'db:b web:1'],
  ['a rollback spares it if the former volume is empty', rollback, { a: null, b: late }, 'db:b web:1'],
  ['a push stops', push, { a: 1, b: late }, 'db:b web:2'],
  ['up goes on', {}, { a: 1, b: late }, 'db:a web:1'],
  ['a push leaves an empty volume', push, { a: 1, b: null }, 'db:a web:1'],
  ['a push follows data that was copied back', push, { a: late, b: late - 1 }, 'db:a web:1'],
  ['a push goes on if no node answers', push, {}, 'db:a web:1'],
])('back to a former volume: %s', ([, way, times, expected]) => {
  const world = worldAfter(first, second);
  world.up({ ...first, ...way, ...written(times) });
  expect(running(world)).toBe(expected);
});

test('a rollback keeps the only service with some data, also through a later change of settings', () => {
  const facts = written({ b: late });
  const world = worldAfter(fileOf({ web: web('1') }), second, {
    ...fileOf({ web: web('1') }),
    ...rollback,
    ...facts,
  });
  world.up({ ...fileOf({ web: web('x') }), ...settings });
  expect(running(world)).toBe('db:b web:x');
  world.up({ ...fileOf({ web: web('3') }), ...push, ...facts });
  expect(running(world)).toBe('web:3');
});

test.for([
  ['the former one', 'a', 'db:b web:x'],
  ['a new one', 'c', 'db:c web:x'],
])(
  'after a rollback has spared a database, its settings name %s of its volumes',
  ([, key, expected]) => {
    const facts = written({ a: 1, b: late });
    const world = worldAfter(first, second, { ...first, ...rollback, ...facts });
    world.up({ ...fileOf({ db: on(key), web: web('x') }), ...settings, ...facts });
    expect(running(world)).toBe(expected);
  },
);

test('another mount in the settings does not take a spared database back to its former volume', () => {
  const facts = written({ a: 1, b: late });
  const world = worldAfter(first, second, { ...first, ...rollback, ...facts });
  const volumes = [...on('a').volumes, { type: 'volume', source: 'c', target: '/dumps' }];
  world.up({ ...fileOf({ db: on('a', { volumes }), web: web('x') }), ...settings });
  expect(running(world)).toBe('db:b web:x');
});

test.for([
  ['b', 'pg:b web:2'],
  ['a', 'db:a web:1'],
])('after a database was renamed and has volume %s, a rollback leaves %s', ([key, expected]) => {
  const world = worldAfter(first, fileOf({ pg: on(key), web: web('2') }));
  world.up({ ...first, ...rollback, ...written({ [key]: late }) });
  expect(running(world)).toBe(expected);
});

test('a rollback keeps the standby copy and the recipe of a volume', () => {
  const keys = { 'x-standby': { every: '1m' }, 'x-backup': 'postgres' };
  const world = worldAfter(first, fileOf({ db: on('a'), web: web('2') }, keys), {
    ...first,
    ...rollback,
  });
  expect(running(world)).toBe('db:a web:1');
  expect(revisionsOfProject(world.view, 'shop')[0].volumes.a).toMatchObject(keys);
});

const withPassword = (own, ofClient, key = 'a', image = 'postgres') =>
  fileOf({
    db: on(key, { image, environment: { POSTGRES_PASSWORD: own } }),
    web: web(`pg://u:${ofClient}@db`),
  });
test.for([
  ['its client gets it', withPassword('n w', 'n%20w'), true],
  ['no client gets it', withPassword('new', 'old'), false],
  ['the volume is new', withPassword('new', 'new', 'c'), false],
])('a rejected password: %s', ([, next, isRefused]) => {
  const world = worldAfter(withPassword('old', 'old'));
  expect(world.up({ ...next, ...push, ...written({}, ['db/postgres/0']) }).isRefused).toBe(isRefused);
});

const withLogin = (url, variables = {}, name = 'db') =>
  fileOf({
    [name]: on('a', { environment: { POSTGRES_PASSWORD: 'old', ...variables } }),
    web: web(url),
  });
test.for([
  ['a password in the client only', withLogin('pg://postgres:n%20w@db/x'), ['postgres:n w:']],
  [
    'a renamed service',
    withLogin('pg://postgres:new@pg/x', { POSTGRES_PASSWORD: 'new' }, 'pg'),
    ['postgres:new:'],
  ],
  [
    'another database for both',
    withLogin('pg://postgres:old@db/two', { POSTGRES_DB: 'two' }),
    ['postgres:old:two'],
  ],
  ['a database that the client may create', withLogin('pg://postgres:old@db/two'), []],
  ['a user that a migration may create', withLogin('pg://reader:new@db/x'), []],
  ['a name that is only part of a text', withLogin('node app.js', { POSTGRES_DB: 'app' }), []],
  ['a renamed service with a new URL', withLogin('pg://postgres:new@pg/x', {}, 'pg'), ['postgres:new:']],
  [
    'a move to another server',
    withLogin('pg://postgres:new@elsewhere/x', { POSTGRES_PASSWORD: 'new' }),
    [],
  ],
  ['another host', withLogin('pg://postgres:new@elsewhere/x'), []],
  ['a variable for the shell', withLogin('pg://postgres:$SECRET@db/x'), []],
  ['a lone percent sign', withLogin('pg://postgres:1%@db/x'), []],
])('the logins to try after %s', ([, next, logins]) => {
  const found = loginChangesOf(changeOf(worldAfter(withLogin('pg://postgres:old@db/x')).view, next));
  expect(
    found.filter((one) => one.keepsFiles).map(({ after }) => Object.values(after).join(':')),
  ).toEqual(logins);
});

const withAccount = (password, more = {}) => ({ DB_HOST: 'db', DB_USER: 'web', KEY: password, ...more });
test.for([
  ['a variable of any name', withAccount, ['web:new:']],
  ['a list of keys', (password) => ({ DSN: `host=db user=web password=${password}` }), ['web:new:']],
  ['a variable beside a URL', (KEY) => ({ URL: 'pg://web@db/x', KEY }), ['web:new:']],
  ['the same login at another host', (password) => withAccount(password, { DB_HOST: 'other' }), []],
  [
    'the host, beside a value that looks like one',
    (password) => withAccount(password, { DB_HOST: password === 'old' ? 'db' : 'other', DB_NAME: 'db' }),
    [],
  ],
  [
    'the password at another host, whose user has the name of the server',
    (password) => withAccount(password, { DB_HOST: 'other', DB_USER: 'db' }),
    [],
  ],
  ['a host under another name', (KEY) => ({ POSTGRES_SEEDS: 'db', DB_USER: 'web', KEY }), ['web:new:']],
  ['the same login without a host', (KEY) => ({ MINIO_ROOT_USER: 'web', KEY }), []],
  ['a variable without a user', (KEY) => ({ KEY }), []],
  ['a copy of a password that stays', (password) => withAccount(password, { PASSWORD: 'old' }), []],
  [
    'the URL of another host',
    (password) => withAccount(password, { URL: `smtp://a:${password}@b` }),
    [],
  ],
] as const)('the logins to try after a change of %s', ([, variablesWith, logins]) => {
  const file = (password) =>
    fileOf({ db: on('a'), web: service({ environment: variablesWith(password) }) });
  const found = loginChangesOf(changeOf(worldAfter(file('old')).view, file('new')));
  expect(found.map(({ after }) => Object.values(after).join(':'))).toEqual(logins);
});

test('after a return across a migration, the advice goes forward again', () => {
  const adviceAfter = (trial) =>
    JSON.stringify(releaseAdvice(worldAfter(first).view, 'shop', { returnedTo: 1, held: {}, trial }));
  expect(adviceAfter({ revision: 2, migration: 'migrate' })).toContain('flotilla rollback -p shop 2');
  expect(adviceAfter({ revision: 2 })).not.toContain('rollback');
});

test('a password that breaks its URL gets a warning, which does not show it', () => {
  const { diagnostics } = worldAfter(withPassword('old', 'old')).up({
    ...withPassword('x/y', 'x/y'),
    ...push,
  });
  expect(diagnostics).toMatchObject([
    { code: 'CLUSTER_LOCKED_OUT', message: expect.not.stringContaining('x/y') },
  ]);
});

test.for([
  [{ 'x-backup': 'mariadb' }, ['db/root/0']],
  [{}, []],
])("with %j, a new password for MariaDB's root is tried as %j", ([keys, tried]) => {
  const file = (password) =>
    fileOf(
      { db: on('a', { image: 'mariadb', environment: { MARIADB_ROOT_PASSWORD: password } }) },
      keys,
    );
  const change = changeOf(worldAfter(file('old')).view, file('new'));
  expect(loginChangesOf(change).map((one) => one.key)).toEqual(tried);
});

test('replicas of a database that were only created do not start', () => {
  const file = fileOf({ db: on('a', { scale: 2 }) });
  expect(worldAfter({ ...file, options: { ...file.options, noStart: true } }).up(file).isRefused).toBe(
    true,
  );
});

test('new code and a new volume raise no question for a node', () => {
  const { view } = worldAfter(first, second);
  for (const key of ['b', 'c']) {
    const change = changeOf(view, { ...fileOf({ db: on(key), web: web('3') }), ...push });
    expect([...dataSwitchesOf(change), ...loginChangesOf(change)]).toEqual([]);
  }
});

test('no series of pushes and rollbacks returns to a volume that was left', async () => {
  const step = fc.record({
    key: fc.constantFrom('a', 'b', 'c'),
    way: fc.constantFrom(push, rollback, settings),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 5 }), (steps) => {
      const world = worldAfter(first);
      const seen = ['a'];
      for (const [index, { key, way }] of steps.entries()) {
        world.up({
          ...fileOf({ db: on(key), web: web(`v${index}`) }),
          ...way,
          ...written({ a: 1, b: 1, c: 1, [seen.at(-1)]: late }),
        });
        world.settle();
        if (running(world)[3] !== seen.at(-1)) seen.push(running(world)[3]);
      }
      expect(seen).toEqual([...new Set(seen)]);
    }),
    { numRuns: 30 },
  );
});

const official = { entrypoint: ['docker-entrypoint.sh'], cmd: ['postgres'] };
test.for([
  [{ image: 'paradedb/paradedb' }, official, 'postgres'],
  [{ image: 'shop-backup', command: ['-N', '9'] }, official, 'postgres'],
  [{ image: 'shop-db', command: ['pg_dump', '-U', 'postgres'] }, official, null],
  [{ image: 'mssql/server' }, { entrypoint: ['/launch.sh'], cmd: ['/opt/mssql/bin/sqlservr'] }, 'mssql'],
  [{ image: 'graphile/postgraphile' }, { entrypoint: ['./cli.js'] }, null],
  [{ image: 'goose', command: ['postgres', 'up'] }, { entrypoint: ['goose'] }, null],
  [{ image: 'bitnami/postgresql' }, { cmd: ['/run.sh'] }, 'postgres'],
])('%j with the image %j is a server of %s', ([fields, imageCommand, family]) => {
  const found = databaseOf({ projectName: 'shop', spec: service(fields), imageCommand });
  expect(found?.isServer ? found.family : null).toBe(family);
});

test.for([
  ['++|--|++', true],
  ['++|-|++', false],
  ['++|-+-|++', false],
  ['--|--|++', false],
  ['++|--|--', false],
])(
  'the answers %s around a migration show that it has broken the former code: %s',
  ([story, isBroken]) => {
    const visits = story.split('|').flatMap((part, timeMs) =>
      [...part].map((one) => ({
        timeMs,
        address: 'GET /',
        outcome: one === '+' ? 'served' : 'failed',
      })),
    );
    expect(hasBrokenFormerCode(visits, { migratedMs: 1, replacedMs: 2 })).toBe(isBroken);
  },
);

test('a restore only gives an added database its former version and volume', () => {
  const text = (version, volume, more = '') =>
    `services:\n  db:\n    image: postgres:${version}\n    volumes:\n      - ${volume}:/pgdata\n${more}volumes:\n  ${volume}: {}\n`;
  const limit = '      - /srv/wal:/wal\n    mem_limit: 1g # later\n';
  expect(withDatabasesOf(text(17, 'a', limit), text(17, 'a'))).toBe(text(17, 'a', limit));
  expect(withDatabasesOf(text(18, 'b', limit), text(17, 'a'))).toBe(
    text(17, 'a', limit).replace('  a: {}', '  b: {}\n$&'),
  );
});

test('a compose file and its deployed service write to the same places', () => {
  const file = fileOf({ db: on('a'), anonymous: on(undefined) });
  const { view } = worldAfter(file);
  for (const one of servicesOfProject(view, 'shop'))
    expect(placesWrittenInFile(view, file.project, one.name)).toEqual(placesWritten(view, one));
});

test.for([[[]], [['redis']], [['mariadb']], [['postgres', 'redis']]])(
  "a restore brings the backup's databases back into an override file with %j",
  ([kinds]) => {
    const fileWith = (all, text) =>
      withAdditions(
        text,
        all.flatMap((kind) => databaseFiles({ kind }, ['web'])),
      );
    const [saved, later] = [['postgres', 'redis'], 'services: {web: {mem_limit: 1g}}'];
    const restored = withRemovedDatabases(fileWith(kinds, later), fileWith(saved, ''));
    expect(parse(restored)).toEqual(parse(fileWith(saved, later)));
  },
);

test.for(['{x-standby: {}}', 'null'])(
  'a database that comes back gets its recipe beside %s',
  (declared) => {
    const saved = withAdditions('', databaseFiles({ kind: 'postgres' }, ['web']));
    const restored = withRemovedDatabases(`volumes: {db-data: ${declared}}`, saved);
    expect(parse(restored).volumes['db-data']).toEqual({ ...parse(declared), 'x-backup': 'postgres' });
  },
);

test.for([
  ['/app/db.json.volume', true],
  ['/app/uploads', false],
])('a rollback to an image without the mount at %s is refused: %s', ([target, isRefused]) => {
  const former = fileOf({ web: web('1') });
  const kept = fileOf({ web: web('2', { volumes: [{ type: 'volume', source: 'a', target }] }) });
  for (const writtenMs of [1, late]) {
    const decision = worldAfter(former, kept).up({
      ...former,
      ...rollback,
      ...written({ a: writtenMs }),
    });
    expect(decision.isRefused).toBe(isRefused);
  }
});
