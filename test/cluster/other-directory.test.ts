import { expect, test } from 'vitest';
import { versionChanges } from '../../src/cluster/decide/changed-fields.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { deployedFilesOf } from '../../src/cluster/lower/project-files.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import { deployment, service, World } from './world.ts';

type Release = {
  readonly digest?: string;
  readonly parts?: readonly string[];
  readonly nodeId?: string;
};

/** An application that names files of its directory in every way that leaves its containers the same. */
function release(directory: string, more: Release = {}): PreparedDeployment {
  const { digest = 'one', parts = ['QQ==', 'Qg=='], nodeId = 'node1' } = more;
  const paths = [`${directory}/web`, `${directory}/copy/web`];
  const web = service({
    network_mode: 'none',
    build: { context: directory },
    develop: { watch: [{ action: 'rebuild', path: directory }] },
    volumes: paths.map((source, at) => ({ type: 'bind', source, target: `/${at}`, read_only: true })),
    secrets: [{ source: 'key' }],
  });
  return {
    ...deployment(
      { web, db: service({ network_mode: 'none' }) },
      { project: { secrets: { key: { file: `${directory}/key` } } }, secretData: { key: 'QQ==' } },
    ),
    workingDir: directory,
    configFiles: [`${directory}/stack.yaml`],
    nodeId,
    files: Object.fromEntries(paths.map((path) => [path, { digest, parts }])),
  };
}

function deployed(first: PreparedDeployment = release('/r1')): World {
  const world = new World();
  world.join('worker1');
  world.up(first);
  world.settle();
  return world;
}

/** The services whose containers a deployment replaces. */
function replacedBy(world: World, next: PreparedDeployment): string[] {
  const before = new Set(allOf(world.view, 'task').map((one) => one.id));
  expect(world.up(next).isRefused).toBe(false);
  world.settle();
  return allOf(world.view, 'task').flatMap((one) => (before.has(one.id) ? [] : [one.serviceName]));
}

test('the same application from other directories and managers replaces and stores nothing', () => {
  const world = deployed();
  const configs = allOf(world.view, 'config');
  expect(replacedBy(world, release('/r2'))).toEqual([]);
  // An archive has the times of its files, so the same content may be compressed to another size.
  expect(replacedBy(world, release('/srv/r3', { nodeId: 'worker1', parts: ['Qw=='] }))).toEqual([]);
  expect(allOf(world.view, 'config')).toEqual(configs);
  expect(allOf(world.view, 'revision')).toHaveLength(1);
  const { tasks } = assignmentOf(world.view, world.task('shop-web-1')?.nodeId ?? '');
  const mounted = tasks.flatMap(deployedFilesOf).map(({ parts }) => parts.map((one) => one.dataBase64));
  expect(mounted).toEqual([
    ['QQ==', 'Qg=='],
    ['QQ==', 'Qg=='],
  ]);
});

test('containers stay if an earlier release has calculated their hash in another way', () => {
  const world = deployed();
  world.decide((view) => [
    ...allOf(view, 'service').map((one) => patch<'service'>(one, { specHash: `old ${one.name}` })),
    ...allOf(view, 'task').map((one) => patch<'task'>(one, { specHash: `old ${one.serviceName}` })),
  ]);
  expect(replacedBy(world, release('/r1'))).toEqual([]);
  expect(replacedBy(world, release('/r2'))).toEqual([]);
});

function reasonsOf(world: World): string[] {
  const web = allOf(world.view, 'service').find((one) => one.name === 'web');
  return web?.previous == null ? [] : versionChanges(web.previous, web);
}

test('files with other content replace the containers that mount them, and are the only reason', () => {
  const world = deployed();
  expect(replacedBy(world, release('/r2', { digest: 'two' }))).toEqual(['web']);
  expect(reasonsOf(world)).toEqual([
    'files in /r2/copy/web: new content',
    'files in /r2/web: new content',
  ]);
});

test('files that are copied instead of mounted are a reason', () => {
  const world = deployed({ ...release('/r1'), files: {} });
  expect(replacedBy(world, release('/r1'))).toEqual(['web']);
  expect(reasonsOf(world)).toContain('files in /r1/web: copied to the nodes instead of mounted');
});
