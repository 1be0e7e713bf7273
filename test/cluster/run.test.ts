import { describe, expect, test } from 'vitest';
import { decideDown, decideStop } from '../../src/cluster/decide/commands.ts';
import { decideRename } from '../../src/cluster/decide/rename.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { decideRemoveTask } from '../../src/manager/control.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import type { Service } from '../../src/model/project.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { dependsOn, deployment, service, World } from './world.ts';

const run = { of: null, isAutoRemoved: false, hasInputOnce: false };

/** What `flotilla run --name NAME` deploys. */
function standalone(
  id: string,
  name: string,
  more: { readonly isAutoRemoved?: boolean; readonly spec?: Partial<Service> } = {},
): Deployment {
  const spec = service({ container_name: name, networks: {}, ...more.spec });
  return {
    ...deployment({ [name]: spec }, { name: standaloneProject(id) }),
    run: { ...run, isAutoRemoved: more.isAutoRemoved === true, service: name },
  };
}
const names = (world: World): string[] =>
  allOf(world.view, 'task').map((one) => `${one.containerName} ${one.status.state}`);
const down: Parameters<typeof decideDown>[1] = {
  projectName: 'shop',
  services: [],
  stopGraceMs: null,
  removeVolumes: false,
  removeOrphans: false,
  fileServices: ['web'],
};

describe('a standalone container', () => {
  test('is not listed as a project, and releases its name as soon as its removal starts', () => {
    const world = new World();
    world.up(standalone('a', 'box'));
    world.settle();
    expect([names(world), allOf(world.view, 'project')]).toEqual([['box running'], []]);
    expect(world.up(standalone('b', 'box')).diagnostics[0]).toMatchObject({
      code: 'CLUSTER_NAME_IN_USE',
      message: expect.stringContaining('taken by another container'),
      hint: expect.stringContaining('flotilla rm -f box'),
    });
    const projectName = standaloneProject('a');
    world.decide((view) => decideDown(view, { ...down, projectName, fileServices: null }));
    expect(world.up(standalone('b', 'box')).isRefused).toBe(false);
    world.settle();
    expect(names(world)).toEqual(['box running']);
    expect(allOf(world.view, 'task')[0]?.projectName).toBe(standaloneProject('b'));
  });

  test('with --rm is removed when it exits or is stopped, not earlier', () => {
    const world = new World();
    world.up(standalone('a', 'box', { isAutoRemoved: true }));
    world.settle();
    expect(names(world)).toEqual(['box running']);
    const scope = { projectName: standaloneProject('a'), services: ['box'], stopGraceMs: null };
    world.decide((view) => decideStop(view, scope));
    world.settle();
    expect([names(world), allOf(world.view, 'service')]).toEqual([[], []]);
  });

  test('can be renamed together with its service; a container of an application stays in its service', () => {
    const world = new World();
    world.up(standalone('a', 'box'));
    world.up(deployment({ web: service() }));
    world.settle();
    const idOf = (name: string): string => world.task(name)?.containerId ?? '';
    world.decide((view) => decideRename(view, idOf('box'), 'crate'));
    expect(world.task('crate')).toMatchObject({ serviceName: 'crate' });
    expect(() => decideRename(world.view, idOf('crate'), 'shop-web-1')).toThrow('used by');
    world.decide((view) => decideRename(view, idOf('shop-web-1'), 'site'));
    world.settle();
    expect(world.task('site')).toMatchObject({ projectName: 'shop', serviceName: 'web' });
    world.join('n2');
    expect(() => decideRename(world.view, idOf('site'), 'page')).toThrow('is set by');
  });
});

test('a container that is removed from a node that is down releases its name and port for others', () => {
  const world = new World();
  for (const name of ['node2', 'node3']) world.join(name);
  world.connectNetworks();
  const boxOn = (nodeId: string): Partial<Service> => ({
    ports: [{ target: 80, published: '8099' }],
    deploy: { resources: {}, placement: { constraints: [`node.id==${nodeId}`] } },
  });
  world.up(standalone('a', 'box', { spec: boxOn('node2') }));
  world.settle();
  const { id = '' } = world.task('box') ?? {};
  world.cut('node2');
  world.settle();
  world.decide((view) =>
    decideRemoveTask(view, id, { volumes: false, stopGraceMs: 0 }, world.idGenerator),
  );
  world.settle();
  expect(world.up(standalone('b', 'box', { spec: boxOn('node3') })).diagnostics).toEqual([]);
  world.settle();
  expect(world.task('box')).toMatchObject({ nodeId: 'node3', status: { state: 'running' } });
  world.comeBack('node2');
  world.settle();
  expect(allOf(world.view, 'service')).toHaveLength(1);
  expect(names(world)).toEqual(['box running']);
});

