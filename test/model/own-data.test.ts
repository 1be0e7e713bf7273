import { expect, test } from 'vitest';
import { isWithin } from '../../src/base/absolute-path.ts';
import { ownDataPlaces } from '../../src/model/data/find-own-data.ts';
import { databasesInMemory, serverFilesIn } from '../../src/model/data/database-server.ts';
import { publicDatabase } from '../../src/model/data/public-database.ts';
import { fc } from '../property.ts';

const image = {
  '/': ['bin'],
  '/app': ['main.js'],
  '/app/public': ['site.css'],
  '/code': ['README.md', 'shop'],
  '/code/shop': ['main.py'],
  '/data': [],
  '/etc': [],
};
const placesOf = (files: string[], named: string[] = []) =>
  ownDataPlaces({
    files,
    named,
    headOf: (file) => (file.endsWith('rows') ? 'SQLite format 3' : 'text'),
    namesInImage: (dir) => image[dir] ?? null,
  });

test.for([
  ['/app/var/rows /app/var/rows-wal', 'directory /app/var'],
  ['/app/shop.db /app/shop.db-wal', 'file /app/shop.db'],
  ['/app/public/uploads/2026/a /app/public/uploads/b.js', 'directory /app/public/uploads'],
  ['/app/photos/1/a.jpg /app/photos/2/a.jpg', 'directory /app/photos'],
  ['/data/note /data/more/rows', 'directory /data'],
  ['/etc/todo/rows /etc/todo.json', 'directory /etc/todo'],
  ['/app/temp/data/tasks.json', 'directory /app/temp'],
  ['/app/tmp/db.sqlite3', 'directory /app/tmp'],
  ['/app/tmp/uploads/a /app/tmp/a.png', 'directory /app/tmp/uploads'],
  ['/app/www/app.css /app/www/uploads/a.jpg', 'directory /app/www/uploads'],
  ['/app/invoices/shipping-manifest.pdf', 'directory /app/invoices'],
  ['/code/shop.db', 'file /code/shop.db'],
  ['/app/dist/main.js /app/dist/database/config.js', ''],
  ['/app/orders.csv', 'mixed /app'],
  [
    '/tmp/a.db /app/.next/cache/a.png /app/storage/logs/a.txt /app/a.log /root/.cache/rows /app/a.pid',
    '',
  ],
  ['/app/static/admin/a.css /app/static/img/a.png /app/config.json', 'unknown /app'],
  ['/app/invoices/1.xml /app/invoices/2026/2.svg', 'unknown /app/invoices'],
  ['/app/invoices/1.xml /app/invoices/1.pdf', 'directory /app/invoices'],
])('%s has the data "%s"', ([files, expected]) => {
  expect(
    placesOf(files.split(' '))
      .map(({ form, path, isUnknown }) => `${isUnknown ? 'unknown' : form} ${path}`)
      .join(),
  ).toBe(expected);
});

test('each database and each file of a named path is in a place', async () => {
  const dir = fc.array(fc.constantFrom('/app', '/public', '/uploads', '/data', '/x'), { maxLength: 3 });
  const file = fc
    .tuple(dir, fc.constantFrom('/rows', '/a.db', '/a.js', '/a.png', '/a.log'))
    .map((one) => one.flat().join(''));
  await fc.assert(
    fc.property(fc.uniqueArray(file), (files) => {
      const places = placesOf(files, ['/x']);
      const isSaved = (one: string) =>
        places.some((place) =>
          place.form === 'directory' ? isWithin(place.path, one) : place.files.includes(one),
        );
      expect(files.filter((one) => /^\/x\/|rows$|\.db$/.test(one) && !isSaved(one))).toEqual([]);
    }),
  );
});

test.for([
  [{}, true],
  [{ ports: [{ target: 1, host_ip: '::' }] }, true],
  [{ ports: [{ target: 1, host_ip: '127.0.0.1' }] }, false],
  [{ 'x-public': true }, false],
  [{ image: 'mongo-express' }, false],
] as const)('a database with %j is public: %s', ([keys, isPublic]) => {
  expect(
    publicDatabase('db', {
      projectName: 'shop',
      spec: { image: 'mongo:8', ports: [{ target: 1 }], ...keys },
    }) !== null,
  ).toBe(isPublic);
});

test.for([
  [{ image: 'redis-demo-web', build: {} }, false],
  [{ image: 'team/mongoose-blog' }, false],
  [{ image: 'netcdf-viewer' }, false],
  [{ image: 'shop-backup-redis', build: {} }, false],
  [{ image: 'shop-redis-cache-2', build: {} }, true],
  [{ image: 'shop-redis:3f2a', build: {} }, true],
  [{ image: 'redis/redis-stack-server' }, true],
] as const)('%j counts as a database: %s', ([service, isDatabase]) => {
  expect(
    publicDatabase('one', { projectName: 'shop', spec: { ...service, ports: [{ target: 1 }] } }) !==
      null,
  ).toBe(isDatabase);
  expect(
    serverFilesIn({ projectName: 'shop', spec: service }, { source: 'files', target: '/data' }) !== null,
  ).toBe(isDatabase);
});

test('the server of an application that is named after a database is not a database', () => {
  const service = { image: 'node-postgres-server', build: {}, ports: [{ target: 1 }] };
  expect(publicDatabase('server', { projectName: 'node-postgres', spec: service })).toBeNull();
});

const pgdata = '/var/lib/postgresql/data';
test.for([
  [{ volumes: [{ source: 'memory', target: `${pgdata}/` }] }, ['db']],
  [{ tmpfs: [`${pgdata}:size=1g`] }, ['db']],
  [{ volumes: [{ source: 'disk', target: pgdata }], tmpfs: ['/tmp'] }, []],
  [{ volumes: [{ source: 'accepted', target: pgdata }] }, []],
  [{ image: 'redis', tmpfs: ['/data'] }, []],
] as const)('with %j, the databases in memory are %j', ([keys, names]) => {
  const memory = { driver_opts: { type: 'tmpfs' } };
  const volumes = { memory, disk: {}, accepted: { ...memory, 'x-backup': false } };
  expect(
    databasesInMemory({ name: 'shop', services: { db: { image: 'postgres', ...keys } }, volumes }),
  ).toEqual(names);
});
