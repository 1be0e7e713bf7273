import { describe, expect, test } from 'vitest';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { specWithReplicas } from '../../src/cluster/decide/replicas.ts';
import {
  rollbackVersion,
  serviceRollback,
  serviceUpdate,
} from '../../src/cluster/decide/service-change.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import type { ServiceObject } from '../../src/model/objects.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, service, World } from './world.ts';

const mount = { type: 'bind', source: '/srv/shop/web', target: '/web', read_only: true } as const;
const web = service({
  image: 'web:1',
  volumes: [mount],
  secrets: [{ source: 'key', target: '/key' }],
  deploy: deployOf(2),
});
const shop: PreparedDeployment = {
  ...deployment(
    { web, db: service({ image: 'db:1' }) },
    { project: { secrets: { key: { name: 'shop_key' } } } },
  ),
  workingDir: '/srv/shop',
  secretData: { key: 'QQ==' },
  files: { [mount.source]: { digest: 'one', parts: Array.from({ length: 11 }, () => 'QQ==') } },
};

function deployOf(replicas: number): NonNullable<Service['deploy']> {
  return { replicas, resources: {}, placement: {} };
}

function deployed(): World {
  const world = new World();
  world.up(shop);
  world.settle();
  return world;
}

function find(world: World, name: string): ServiceObject {
  const found = allOf(world.view, 'service').find((one) => one.name === name);
  if (found === undefined) throw new Error(`there is no ${name}`);
  return found;
}

function update(world: World, spec: Service, isForced = false): void {
  const of = { projectName: 'shop', serviceName: 'web', spec, isForced };
  const { isRefused, diagnostics } = world.up(serviceUpdate(world.view, of));
  expect([isRefused, diagnostics]).toEqual([false, []]);
  world.settle();
}

describe('`service update`', () => {
  test('changes one service, with its secrets and files, and no other', () => {
    const world = deployed();
    const [before, db] = [find(world, 'web'), find(world, 'db')];
    update(world, { ...before.spec, image: 'web:2' });
    const after = find(world, 'web');
    expect(after).toMatchObject({ spec: { image: 'web:2' }, refs: before.refs, replicas: 2 });
    expect(after.specHash).not.toBe(before.specHash);
    expect(find(world, 'db')).toEqual(db);
  });

  test.for<[name: string, fields: Partial<Service>]>([
    ['`deploy.replicas`', { deploy: deployOf(2) }],
    ['`scale`', { scale: 2 }],
    ['nothing', {}],
  ])(
    'keeps the number of containers that `service scale` has set, after %s in the file',
    ([, fields]) => {
      const world = new World();
      world.up(deployment({ web: service(fields) }));
      world.settle();
      world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: 4 } }));
      const present = specWithReplicas(find(world, 'web'));
      update(world, { ...present, environment: { A: '1' } });
      expect(find(world, 'web').replicas).toBe(4);
      update(world, { ...present, deploy: deployOf(2) });
      expect(find(world, 'web').replicas).toBe(2);
    },
  );

  test('can be reverted with its number of containers, and so can a later `scale`', () => {
    const world = deployed();
    const rollback = (): number => {
      world.up(serviceRollback(world.view, { projectName: 'shop', serviceName: 'web' }));
      world.settle();
      return find(world, 'web').replicas;
    };
    update(world, { ...find(world, 'web').spec, image: 'web:2', deploy: deployOf(1) });
    expect([rollback(), rollback()]).toEqual([2, 1]);
    world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: 3 } }));
    expect([rollback(), find(world, 'web').spec.image, rollback()]).toEqual([1, 'web:2', 3]);
  });

  test('is the last change if it is forced, so a rollback leaves an earlier scale to 0 alone', () => {
    const world = deployed();
    update(world, { ...find(world, 'web').spec, deploy: deployOf(0) });
    update(world, find(world, 'web').spec, true);
    world.up(serviceRollback(world.view, { projectName: 'shop', serviceName: 'web' }));
    world.settle();
    expect(find(world, 'web').replicas).toBe(0);
  });

  test('keeps a secret of the stack that it has added by its name', () => {
    const world = deployed();
    update(world, { ...find(world, 'web').spec, secrets: [{ source: 'shop_key', target: '/key' }] });
    const { spec, specHash } = find(world, 'web');
    update(world, spec);
    expect([find(world, 'web').specHash, allOf(world.view, 'secret').length]).toEqual([specHash, 1]);
  });

  test('replaces nothing if the definition is the same, unless it is forced', () => {
    const world = deployed();
    const tasks = (): string[] => allOf(world.view, 'task').map((one) => one.id);
    const before = tasks();
    update(world, find(world, 'web').spec);
    expect(tasks()).toEqual(before);
    update(world, find(world, 'web').spec, true);
    expect(tasks()).not.toEqual(before);
  });

  test('can be reverted once, and then again', () => {
    const world = deployed();
    update(world, { ...find(world, 'web').spec, image: 'web:2' });
    const images = ['web:1', 'web:2'].map((image) => {
      world.up(serviceRollback(world.view, { projectName: 'shop', serviceName: 'web' }));
      world.settle();
      return [image, find(world, 'web').spec.image];
    });
    expect(images).toEqual([
      ['web:1', 'web:1'],
      ['web:2', 'web:2'],
    ]);
  });

  test('that has failed and was rolled back is not deployed again by `service rollback`', () => {
    const world = deployed();
    world.behaviours['web:2'] = { rejects: true };
    update(world, { ...find(world, 'web').spec, image: 'web:2' });
    expect(find(world, 'web')).toMatchObject({
      spec: { image: 'web:1' },
      update: { state: 'rollback_completed' },
    });
    expect(() => serviceRollback(world.view, { projectName: 'shop', serviceName: 'web' })).toThrow(
      'the last update of service shop_web failed and was rolled back automatically: there is nothing to roll back',
    );
    expect(rollbackVersion(find(world, 'web'))).toBe(null);
  });

  test('can only be reverted after an update, and the message has the name that people gave the service', () => {
    const world = new World();
    const alone = deployment({ web: service() }, { name: 'web' });
    world.up({ ...alone, workingDir: '' });
    world.settle();
    expect(() => serviceRollback(world.view, { projectName: 'web', serviceName: 'web' })).toThrow(
      /^service web has not been updated/,
    );
  });
});
