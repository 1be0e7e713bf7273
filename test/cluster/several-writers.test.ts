import { expect, test } from 'vitest';
import { programVersion } from '../../src/base/version.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { updateOrderOf } from '../../src/cluster/decide/update-config.ts';
import { deployment, service, World } from './world.ts';

const path = (source: string) => ({ volumes: [{ type: 'bind', source, target: '/data' }] });
const volume = { volumes: [{ type: 'volume', source: 'data', target: '/data' }] };
const two = { deploy: { replicas: 2, placement: {} } };
const startFirst = { deploy: { resources: {}, placement: {}, update_config: { order: 'start-first' } } };
const sharing = {
  deploy: { ...startFirst.deploy, update_config: { order: 'start-first', failure_action: 'rollback' } },
};
const overlap = 'with order: start-first, the old and the new container both write to';

test.for([
  [volume, startFirst, `${overlap} volume shop_data`],
  [{ ...volume, ...startFirst }, { command: ['new'] }, `${overlap} volume shop_data`],
  [{ ...volume, ...startFirst }, {}, null],
  [volume, sharing, null],
  [{ ...volume, image: 'postgres:15' }, sharing, `${overlap} volume shop_data`],
  [path('/srv/{{.Task.Slot}}'), startFirst, `${overlap} /srv/{{.Task.Slot}}`],
  [{ volumes: [{ ...volume.volumes[0], read_only: true }] }, startFirst, null],
  [
    volume,
    { 'x-autoscale': { max: 3, cpu: 70 } },
    'all containers that x-autoscale adds write to volume shop_data',
  ],
  [{ volumes: [{ ...path('/nfs').volumes[0], 'x-shared': true }] }, startFirst, `${overlap} /nfs`],
  [path('/srv/db'), two, '2 containers write to /srv/db'],
  [path('/srv/shop'), two, null],
  [{ ...path('/srv/shop/worker'), build: { context: '/srv/shop/worker' } }, two, null],
  [path('/srv/shop/data'), two, '2 containers write to /srv/shop/data'],
  [path('/srv/db-{{.Task.Slot}}'), two, null],
  [path('/var/run/docker.sock'), two, null],
  [volume, { deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } } }, null],
] as const)('a service with %j that gets %j is warned of: %s', ([mounts, change, warning]) => {
  const world = new World({ daemonVersion: programVersion });
  const decide = (more: object) =>
    decideStack(
      world.view,
      deployment(
        { db: service({ ...mounts, ...more }) },
        { project: { volumes: { data: { name: 'shop_data' } } } },
      ),
      world.idGenerator,
    );
  world.decide(() => decide({}).changes);
  const { diagnostics, isRefused } = decide(change);
  expect(isRefused).toBe(false);
  expect(
    diagnostics.filter((one) => one.code === 'CLUSTER_SEVERAL_WRITERS').map((one) => one.message),
  ).toEqual(warning === null ? [] : [`service db: ${warning}`]);
});

test.for([
  ['postgres:17', 'data', '/var/lib/postgresql/data', 'stop-first'],
  ['mariadb:11', 'data-{{.Task.Slot}}', '/var/lib/mysql', 'stop-first'],
  ['postgres:17', 'data-{{.Task.ID}}', '/var/lib/postgresql/data', 'start-first'],
  ['postgres:17', 'dumps', '/dumps', 'start-first'],
  ['redis:8', 'data', '/data', 'start-first'],
  ['shop', 'data', '/var/lib/mysql', 'start-first'],
])('with start-first, %s with the volume %s at %s gets %s', ([image, source, target, order]) => {
  const spec = service({ image, volumes: [{ type: 'volume', source, target }], ...startFirst });
  const db = { projectName: 'shop', name: 'db', spec };
  expect(updateOrderOf({ services: new Map() }, db, undefined, false).order).toBe(order);
});
