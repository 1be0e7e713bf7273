import { expect, test } from 'vitest';
import { underName } from '../../src/model/backups/rehearsal.ts';
import { needsOf } from '../../src/model/confine/needs.ts';
import { fc } from '../property.ts';

const part = (fields = {}) => ({
  kind: 'volume',
  name: 'shop_db',
  origin: '1',
  sizeBytes: 10e6,
  ...fields,
});

const bind = (source: string, fields = {}) => ({ type: 'bind', source, target: '/t', ...fields });
const reaching = {
  container_name: 'front',
  ports: [{ target: 80, published: '80' }],
  'x-ingress': [{ host: 'shop.test', port: 80 }],
  labels: { 'traefik.enable': 'true' },
  network_mode: 'host',
  pid: 'container:shop-db-1',
  networks: { proxy: { ipv4_address: '172.30.0.2' } },
  volumes_from: ['container:shop-db-1'],
  triggers: { schedule: [{ cron: '* * * * *' }] },
  volumes: [
    { type: 'volume', source: 'db', target: '/db' },
    bind('/srv/files'),
    bind('/srv/files/public', { read_only: true }),
    bind('/srv/left-out'),
    bind('/var/run/docker.sock', { read_only: true }),
  ],
};
const copyOf = (service: object) =>
  underName(
    {
      deployment: {
        project: {
          name: 'shop',
          services: { web: { image: 'web', ...service } },
          networks: {
            proxy: { name: 'proxy', external: true, ipam: { config: [{ subnet: '172.30.0.0/16' }] } },
          },
          volumes: {
            db: { name: 'fixed', external: true, driver_opts: { type: 'nfs', device: ':/db' } },
          },
          secrets: { key: { name: 'key', external: true } },
        },
        loadedFrom: {},
      },
      images: {},
      external: { secret: [{ name: 'key', dataBase64: 'eA==' }], config: [] },
      parts: [part({ name: 'fixed' }), part({ kind: 'path', name: '/srv/files' })],
    },
    'copy',
  ).backup;

test('a copy needs nothing that is not its own, whatever the original uses', async () => {
  await fc.assert(
    fc.property(fc.subarray(Object.entries(reaching)), (keys) => {
      const { project } = copyOf(Object.fromEntries(keys)).deployment;
      expect(
        needsOf(project).filter((one) => one.kind !== 'image' && !one.value.startsWith('copy_')),
      ).toEqual([]);
      expect(project.services.web.triggers?.schedule).toBeUndefined();
    }),
  );
});

test('a copy gets the paths and the external secrets of the original as its own', () => {
  const { deployment, parts } = copyOf(reaching);
  expect(parts.map((one) => `${one.kind} ${one.name}`)).toEqual([
    'volume copy_fixed',
    'volume copy_restored-path-1',
  ]);
  expect(deployment.project.services.web.volumes).toMatchObject([
    { source: 'db' },
    { source: 'restored-path-1', read_only: false },
    { source: 'restored-path-1', read_only: true, volume: { subpath: 'public' } },
  ]);
  expect([deployment.secretData, deployment.loadedFrom]).toEqual([{ key: 'eA==' }, undefined]);
});
