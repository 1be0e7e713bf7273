import { expect, test } from 'vitest';
import { changedAccountsOf } from '../../src/cluster/decide/harms/former-logins.ts';
import { rollbackTarget } from '../../src/cluster/decide/revisions/code-rollback.ts';
import { servicesOfProject } from '../../src/cluster/state/view.ts';
import { databaseOf } from '../../src/model/data/database-server.ts';
import { fc } from '../property.ts';
import { fileOf, late, on, push, rollback, settings, web, worldAfter, written } from './harms-rig.ts';
import { service } from './world.ts';

// Which harms stop a change, which only warn, and what a rollback leaves as it is.

const mount = (source, target = '/files', more = {}) => ({ type: 'volume', source, target, ...more });
const app = (V, source, fields = {}, target = '/files') =>
  web(V, { volumes: [mount(source, target)], ...fields });
const after = (name, condition = 'service_completed_successfully') => ({
  depends_on: { [name]: { condition, required: true } },
});
/** Each service with its code and its volumes, such as `web:1:b`. */
const running = ({ view }) =>
  servicesOfProject(view, 'shop')
    .filter((one) => one.desired === 'running')
    .map(({ name, spec }) =>
      [name, spec.environment?.V ?? [], ...(spec.volumes ?? []).map((one) => one.source)]
        .flat()
        .join(':'),
    )
    .sort()
    .join(' ');
const verdictOf = ({ isRefused, diagnostics }) =>
  isRefused ? 'refused' : `${diagnostics.length} warnings`;

const tmpfs = { driver_opts: { type: 'tmpfs', device: 'tmpfs' } };
const leftOut = { 'x-backup': false };
const redis = { image: 'redis' };
const kinds: Record<string, [any, string, string]> = {
  'plain files': [{}, 'web:1:b', '1 warnings'],
  SQLite: [{ found: 'file' }, 'web:1:b', '1 warnings'],
  'a tmpfs': [{ keys: tmpfs }, 'web:1:a', '0 warnings'],
  'files without a backup': [{ keys: leftOut }, 'web:1:a', '1 warnings'],
  'SQLite without a backup': [{ keys: leftOut, found: 'file' }, 'web:1:b', '1 warnings'],
  Redis: [{ fields: redis, target: '/data' }, 'web:1:a', '1 warnings'],
  'a name that suggests a database': [
    { fields: { image: 'mongo-api' }, target: '/data' },
    'web:1:b',
    '1 warnings',
  ],
  'a known server': [{ fields: { command: ['mongod'] } }, 'web:2:b', 'refused'],
  'a known server without a backup': [
    { fields: { command: ['mongod'] }, keys: leftOut },
    'web:2:b',
    'refused',
  ],
  'a volume with a dump': [{ keys: { 'x-backup': { dump: 'a', load: 'b' } } }, 'web:2:b', 'refused'],
  "a database's usual directory": [{ target: '/var/lib/mysql' }, 'web:2:b', 'refused'],
  "a database's files": [{ found: 'directory' }, 'web:2:b', 'refused'],
};
test.for(Object.entries(kinds))(
  'back to the former volume of %s',
  ([, [{ keys, fields, target, found }, afterRollback, ofPush]]) => {
    const [first, second] = [
      ['1', 'a'],
      ['2', 'b'],
    ].map(([V, key]) => fileOf({ web: app(V, key, fields, target), worker: web(V) }, keys, keys));
    const facts = written({ a: 1, b: late }, [], found);
    expect(verdictOf(worldAfter(first, second).up({ ...first, ...push, ...facts }))).toBe(ofPush);
    const world = worldAfter(first, second, { ...first, ...rollback, ...facts });
    expect(running(world)).toBe(`${afterRollback} worker:1`);
  },
);

test("a database's other volumes are plain files", () => {
  const [first, second] = ['a', 'b'].map((key) =>
    fileOf({ db: on('c', { volumes: [...on('c').volumes, mount(key, '/dumps')] }) }),
  );
  expect(
    verdictOf(worldAfter(first, second).up({ ...first, ...push, ...written({ a: 1, b: late }) })),
  ).toBe('1 warnings');
});

test('a kept mount outlasts any number of changes of settings, until code or settings name another volume', async () => {
  const reader = (key) => service({ volumes: [mount(key, '/www', { read_only: true })] });
  const file = (V, key) => fileOf({ web: app(V, key), proxy: reader(key) });
  const kept = () =>
    worldAfter(file('1', 'a'), file('2', 'b'), {
      ...file('1', 'a'),
      ...rollback,
      ...written({ a: 1, b: late }),
    });
  const world = kept();
  await fc.assert(
    fc.property(fc.nat(), (number) => {
      world.up({ ...file(`v${number}`, 'a'), ...settings });
      world.settle();
      expect(running(world)).toBe(`proxy:b web:v${number}:b`);
    }),
    { numRuns: 15 },
  );
  for (const [way, key] of [
    [settings, 'c'],
    [push, 'a'],
  ] as const) {
    const other = kept();
    other.up({ ...file('3', key), ...way, ...written({ a: 1, b: late }) });
    expect(running(other)).toBe(`proxy:${key} web:3:${key}`);
  }
});

