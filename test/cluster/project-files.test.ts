import { describe, expect, test } from 'vitest';
import { versionChanges } from '../../src/cluster/decide/changed-fields.ts';
import { canUpdateInPlace } from '../../src/cluster/decide/live-update.ts';
import { nodeBindingOf } from '../../src/cluster/decide/node-bindings.ts';
import { deployedFilesOf } from '../../src/cluster/lower/project-files.ts';
import { allOf, servicesOfProject } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import { deployment, service, World } from './world.ts';

const mount = { type: 'bind', source: '/srv/shop/web', target: '/web', read_only: true } as const;

function shop(files: PreparedDeployment['files']): PreparedDeployment {
  return {
    ...deployment({
      web: service({
        volumes: [mount],
        network_mode: 'none',
        deploy: { replicas: 2, resources: {}, placement: {} },
      }),
      other: service({ network_mode: 'none' }),
    }),
    workingDir: '/srv/shop',
    nodeId: 'node1',
    ...(files === undefined ? {} : { files }),
  };
}

function filesOf(digest: string): PreparedDeployment['files'] {
  return { [mount.source]: { digest, parts: ['QQ==', 'Qg=='] } };
}

function cluster(): World {
  const world = new World();
  world.join('worker1');
  return world;
}

function nodesOf(world: World): (string | null)[] {
  return allOf(world.view, 'task')
    .filter((task) => task.serviceName === 'web')
    .map((task) => task.nodeId)
    .sort();
}

describe('files of the project that a service mounts read-only', () => {
  test('are sent to each node with a container that mounts them, in order', () => {
    const world = cluster();
    world.up(shop(filesOf('one')));
    world.settle();
    expect(nodesOf(world)).toEqual(['node1', 'worker1']);
    const [web] = assignmentOf(world.view, 'worker1').tasks.filter((one) => one.service.name === 'web');
    if (web === undefined) throw new Error('there is no task');
    const [files] = deployedFilesOf(web);
    expect(files?.parts.map((one) => one.dataBase64)).toEqual(['QQ==', 'Qg==']);
    const [placed] = servicesOfProject(world.view, 'shop').filter((one) => one.name === 'web');
    expect(placed === undefined ? '' : nodeBindingOf(world.view, placed, web.task)).toBe(null);
    const [other] = assignmentOf(world.view, 'worker1').tasks.filter(
      (one) => one.service.name === 'other',
    );
    expect(other?.configs ?? []).toEqual([]);
  });

  test('keep the service on their node if they were not deployed', () => {
    const world = cluster();
    world.up(shop(undefined));
    world.settle();
    expect(nodesOf(world)).toEqual(['node1', 'node1']);
  });

  test('replace the containers if their content changes, even if the service reloads its configs', () => {
    const world = cluster();
    world.up(shop(filesOf('one')));
    world.settle();
    const before = allOf(world.view, 'service').find((one) => one.name === 'web');
    expect(world.up(shop(filesOf('one'))).changes).toEqual([]);
    world.up(shop(filesOf('two')));
    world.settle();
    const after = allOf(world.view, 'service').find((one) => one.name === 'web');
    if (before === undefined || after === undefined) throw new Error('there is no service');
    expect(versionChanges({ image: null, ...before }, { image: null, ...after })).toEqual([
      'files in /srv/shop/web: new content',
    ]);
    const reloading = { ...after.spec, 'x-reload': 'SIGHUP' };
    expect(canUpdateInPlace({ ...before, spec: reloading }, { ...after, spec: reloading })).toBe(false);
  });
});

test.for(['/srv/shop/web', '/srv/shop'])(
  'a service that writes to %s, files of the project, warns once that it stays on their node',
  (source) => {
    const world = cluster();
    const writing = { ...mount, source, read_only: false };
    const given = {
      ...deployment({ web: service({ volumes: [writing], network_mode: 'none' }) }),
      workingDir: '/srv/shop',
      nodeId: 'node1',
    };
    const warnings = (one: World): readonly string[] =>
      one.up(given).diagnostics.map(({ code, message }) => `${code}: ${message}`);
    expect(warnings(world)).toEqual([
      `CLUSTER_TIED_TO_NODE: service web stays on n1, which has ./${source.slice('/srv/shop/'.length)}`,
    ]);
    expect(warnings(world)).toEqual([]);
    expect(warnings(new World())).toEqual([]);
  },
);
