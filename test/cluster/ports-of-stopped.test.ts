import { describe, expect, test } from 'vitest';
import { decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, service, World } from './world.ts';

// Stopped containers release their ports and reservations, as with Docker.
const published = (port: string): Partial<Service> => ({
  ports: [{ target: 80, published: port, protocol: 'tcp' }],
});
const all = (projectName: string): { projectName: string; services: string[]; stopGraceMs: null } => ({
  projectName,
  services: [],
  stopGraceMs: null,
});

function withStopped(fields: Partial<Service>): World {
  const world = new World();
  world.up(deployment({ web: service(fields) }, { name: 'a' }));
  world.settle();
  world.decide((view) => decideStop(view, all('a')));
  world.settle();
  world.up(deployment({ web: service(fields) }, { name: 'b' }));
  world.settle();
  return world;
}

function state(world: World, name: string): string {
  const task = world.task(`${name}-web-1`);
  return `${task?.status.state} ${task?.status.error?.code ?? ''}`.trim();
}

describe('a stopped application', () => {
  test('releases its port to another one, and waits for it when it is started again', () => {
    const world = withStopped(published('8095'));
    expect([state(world, 'a'), state(world, 'b')]).toEqual(['exited', 'running']);
    world.decide((view) => decideStart(view, all('a')).changes);
    world.settle();
    expect([state(world, 'a'), state(world, 'b')]).toEqual(['prepared CLUSTER_PORT_IN_USE', 'running']);
    expect(world.task('a-web-1')?.status.error?.message).toContain('b-web-1');
    world.decide((view) => decideStop(view, all('b')));
    world.settle();
    expect([state(world, 'a'), state(world, 'b')]).toEqual(['running', 'exited']);
  });

  test('gets another port from its range if its own is in use', () => {
    const world = withStopped(published('8095-8096'));
    world.decide((view) => decideStart(view, all('a')).changes);
    world.settle();
    expect([state(world, 'a'), state(world, 'b')]).toEqual(['running', 'running']);
    expect([
      world.task('a-web-1')?.ports[0]?.hostPort,
      world.task('b-web-1')?.ports[0]?.hostPort,
    ]).toEqual([8096, 8095]);
  });

  test('with several containers gets a new port for each if all of theirs are in use', () => {
    const world = withStopped({ ...published('8095-8100'), scale: 2 });
    world.decide((view) => decideStart(view, all('a')).changes);
    world.settle();
    const ports = allOf(world.view, 'task').map((one) => one.ports[0]?.hostPort);
    expect(new Set(ports).size).toBe(4);
  });

  test('releases its reserved resources', () => {
    expect(
      state(
        withStopped({
          deploy: { placement: {}, resources: { reservations: { memory: '6000000000' } } },
        }),
        'b',
      ),
    ).toBe('running');
  });
});

test('a container that has exited permanently also releases its port', () => {
  const world = new World();
  world.up(deployment({ web: service(published('8095')) }, { name: 'a' }));
  world.settle();
  world.behaviours['web'] = { exits: 1 };
  world.settle();
  world.behaviours['web'] = {};
  world.up(deployment({ web: service(published('8095')) }, { name: 'b' }));
  world.settle();
  expect([state(world, 'a'), state(world, 'b')]).toEqual(['exited', 'running']);
});
