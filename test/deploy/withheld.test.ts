import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { screen } from '../../src/deploy/mounts/withheld.ts';
import { directory } from './revisions/rig.ts';

function withheldOf(name: string) {
  const top = directory({});
  mkdirSync(dirname(join(top, name)), { recursive: true });
  writeFileSync(join(top, name), 'text');
  const envFiles = ['settings', 'settings.example'].map((one) => join(top, one));
  const { withheld } = screen(top, { databaseDirs: [join(top, 'cassandra')], envFiles });
  return withheld.map((one) => relative(top, one.path));
}

test.for(['.env', 'env.production', 'prod.env.local', 'app.env.bak', '.flaskenv', 'settings'])(
  'the env file %s is withheld',
  (name) => expect(withheldOf(name)).toEqual([name]),
);

test.for([
  'env.js',
  'env.py',
  '.env.d.ts',
  'app.env.ts',
  '.env.example',
  'settings.example',
  'cassandra/.gitkeep',
])('%s travels', (name) => expect(withheldOf(name)).toEqual([]));

test.for([
  ['cassandra/commitlog/1.log', 'cassandra'],
  ['lmdb/data.mdb', 'lmdb'],
  ['minio/.minio.sys/format.json', 'minio'],
])('%s makes %s a database as a whole', ([name, dir]) => {
  expect(withheldOf(name)).toEqual([dir]);
});
