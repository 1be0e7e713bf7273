import { expect, test } from 'vitest';
import { isWithin } from '../../src/base/absolute-path.ts';
import {
  hostUsesOf,
  isWrittenData,
  readMounts,
  readsApiSocket,
} from '../../src/model/data/mount-kinds.ts';
import type { Mount } from '../../src/model/project.ts';
import { service } from '../cluster/world.ts';
import { fc } from '../property.ts';

/** In: `PATH` or `PATH:ro`. */
function bind(text: string): Mount {
  const [source, mode] = text.split(':');
  return { type: 'bind', source, target: '/m', read_only: mode === 'ro' };
}

/** Each mount belongs to a service of its own. */
function read(mounts: readonly Mount[], dir = '/srv/shop') {
  const services = Object.fromEntries(
    mounts.map((one, index) => [`s${index}`, service({ volumes: [one] })]),
  );
  return readMounts({ services }, dir);
}

test.for([
  ['/srv/shop/nginx.conf:ro', 'source'],
  ['/srv/shop/nginx.conf', 'project-data'],
  ['/srv/shop', 'project-data'],
  [
    '/srv/shop/data /srv/shop/data/a:ro /srv/shop:ro /srv/shop/database:ro',
    'project-data project-data project-data source',
  ],
  ['/srv/shop/../spool /srv/shopping:ro', 'data-elsewhere files-elsewhere'],
  ['/var/log/shop /run/media/disk/photos', 'data-elsewhere data-elsewhere'],
  [
    '/var/log /tmp /etc:ro /run/shop /var/run/docker.sock:ro /dev/ttyUSB0',
    'host host host host host host',
  ],
  ['/ /srv/shop/app.conf:ro', 'host source'],
  ['/etc/localtime:ro /proc:ro /sys/fs/cgroup /dev/null', 'everywhere everywhere everywhere everywhere'],
])('%s is read as %s', ([mounts, kinds]) => {
  expect(read(mounts.split(' ').map(bind)).map((one) => one.kind)).toEqual(kinds.split(' '));
});

test('volumes, memory and shared storage have kinds of their own', () => {
  const mounts: Mount[] = [
    { type: 'volume', source: 'db' },
    { type: 'volume' },
    { type: 'tmpfs' },
    { ...bind('/srv/shop/a'), 'x-shared': true },
  ];
  expect(read(mounts).map((one) => one.kind)).toEqual(['volume', 'volume', 'temporary', 'everywhere']);
});

test('a project may lie in a directory of the system, and an application may have none', () => {
  expect(read([bind('/etc/docker/shop/data')], '/etc/docker/shop')).toMatchObject([
    { kind: 'project-data' },
  ]);
  expect(read([bind('/srv/shop/data')], '')).toMatchObject([{ kind: 'data-elsewhere' }]);
});

test('what a container writes to /var/log is data, and what it writes to /run is not', () => {
  expect(['/var/log', '/var/log:ro', '/run/shop'].map(bind).map(isWrittenData)).toEqual([
    true,
    false,
    false,
  ]);
});

test("Docker's socket is told apart from other uses of the host", () => {
  const spec = service({
    volumes: ['/run/docker.sock', '/run/shop', '/srv/a'].map(bind),
    extra_hosts: ['h=host-gateway'],
  });
  expect(hostUsesOf(spec)).toEqual(['host-gateway', '/run/shop']);
  expect([spec, service({ use_api_socket: true }), service()].map(readsApiSocket)).toEqual([
    true,
    true,
    false,
  ]);
});

test('a path is data exactly if a writable one overlaps with it, in any order and spelling', async () => {
  const path = fc
    .array(fc.constantFrom('shop', 'shops', 'a', 'b'), { minLength: 1, maxLength: 3 })
    .map((parts) => `/srv/${parts.join('/')}`);
  const mounts = fc.array(
    fc.record({ path, isWritable: fc.boolean(), end: fc.constantFrom('', '/', '/x/..') }),
    { maxLength: 6 },
  );
  await fc.assert(
    fc.property(mounts, (all) => {
      const given = all.map((one) => bind(`${one.path}${one.end}${one.isWritable ? '' : ':ro'}`));
      const expected = all.map((one) => {
        const isData = all.some(
          (other) =>
            other.isWritable && (isWithin(one.path, other.path) || isWithin(other.path, one.path)),
        );
        if (isWithin('/srv/shop', one.path)) return isData ? 'project-data' : 'source';
        return isData ? 'data-elsewhere' : 'files-elsewhere';
      });
      expect(read(given).map((one) => one.kind)).toEqual(expected);
      expect(read(given.toReversed()).map((one) => one.kind)).toEqual(expected.toReversed());
    }),
  );
});
