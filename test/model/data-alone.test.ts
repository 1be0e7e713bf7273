import { expect, test } from 'vitest';
import { partIn } from '../../src/model/backups/data-alone.ts';

/** In: the key of each volume of the database, with its mount point. */
const shop = (mounts: Record<string, string>) =>
  ({
    name: 'shop',
    services: {
      db: {
        volumes: Object.entries(mounts).map(([source, target]) => ({ type: 'volume', source, target })),
      },
    },
    volumes: Object.fromEntries(Object.keys(mounts).map((key) => [key, { name: `shop_${key}` }])),
  }) as never;

test.for([
  [{ data: '/db' }, { data: '/db' }, 'shop_data'],
  [{ data: '/db' }, { data17: '/db' }, 'shop_data17'],
  [{ data: '/db/data' }, { data18: '/db' }, 'shop_data18'],
  [{ data: '/db', logs: '/logs' }, { logs: '/logs', data17: '/db' }, 'shop_data17'],
  [{ data: '/db', logs: '/logs' }, { logs: '/logs' }, undefined],
] as const)('the dump of a service with %j goes into one with %j as %s', ([before, now, name]) => {
  const part = { kind: 'volume', name: 'shop_data', dump: { service: 'db' } } as never;
  expect(partIn(shop(now), part, shop(before))?.name).toBe(name);
});

test.for([
  ['postgres:17', 'shop_next'],
  ['postgres:18', undefined],
])('the files of a volume that %s has left go to %s', ([image, name]) => {
  const [before, now] = [shop({ data: '/db' }), shop({ next: '/db' })];
  before.services.db.image = 'postgres:17';
  now.services.db.image = image;
  expect(partIn(now, { kind: 'volume', name: 'shop_data' }, before)?.name).toBe(name);
});