test('after a restore, an unchanged deployment does not hide the restored files', () => {
  const [first, second] = [fileOf({ web: app('1', 'a') }), fileOf({ web: app('2', 'b') })];
  const world = worldAfter(first, second, { ...first, restoredFrom: 'a backup' });
  expect(verdictOf(world.up({ ...second, ...push, ...written({ a: 1, b: 2 }) }))).toBe('refused');
});

test('after a restore, an unchanged deployment does not drop a restored mount', () => {
  const [first, second] = [fileOf({ web: app('1', 'a') }), fileOf({ web: web('2') })];
  const restored = { ...first, restoredFrom: 'a backup' };
  const next = { ...second, ...push, ...written({ a: late }) };
  const result = worldAfter(first, second, restored).up(next);
  expect(verdictOf(result)).toBe('refused');
  expect(result.diagnostics[0].hint).toContain('flotilla compose -p shop rollback 2');
  expect(verdictOf(worldAfter(first, second, restored).up({ ...next, commit: undefined }))).toBe(
    '1 warnings',
  );
  // Here, the mount was there before the restore, so the user has removed it.
  expect(verdictOf(worldAfter(first, restored).up(next))).toBe('1 warnings');
});

test('a rollback removes an added service, unless it is a database or a database needs it', () => {
  const added = {
    caddy: app('2', 'a'),
    db: on('b', after('keys', 'service_started')),
    keys: app('2', 'c'),
  };
  const first = fileOf({ web: web('1') });
  const world = worldAfter(first, fileOf({ web: web('2'), ...added }));
  const { diagnostics } = world.up({ ...first, ...rollback, ...written({ a: late, b: late, c: late }) });
  expect(running(world)).toBe('db:b keys:2:c web:1');
  expect(diagnostics.map((one) => one.message.replace(/ hides.*/, ''))).toEqual([
    'removing service caddy',
    'service db stays as it is, because removing service db',
  ]);
});

test('if a database that stays makes a rollback impossible, the error says so, and how to go back', () => {
  const ports = [{ target: 5432, published: '5432', protocol: 'tcp' }];
  const first = fileOf({ tunnel: web('1', { ports }) });
  const world = worldAfter(first, fileOf({ db: on('b', { ports }) }));
  expect(world.up({ ...first, ...rollback, ...written({ b: late }) }).diagnostics).toContainEqual(
    expect.objectContaining({
      severity: 'error',
      message: expect.stringMatching(/both publish port 5432.*service db stays as it is/),
      hint: expect.stringContaining('flotilla compose -p shop rollback 1'),
    }),
  );
});

test.for([
  ['has both volumes', [mount('a'), mount('b', '/from', { read_only: true })], '1 warnings'],
  ['only has the former one', [mount('a')], 'refused'],
])('a database returns to its former volume after a one-off that %s', ([, volumes, expected]) => {
  const world = worldAfter(fileOf({ db: on('a') }), fileOf({ db: on('b') }));
  const next = fileOf({ db: on('a', after('copy')), copy: service({ volumes }) });
  const { isRefused, diagnostics } = world.up({ ...next, ...push, ...written({ a: 1, b: late }) });
  expect(
    verdictOf({
      isRefused,
      diagnostics: diagnostics.filter((one) => one.code === 'CLUSTER_DATA_HIDDEN'),
    }),
  ).toBe(expected);
});

const url = (password) => `pg://app:${password}@db/x`;
const afterDb = after('db', 'service_started');
test.for([
  [
    'sets the password',
    (one) => ({
      command: ['psql', `alter role app password '${one}'`],
      environment: { PGHOST: 'db', PGPASSWORD: 'root' },
    }),
    '1 warnings',
  ],
  ['runs a script in the database', () => afterDb, '1 warnings'],
  [
    "also has the admin's login",
    (one) => ({ environment: { A: url(one), B: 'pg://postgres:root@db' } }),
    '1 warnings',
  ],
  ['only has the rejected login', (one) => ({ environment: { A: url(one) }, ...afterDb }), 'refused'],
  ['only has the new password', (one) => ({ environment: { PGPASSWORD: one }, ...afterDb }), 'refused'],
  [
    'gets all variables, but not to the database',
    (one) => ({ environment: { A: one, B: 'root' } }),
    'refused',
  ],
  ['has nothing to do with the database', () => ({}), 'refused'],
])('a client with a rejected password waits for a one-off that %s', ([, fieldsOf, expected]) => {
  const file = (password) =>
    fileOf({
      db: on('a', { environment: { POSTGRES_PASSWORD: 'root' } }),
      step: service(fieldsOf(password)),
      web: web(url(password), after('step')),
    });
  const world = worldAfter(file('old'));
  const { isRefused, diagnostics } = world.up({ ...file('new'), ...push, ...written({}, ['db/app/0']) });
  expect(verdictOf({ isRefused, diagnostics })).toBe(expected);
});

