import { expect, test } from 'vitest';
import { decideRemove, decideStart, servicesToStart } from '../../src/cluster/decide/commands.ts';
import { deployed, down } from './shop.ts';
import { dependsOn, service, type World } from './world.ts';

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
