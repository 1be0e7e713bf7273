import { expect, test } from 'vitest';
import {
  decideRemove,
  decideRestart,
  decideStart,
  servicesToStart,
} from '../../src/cluster/decide/commands.ts';
import { deployed, down } from './shop.ts';
import { dependsOn, deployment, service, World } from './world.ts';

const services = {
  db: service({ healthcheck: { test: ['CMD', 'true'] } }),
  migrate: service(),
  web: service({
    depends_on: dependsOn({ db: 'service_healthy', migrate: 'service_completed_successfully' }),
  }),
};

function without(...names: string[]): World {
  const world = deployed(services);
  world.decide((view) => decideRemove(view, { ...down, services: names, isStopping: true }).changes);
  world.settle();
  return world;
}

const start =
  ({ view }: World, more = {}) =>
  () =>
    decideStart(view, { projectName: 'shop', services: [], ...more });

test('start fails without the container that has to be healthy first', () => {
  expect(start(without('db'))).toThrow('web is missing dependency db');
  expect(start(without('db'), { services: ['web'], isAlone: true })).not.toThrow();
});

test('start needs neither a job that was removed, nor what `up --no-deps` has left out', () => {
  expect(start(without('migrate'))).not.toThrow();
  expect(start(deployed(services, { options: { services: ['web'], noDeps: true } }))).not.toThrow();
});

test('start does not need a dependency that the file no longer has', () => {
  expect(start(deployed(services), { fileServices: ['web'] })).not.toThrow();
});

test('start fails if it has no container to start', () => {
  expect(start(without())).toThrow(/service "\w+" has no container to start/);
  expect(start(without('web'), { services: ['web'], fileServices: ['web'] })).toThrow(
    'service "web" has no container to start',
  );
});

test('start reaches the dependencies of a dependency whose containers were removed', () => {
  const needing = (name: string) => service({ depends_on: dependsOn({ [name]: 'service_started' }) });
  const world = deployed({ db: service(), api: needing('db'), web: needing('api') });
  world.decide((view) => decideRemove(view, { ...down, services: ['api'], isStopping: true }).changes);
  world.settle();
  const started = servicesToStart(world.view, { projectName: 'shop', services: ['web'] });
  expect(started.map((one) => one.name).sort()).toEqual(['db', 'web']);
});

test('a restart that waits for a node that is down does not hold back containers elsewhere', () => {
  const world = new World({ daemonVersion: '0.2.0' });
  world.join('node2', { daemonVersion: '0.2.0' });
  world.connectNetworks();
  const on = (name: string) => ({
    resources: {},
    placement: { constraints: [`node.hostname==${name}`] },
  });
  const depends_on = dependsOn({ db: 'service_started' }, { required: false });
  const web = service({ restart: 'always', deploy: on('n1'), depends_on });
  world.up(deployment({ db: service({ deploy: on('node2') }), web }));
  world.settle();
  const wait = () => Array.from({ length: 50 }, () => world.tick());
  world.cut('node2');
  wait();
  world.decide((view) => decideRestart(view, { ...down, services: [], withDependents: true }));
  wait();
  world.reboot();
  wait();
  expect(world.show()).toContain('web-1 running/running');
});
