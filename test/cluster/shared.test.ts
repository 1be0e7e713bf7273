import { describe, expect, test } from 'vitest';
import { decideDown, heldBack } from '../../src/cluster/decide/commands.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { Network, Project } from '../../src/model/project.ts';
import { deployment, service, World } from './world.ts';

// A network or volume that other applications use is neither deleted nor taken away from their containers.
const own: Partial<Project> = {
  networks: { web: { name: 'shared-web', ipam: {} } },
  volumes: { data: { name: 'shared-data' } },
};
const external: Partial<Project> = {
  networks: { web: { name: 'shared-web', external: true, ipam: {} } },
  volumes: { data: { name: 'shared-data', external: true } },
};
const both = service({
  networks: { web: null },
  volumes: [{ type: 'volume', source: 'data', target: '/data' }],
});
const down = (projectName: string, removeVolumes: boolean): Parameters<typeof decideDown>[1] => ({
  projectName,
  services: [],
  stopGraceMs: null,
  removeVolumes,
  removeOrphans: false,
  fileServices: null,
});

function sharing(): World {
  const world = new World();
  world.up(deployment({ db: both }, { name: 'owner', project: own }));
  world.up(deployment({ app: both }, { name: 'user', project: external }));
  world.settle();
  return world;
}

function names(world: World, kind: 'network' | 'volume'): string[] {
  return allOf(world.view, kind).map((one) => `${one.name} ${one.desired}`);
}

describe('`down -v` while other applications use the network and the volume', () => {
  test.for(['running', 'stopped'] as const)(
    'finishes, keeps both, and reports who uses them: %s',
    (state) => {
      const world = sharing();
      if (state === 'stopped') {
        world.decide(() =>
          allOf(world.view, 'service')
            .filter((one) => one.projectName === 'user')
            .map((one) => ({ kind: 'put', object: { ...one, desired: 'stopped' }, ifVersion: null })),
        );
        world.settle();
      }
      const app = world.task('user-app-1');
      expect(
        heldBack(world.view, down('owner', true)).map((one) => `${one.code} ${one.message}`),
      ).toEqual([
        'CLUSTER_NETWORK_IN_USE network shared-web is still in use by user (app): it stays',
        'CLUSTER_VOLUME_IN_USE volume shared-data is still in use by user (app): it is kept',
      ]);
      world.decide((view) => decideDown(view, down('owner', true)));
      world.settle();
      expect(allOf(world.view, 'project').map((one) => one.name)).toEqual(['user']);
      expect([names(world, 'network'), names(world, 'volume')]).toEqual([
        ['shared-web present'],
        ['shared-data present'],
      ]);
      expect(world.task('user-app-1')).toEqual(app);
      // Nor later, when the other application is removed.
      world.decide((view) => decideDown(view, down('user', true)));
      world.settle();
      expect([names(world, 'network'), names(world, 'volume')]).toEqual([
        ['shared-web present'],
        ['shared-data present'],
      ]);
      world.decide((view) => decideDown(view, down('owner', true)));
      world.settle();
      expect([names(world, 'network'), names(world, 'volume')]).toEqual([[], []]);
    },
  );

  test('without -v, the volume is not mentioned', () => {
    expect(heldBack(sharing().view, down('owner', false)).map((one) => one.code)).toEqual([
      'CLUSTER_NETWORK_IN_USE',
    ]);
  });

  test('an `up` during the removal of the volume cancels the removal', () => {
    const world = new World();
    world.up(deployment({ db: both }, { name: 'owner', project: own }));
    world.settle();
    world.decide((view) => decideDown(view, down('owner', true)));
    world.up(
      deployment({ app: service({ volumes: both.volumes ?? [] }) }, { name: 'user', project: external }),
    );
    world.settle();
    expect(names(world, 'volume')).toEqual(['shared-data present']);
  });
});

describe('changing the definition of a network that other applications use', () => {
  const changed = (fields: Partial<Network>): Partial<Project> => ({
    ...own,
    networks: { web: { name: 'shared-web', ipam: {}, ...fields } },
  });

  test('labels are changed in place, without recreating containers', () => {
    const world = sharing();
    const before = allOf(world.view, 'task').map((one) => one.containerId);
    expect(
      world.up(deployment({ db: both }, { name: 'owner', project: changed({ labels: { a: 'b' } }) }))
        .isRefused,
    ).toBe(false);
    world.settle();
    expect(allOf(world.view, 'task').map((one) => one.containerId)).toEqual(before);
    expect(allOf(world.view, 'network').map((one) => one.labels['a'])).toEqual(['b']);
  });

  test('other changes are rejected while the network is in use', () => {
    const world = sharing();
    const wanted = deployment(
      { db: both },
      { name: 'owner', project: changed({ ipam: { config: [{ subnet: '10.7.0.0/24' }] } }) },
    );
    expect(world.up(wanted).diagnostics).toMatchObject([
      {
        severity: 'error',
        code: 'CLUSTER_NETWORK_IN_USE',
        path: 'networks.web',
        message: expect.stringContaining('user (app)'),
      },
    ]);
    expect(allOf(world.view, 'network')).toHaveLength(1);
    world.decide((view) => decideDown(view, down('user', false)));
    world.settle();
    expect(world.up(wanted).isRefused).toBe(false);
    world.settle();
    expect(allOf(world.view, 'network').map((one) => one.subnet)).toEqual(['10.7.0.0/24']);
  });
});

test('after `down`, `down -v SERVICE` names the volumes that stay, unless others use them', () => {
  const world = sharing();
  const warningsAfterDown = (projectName: string, removeVolumes: boolean): string[] => {
    world.decide((view) => decideDown(view, down(projectName, false)));
    world.settle();
    const options = { ...down('owner', removeVolumes), services: ['db'], fileServices: ['db'] };
    expect(decideDown(world.view, options)).toEqual([]);
    return heldBack(world.view, options).map((one) => one.message);
  };
  expect(warningsAfterDown('owner', true)).toEqual([]);
  expect(warningsAfterDown('user', false)).toEqual([]);
  expect(warningsAfterDown('user', true)).toEqual([
    expect.stringMatching(/^volume shared-data stays: .* flotilla volume rm shared-data$/),
  ]);
});
