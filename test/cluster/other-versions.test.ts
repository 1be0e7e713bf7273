import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { compareChange } from '../../src/cluster/decide/harms/compare.ts';
import { postgresMajorOf } from '../../src/model/data/database-versions.ts';
import { deployment, service, World } from './world.ts';

const official = { entrypoint: ['docker-entrypoint.sh'], cmd: ['postgres'], env: ['PG_MAJOR=18'] };
const volumes = [{ type: 'volume', source: 'a', target: '/var/lib/postgresql/data' }];
const added = parse(readFileSync('src/init/templates/postgres.yaml', 'utf8')).services.db;
const afterStep = {
  depends_on: { step: { condition: 'service_completed_successfully', required: true } },
};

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
  ['a one-off that has the files first', { spec: afterStep, step: { volumes } }, 'warning'],
  ['a one-off without the files', { spec: afterStep, step: {} }, 'error'],
  [
    'a command that empties the directory',
    { spec: { command: ['sh', '-c', 'rm -r $PGDATA/*; exec postgres'] } },
    'warning',
  ],
  ['an added database, which first makes a certificate', { spec: { command: added.command } }, 'error'],
  ['a command with options', { spec: { command: ['postgres', '-N', '9'] } }, 'error'],
  ['a restore', { more: { restoredFrom: 'a backup' } }, undefined],
])('the files of PostgreSQL 17 meet %s', ([, { spec, config, more, step }, severity]) => {
  const image = { ...official, ...config };
  const given = {
    ...deployment(
      { db: service({ image: 'postgres:18', volumes, ...spec }), ...(step && { step: service(step) }) },
      { project: { volumes: { a: { name: 'shop_a' } } } },
    ),
    commit: 'abc',
    images: { db: { id: 'new', digest: null } },
    imageCommands: { new: { ...image, postgresMajor: postgresMajorOf(image) } },
    harmFacts: { postgresVersions: [['shop_a', [['.', '17']]]] },
    ...more,
  };
  expect(compareChange(new World().view, given).diagnostics[0]?.severity).toBe(severity);
});
