import { describe, expect, test } from 'vitest';
import { decideStop } from '../../src/cluster/decide/commands.ts';
import { doubtStatuses } from '../../src/cluster/decide/node-health.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { dependsOn, deployment, node, service, World } from './world.ts';
import { deployed, events, stack } from './shop.ts';

describe('after a reboot', () => {
  test('containers restart by their policy, in dependency order; completed jobs stay completed', () => {
    const policy = { restart: 'unless-stopped' };
    const world = deployed({
      db: service({ ...stack.db, ...policy }),
      migrate: stack.migrate,
      web: service({ ...stack.web, ...policy }),
      loose: service(),
    } as never);
    const before = world.log.length;
    world.reboot();
    world.settle();
    expect(events(world, before)).toEqual(['reboot', 'shop-db-1 started', 'shop-web-1 started']);
    expect(world.task('shop-loose-1')).toMatchObject({ desired: 'stopped' });
    expect(world.task('shop-migrate-1')).toMatchObject({ isDone: true });
  });

  test('a container starts that a full disk has kept from restarting', () => {
    const world = deployed({ web: service({ restart: 'unless-stopped' }) } as never);
    const task = world.task('shop-web-1');
    const error = { code: 'OS_DISK_FULL', message: 'the disk is full' };
    world.decide(() => [patch(task, { status: { ...task.status, state: 'exited', error } })]);
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'running', status: { state: 'running' } });
  });

  // compose#10859, #11872: `web` started before `db`, because only the job was between them.
  test('instead of a completed job, its dependencies are waited for', () => {
    const policy = { restart: 'always' };
    const web = service({
      ...policy,
      depends_on: dependsOn({ migrate: 'service_completed_successfully' }),
    });
    const world = deployed({
      db: service({ ...stack.db, ...policy }),
      migrate: stack.migrate,
      web,
    } as never);
    world.behaviours['db'] = { health: 'starting' };
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'prepared' });
    world.behaviours['db'] = { health: 'healthy' };
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'running', status: { state: 'running' } });
    expect(world.task('shop-migrate-1')).toMatchObject({ isDone: true });
  });

  // Docker's manual: a container that was stopped by hand is started again with the daemon if its policy is
  // `always`.
  test.for([
    ['always', 'running'],
    ['unless-stopped', 'exited'],
    ['no', 'exited'],
  ] as const)('a service that was stopped, with restart: %s, is %s', ([restart, state]) => {
    const world = deployed({ web: service({ restart }) } as never);
    world.decide((view) =>
      decideStop(view, { projectName: 'shop', services: ['web'], stopGraceMs: null }),
    );
    world.settle();
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')?.status.state).toBe(state);
  });

  // A restore stops the services, and creates their containers before it exchanges the data.
  test('a container that is being replaced does not start its stopped service', () => {
    const world = deployed({ web: service({ restart: 'always' }) });
    world.decide((view) =>
      decideStop(view, { projectName: 'shop', services: ['web'], stopGraceMs: null }),
    );
    world.settle();
    const next = { web: service({ restart: 'always', command: ['other'] }) };
    world.up(deployment(next, { options: { noStart: true } }));
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'stopped', status: { startedMs: null } });
  });

  test('a stop that the node had not carried out before is not undone by restart: always', () => {
    const world = deployed({ web: service({ restart: 'always' }) } as never);
    world.decide((view) =>
      decideStop(view, { projectName: 'shop', services: ['web'], stopGraceMs: null }),
    );
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'stopped', status: { state: 'exited' } });
  });

  test('a service fails, instead of waiting for ever, if the job that it needs was interrupted', () => {
    const world = new World();
    const web = service({ depends_on: dependsOn({ migrate: 'service_completed_successfully' }) });
    world.up(deployment({ migrate: service(), web }));
    world.settle();
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')?.status.error?.message).toContain('was interrupted');
  });

  test('a container that was only created is not started', () => {
    const world = deployed({ web: service({ restart: 'always' }) } as never, {
      options: { noStart: true },
    });
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'stopped', status: { startedMs: null } });
  });

  test('healthy conditions are checked again', () => {
    const policy = { restart: 'always' };
    const world = deployed({
      db: service({ ...stack.db, ...policy }),
      web: service({ ...policy, depends_on: dependsOn({ db: 'service_healthy' }) }),
    } as never);
    world.behaviours['db'] = { health: 'starting' };
    world.reboot();
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'prepared' });
    world.behaviours['db'] = { health: 'healthy' };
    world.settle();
    expect(world.task('shop-web-1')).toMatchObject({ desired: 'running', status: { state: 'running' } });
  });
});

test('after a power cut of the whole cluster, a service waits until the node of its dependency is back', () => {
  const world = new World();
  world.join('node2');
  const on = (name: string) => ({
    network_mode: 'none',
    restart: 'always',
    deploy: { resources: {}, placement: { constraints: [`node.hostname==${name}`] } },
  });
  world.up(
    deployment({
      db: service({ ...stack.db, ...on('node2') }),
      web: service({ ...on(node.hostname), depends_on: dependsOn({ db: 'service_healthy' }) }),
    }),
  );
  world.behaviours['db'] = { health: 'healthy' };
  world.settle();
  // The manager was off, too, and does not know yet that the database is gone.
  world.decide((view) => doubtStatuses(view, { nodeId: node.nodeId, bootId: 'next' }));
  world.cut('node2');
  world.reboot();
  world.settle();
  expect(world.task('shop-web-1')?.status).toMatchObject({
    state: 'prepared',
    error: { message: expect.stringContaining('node2, which has not returned yet') },
  });
  world.comeBack('node2');
  world.settle();
  expect(world.task('shop-web-1')?.status).toMatchObject({ state: 'running', error: null });
  // A leader that was only restarted has no doubts.
  expect(doubtStatuses(world.view, { nodeId: node.nodeId, bootId: world.bootId })).toEqual([]);
});
