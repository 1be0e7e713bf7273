import { expect, test } from 'vitest';
import { decideRestart, decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { serviceUpdate } from '../../src/cluster/decide/service-change.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import type { Service } from '../../src/model/project.ts';
import { deployed, events, stack } from './shop.ts';
import { dependsOn, deployment, service, type World } from './world.ts';

const web = { projectName: 'shop', services: ['web'], stopGraceMs: null };

function startsOf(world: World, command: () => unknown): string[] {
  const from = world.log.length;
  command();
  world.settle();
  return events(world, from).filter((one) => one.endsWith(' started'));
}

const withWeb = (image: string): typeof stack => ({
  ...stack,
  db: { ...stack.db, restart: 'always' },
  web: service({ image, restart: 'always', depends_on: dependsOn({ db: 'service_healthy' }) }),
});

/** `web` is running, and its database has become unhealthy. */
function withSickDatabase(): World {
  const world = deployed(withWeb('web:1'));
  world.behaviours['db'] = { health: 'unhealthy' };
  world.settle();
  return world;
}

test('starting one container starts neither its dependencies nor their jobs', () => {
  const world = deployed();
  world.decide((view) => decideStop(view, { ...web, services: [] }));
  world.settle();
  expect(
    startsOf(world, () => world.decide((view) => decideStart(view, { ...web, isAlone: true }).changes)),
  ).toEqual(['shop-web-1 started']);
});

const newWeb: Service = withWeb('web:2').web;

test.for<[string, (world: World) => unknown]>([
  [
    'up --no-deps',
    (world) => world.up(deployment(withWeb('web:2'), { options: { services: ['web'], noDeps: true } })),
  ],
  [
    'service update',
    (world) =>
      world.up(serviceUpdate(world.view, { ...web, serviceName: 'web', spec: newWeb, isForced: false })),
  ],
  [
    'start CONTAINER',
    (world) => {
      world.decide((view) => decideStop(view, web));
      world.settle();
      world.decide((view) => decideStart(view, { ...web, isAlone: true }).changes);
    },
  ],
  [
    'restart CONTAINER',
    (world) => {
      world.decide((view) => decideStop(view, web));
      world.settle();
      world.decide((view) => decideRestart(view, { ...web, withDependents: false }));
    },
  ],
])('`%s` ignores the state of dependencies, and the next reboot does not', ([, command]) => {
  const world = withSickDatabase();
  expect(startsOf(world, () => command(world))).toEqual(['shop-web-1 started']);
  expect(judgeGoal(world.view, { ...web, goal: 'started' }).kind).toBe('reached');
  expect(startsOf(world, () => world.reboot())).toEqual(['shop-db-1 started']);
});

test('`up --no-deps` keeps the order between the services that it names', () => {
  const world = withSickDatabase();
  const options = { services: ['db', 'web'], noDeps: true };
  expect(startsOf(world, () => world.up(deployment(withWeb('web:2'), { options })))).toEqual([]);
});
