import { expect, test } from 'vitest';
import { pullCredentials } from '../../src/agent/pull-logins.ts';
import { dataOf } from '../../src/cluster/decide/data.ts';
import { serviceUpdate } from '../../src/cluster/decide/service-change.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { AssignedTask } from '../../src/model/assignment.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import { storedLogins } from '../../src/actions/images/image-transfers.ts';
import { deployment, service, World } from './world.ts';

const registry = 'registry.example.com';

function shop(password: string): PreparedDeployment {
  return {
    ...deployment({
      web: service({ image: `${registry}/web:1`, network_mode: 'none' }),
      cache: service({ image: 'redis', network_mode: 'none' }),
    }),
    logins: storedLogins([{ registry, username: 'shop', password }]),
  };
}

function tasksOf(world: World): readonly AssignedTask[] {
  return ['node1', 'worker1'].flatMap((node) => assignmentOf(world.view, node).tasks);
}

async function passwordFor(task: AssignedTask | undefined): Promise<string | null> {
  const found = await pullCredentials({ secrets: task?.secrets ?? [] })?.(
    registry,
    new AbortController().signal,
  );
  return found?.kind === 'password' ? found.password.reveal() : null;
}

test('the login for a registry only reaches nodes with a container whose image is from there', async () => {
  const world = new World();
  world.join('worker1');
  world.up(shop('one'));
  world.settle();
  const [web, cache] = ['web', 'cache'].map((name) =>
    tasksOf(world).find((one) => one.service.name === name),
  );
  expect(await passwordFor(web)).toBe('one');
  expect(cache?.secrets).toEqual([]);
  expect(dataOf(world.view, 'secret')).toEqual([]);
});

test('a new password replaces no container, and an update of the service keeps it', async () => {
  const world = new World();
  world.join('worker1');
  world.up(shop('one'));
  world.settle();
  const before = allOf(world.view, 'task').map((one) => one.id);
  world.up(shop('two'));
  world.settle();
  expect(allOf(world.view, 'task').map((one) => one.id)).toEqual(before);
  expect(allOf(world.view, 'revision')).toHaveLength(1);
  const find = (): AssignedTask | undefined => tasksOf(world).find((one) => one.service.name === 'web');
  expect(await passwordFor(find())).toBe('two');
  const spec = { ...service(), image: `${registry}/web:2`, network_mode: 'none' };
  world.up(
    serviceUpdate(world.view, { projectName: 'shop', serviceName: 'web', spec, isForced: false }),
  );
  world.settle();
  expect(find()?.spec?.image).toBe(`${registry}/web:2`);
  expect(await passwordFor(find())).toBe('two');
});

test('on a single node, logins are not stored', () => {
  const world = new World();
  world.up(shop('one'));
  expect(allOf(world.view, 'secret')).toEqual([]);
});