test('a changed value only counts as a former password for a caller that tries it', () => {
  const file = (LOG_LEVEL) =>
    fileOf({ db: on('a'), web: service({ environment: { SMTP_USER: 'mail', LOG_LEVEL } }) });
  const { view } = worldAfter(file('info'), file('debug'));
  const db = servicesOfProject(view, 'shop').find((one) => one.name === 'db');
  expect(changedAccountsOf(view, db)).toEqual([]);
  expect(changedAccountsOf(view, db, { withGuesses: true })).toHaveLength(1);
});

const [dir, below] = ['/var/lib/postgresql/data', '/var/lib/postgresql/data/below'];
test.for([
  ["writes down its image's PGDATA", below, undefined, below, '0 warnings'],
  ["drops a PGDATA that is its image's", below, below, undefined, '0 warnings'],
  ['gets another PGDATA', dir, undefined, below, 'refused'],
  ["gets a PGDATA, and its image's is unknown", undefined, undefined, below, '1 warnings'],
])('a database %s', ([, dataDir, before, next, expected]) => {
  const file = (PGDATA) => ({
    ...fileOf({ db: on('a', { environment: PGDATA === undefined ? {} : { PGDATA } }) }),
    images: { db: { id: 'pg', digest: null } },
    imageCommands: { pg: { cmd: ['postgres'], volumes: [dir], dataDir } },
  });
  expect(verdictOf(worldAfter(file(before)).up({ ...file(next), ...push }))).toBe(expected);
});

test.for([
  ['example/mongo-api', { cmd: ['httpd'] }, true],
  ['team/prometheus-hooks', undefined, true],
  ['flask-redis', undefined, true],
  ['mongoku', { cmd: ['node', 'server.js'] }, true],
  ['mongo:8', undefined, false],
  ['bitnami/postgresql', { cmd: ['/run.sh'] }, false],
  ['example/mongo-api', { cmd: ['mongod'] }, false],
])('that %s with the command %j is a database is a guess: %s', ([image, imageCommand, isGuess]) => {
  expect(databaseOf({ projectName: 'shop', spec: service({ image }), imageCommand }).isGuess).toBe(
    isGuess,
  );
});

test.for([
  ['mongo-api', '/data', false],
  ['mongo-api', '/data/db', false],
  ['mongo', '/data/db', true],
])('two replicas of %s on a volume at %s are refused: %s', ([image, target, isRefused]) => {
  const file = fileOf({ api: service({ image, scale: 2, volumes: [mount('a', target)] }) });
  expect(worldAfter().up(file).isRefused).toBe(isRefused);
});

test.for([
  ['service_completed_successfully', false],
  ['service_started', true],
])(
  'two servers on one volume, with a service between them that waits for %s: refused is %s',
  ([condition, isRefused]) => {
    const file = fileOf({
      old: on('a'),
      step: service(after('old', condition)),
      db: on('a', after('step')),
    });
    expect(worldAfter().up(file).isRefused).toBe(isRefused);
  },
);

test('a rollback that has nothing left to do says why once', () => {
  const first = fileOf({ db: on('a') });
  const { diagnostics } = worldAfter(first, fileOf({ db: on('b') })).up({
    ...first,
    ...rollback,
    ...written({ a: 1, b: late }),
  });
  expect(diagnostics.map((one) => one.message.match(/stays as it is/g).length)).toEqual([1]);
});

test('a new volume one directory up gets a warning', () => {
  const next = fileOf({ db: on('b', { volumes: [mount('b', '/var/lib/postgresql')] }) });
  const { diagnostics } = worldAfter(fileOf({ db: on('a') })).up({ ...next, ...push });
  expect(diagnostics).toMatchObject([
    { message: expect.stringContaining('its data stays in volume shop_a') },
  ]);
});

test('after a restore or an upgrade, a rollback without former code offers no return to the former settings', () => {
  const file = (V) => fileOf({ db: on('a', { environment: { V } }) });
  const hintAfter = (...files) => {
    try {
      return rollbackTarget(worldAfter(...files).view, 'shop', null);
    } catch (error) {
      return error.hint;
    }
  };
  expect(hintAfter(file('1'))).toContain('compose -p shop rollback');
  expect(hintAfter({ ...file('1'), restoredFrom: 'a dump' })).not.toContain('rollback');
});
