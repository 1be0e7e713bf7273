import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { tagFor, upgradeWayOf } from '../../src/model/data/database-versions.ts';
import { withDatabaseImage, withDatabasesOf } from '../../src/spec/print/edit-databases.ts';
import { fc } from '../property.ts';

const image = (version) => ({
  tag: 'latest',
  environment: { PG_VERSION: version, MARIADB_VERSION: version },
});

test.for([
  ['postgres', '17.5-1.pgdg130+1', '17.10-1.pgdg13+1', 'in-place'],
  ['postgres', '17.5-1.pgdg120+1', '17.6-1.pgdg13+1', 'dump'],
  ['postgres', '17.5', '17.6-1.pgdg13+1', 'dump'],
  ['postgres', undefined, undefined, 'dump'],
  ['mariadb', '1:10.11.9+maria~ubu2204', '1:11.4.5+maria~ubu2404', 'in-place'],
  ['mariadb', '1:11.8.1+maria~ubu2404', '1:11.4.5+maria~ubu2404', 'backwards'],
  ['mariadb', '1:11.4.5+maria~ubu2404', '1:11.4.3+maria~ubu2404', 'in-place'],
])('%s from %s to %s: %s', ([kind, from, to, way]) => {
  expect(upgradeWayOf(kind, image(from), image(to))).toBe(way);
});

test('PostgreSQL never opens the files of another major version', async () => {
  const version = fc.tuple(fc.integer({ min: 10, max: 19 }), fc.nat(30));
  await fc.assert(
    fc.property(version, version, (from, to) => {
      fc.pre(from[0] !== to[0]);
      const way = upgradeWayOf('postgres', image(from.join('.')), image(to.join('.')));
      expect(way).toBe(from[0] < to[0] ? 'dump' : 'backwards');
    }),
  );
});

test('a version keeps the variant of the tag, unless it has its own', () => {
  expect([tagFor('18', '17-trixie'), tagFor('18', '17'), tagFor('18-forky', '17-trixie')]).toEqual([
    '18-trixie',
    '18',
    '18-forky',
  ]);
});

test('an upgrade and its restore keep the syntax of mounts and variables', () => {
  const text = `services:
  db:
    image: postgres:17
    environment: [A=b]
    volumes: [{type: volume, source: a, target: /var/lib/postgresql/data}, "/wal:/wal:ro"]
`;
  const next = withDatabaseImage(text, {
    database: 'postgres',
    image: 'postgres:18',
    target: '/var/lib/postgresql',
  });
  expect(parse(next)).toEqual(parse(text.replace('17', '18').replace('/data', '')));
  expect(parse(withDatabasesOf(next.replace('A=b', 'A=b, PGDATA=/x'), text))).toEqual(parse(text));
});

test('the tag of pgvector keeps its form, and the tag of a series is not older than its versions', () => {
  expect([tagFor('18', 'pg17'), tagFor('18', 'pg17-trixie')]).toEqual(['pg18', 'pg18-trixie']);
  const wayTo = (tag) =>
    upgradeWayOf('redis', { environment: {}, tag: '8.2' }, { environment: {}, tag });
  expect(['8', '8.0', '7'].map(wayTo)).toEqual(['in-place', 'backwards', 'backwards']);
});