test('`up --remove-orphans` removes the one-off containers that have exited', () => {
  const world = new World();
  const file = { web: service() };
  for (const name of ['web-run-1', 'web-run-2']) {
    const services = { ...file, [name]: service({ container_name: name }) };
    world.up({
      ...deployment(services, { options: { services: [name] } }),
      run: { ...run, of: 'web', service: name },
    });
  }
  world.settle();
  world.decide((view) =>
    decideStop(view, { projectName: 'shop', services: ['web-run-1'], stopGraceMs: null }),
  );
  world.settle();
  expect(names(world).sort()).toEqual(['web-run-1 exited', 'web-run-2 running']);
  world.up(deployment(file, { options: { removeOrphans: true } }));
  world.settle();
  expect(names(world).sort()).toEqual(['shop-web-1 running', 'web-run-2 running']);
});

test('a one-off container is no orphan for `up`, is not stopped by `stop`, and is removed by `down`', () => {
  const world = new World();
  const file = { web: service() };
  world.up(deployment(file));
  const oneOff = deployment(
    { ...file, 'web-run-1': service({ container_name: 'shop-web-run-1' }) },
    { options: { services: ['web-run-1'] } },
  );
  world.up({ ...oneOff, run: { ...run, of: 'web', service: 'web-run-1' } });
  world.settle();
  expect(world.up(deployment(file)).diagnostics).toEqual([]);
  world.decide((view) => decideStop(view, { projectName: 'shop', services: [], stopGraceMs: null }));
  world.settle();
  expect(names(world).sort()).toEqual(['shop-web-1 exited', 'shop-web-run-1 running']);
  world.decide((view) => decideDown(view, down));
  world.settle();
  expect(names(world)).toEqual([]);
});

test.for([
  ['`up --remove-orphans`', {}, []],
  ['the editor', { source: [] }, ['shop-web-run-1 exited']],
  ['a push', { commit: 'c'.repeat(40) }, ['shop-web-run-1 exited']],
])('a one-off container that has exited is only removed on request: %s', ([, origin, left]) => {
  const world = new World();
  world.behaviours['web-run-1'] = { exits: 0 };
  const file = { web: service() };
  world.up(deployment(file));
  const oneOff = deployment(
    { ...file, 'web-run-1': service({ container_name: 'shop-web-run-1' }) },
    { options: { services: ['web-run-1'] } },
  );
  world.up({ ...oneOff, run: { ...run, of: 'web', service: 'web-run-1' } });
  world.settle();
  world.up({ ...deployment(file, { options: { removeOrphans: true } }), ...origin });
  world.settle();
  expect(names(world).sort()).toEqual(['shop-web-1 running', ...left]);
});

test('a container of `compose run` has no name of a service on its network', () => {
  const world = new World();
  const name = 'web-run-0123456789ab';
  world.up({
    ...deployment({ [name]: service({ container_name: 'once' }) }),
    run: { ...run, of: 'web', service: name },
  });
  world.settle();
  const { attachments, containerId } = world.task('once');
  expect(attachments[0].aliases).toEqual(['once', containerId.slice(0, 12)]);
});

test('a container of `compose run` also waits for what its running dependency needs', () => {
  const world = new World();
  const db = service({ healthcheck: { test: ['CMD', 'true'] } });
  const web = service({ depends_on: dependsOn({ db: 'service_healthy' }) });
  world.behaviours['db'] = { health: 'healthy' };
  world.up(deployment({ db, web }));
  world.settle();
  world.decide((view) => decideStop(view, { projectName: 'shop', services: ['db'], stopGraceMs: null }));
  world.settle();
  world.behaviours['db'] = { health: 'starting' };
  const once = service({ container_name: 'once', depends_on: dependsOn({ web: 'service_started' }) });
  world.up({ ...deployment({ db, web, once }), run: { ...run, of: 'test', service: 'once' } });
  world.settle();
  expect(world.task('once').status.state).toBe('prepared');
  world.behaviours['db'] = { health: 'healthy' };
  world.settle();
  expect(world.task('once').status.state).toBe('running');
});
