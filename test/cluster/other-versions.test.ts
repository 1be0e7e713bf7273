import { expect, test } from 'vitest';
import { checkPostgresVersions } from '../../src/cluster/decide/harms/other-versions.ts';
import { postgresMajorOf } from '../../src/model/data/database-versions.ts';
import { deployment, service, World } from './world.ts';

const official = { entrypoint: ['docker-entrypoint.sh'], cmd: ['postgres'], env: ['PG_MAJOR=18'] };
const volumes = [{ type: 'volume', source: 'a', target: '/var/lib/postgresql/data' }];

test.for([
  ['the official image', {}, 'error'],
  ['that image under another name', { spec: { image: 'registry.example/db:3' } }, 'error'],
  ['an image that is built on it', { spec: { image: 'shop-db', build: { context: '.' } } }, 'error'],
  ['`compose up`', { more: { commit: undefined } }, 'warning'],
  ['the same version, whatever the tag says', { config: { env: ['PG_MAJOR=17'] } }, undefined],
  ['an image with another entrypoint', { config: { entrypoint: ['convert.sh'] } }, undefined],
  ['a service with another entrypoint', { spec: { entrypoint: ['convert.sh'] } }, undefined],
  ['a sidecar', { spec: { command: ['sleep', '1d'] } }, undefined],
  [
    'a server with its own directory',
    { spec: { environment: { PGDATA: `${volumes[0].target}/18` } } },
    undefined,
  ],
  ['a restore', { more: { restoredFrom: 'a backup' } }, undefined],
])('the files of PostgreSQL 17 meet %s', ([, { spec, config, more }, severity]) => {
  const image = { ...official, ...config };
  const given = {
    ...deployment(
      { db: service({ image: 'postgres:18', volumes, ...spec }) },
      { project: { volumes: { a: { name: 'shop_a' } } } },
    ),
    commit: 'abc',
    images: { db: { id: 'new', digest: null } },
    imageCommands: { new: { ...image, postgresMajor: postgresMajorOf(image) } },
    postgresVersions: new Map([['shop_a', [['.', '17']]]]),
    ...more,
  };
  expect(checkPostgresVersions(new World().view, given)[0]?.severity).toBe(severity);
});
