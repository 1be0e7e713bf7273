import { expect, test } from 'vitest';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { waitsOf } from '../../src/cluster/decide/waits.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { failureOfService } from '../../src/cluster/problems/services.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { dependsOn, deployment, service, World } from './world.ts';

test('a settled application waits for nothing', () => {
  const world = new World();
  world.up(deployment({ web: service() }));
  world.settle();
  expect(waitsOf(world.view, 'shop')).toEqual([]);
});

test('a service names the migration that it waits for', () => {
  const world = new World();
  const web = service({ depends_on: dependsOn({ migrate: 'service_completed_successfully' }) });
  world.up(deployment({ migrate: service(), web }));
  world.settle();
  expect(waitsOf(world.view, 'shop')).toEqual(['shop-web-1 waits for shop-migrate-1 to complete']);
});

test('the reason why a container has waited is no failure of its removal', () => {
  const world = new World();
  const web = service({ depends_on: dependsOn({ migrate: 'service_completed_successfully' }) });
  world.behaviours['migrate'] = { exits: 3 };
  world.up(deployment({ migrate: service(), web }));
  world.settle();
  const { id, nodeId, status } = world.task('shop-web-1');
  expect(status.error.code).toBe('CLUSTER_DEPENDENCY_FAILED');
  const tasks = [{ taskId: id, status: { ...status, desired: 'removed' as const, error: null } }];
  expect(decideReport(world.view, { nodeId, tasks, removedVolumes: [] })).toMatchObject([
    { object: { status: { error: null } } },
  ]);
});

test('a removal that keeps failing is named, and is a problem if a successor waits for it', () => {
  const world = new World();
  world.up(deployment({ web: service() }));
  world.settle();
  const old = world.task('shop-web-1');
  world.up(deployment({ web: service({ environment: { A: 'b' } }) }));
  const successor = allOf(world.view, 'task').find((one) => one.id !== old.id);
  const report = (taskId, status) =>
    world.decide((view) =>
      decideReport(view, { nodeId: old.nodeId, tasks: [{ taskId, status }], removedVolumes: [] }),
    );
  report(successor.id, {
    ...successor.status,
    state: 'fetched',
    desired: 'fetched',
    image: old.status.image,
  });
  expect(waitsOf(world.view, 'shop')).toEqual([
    'shop-web-1 waits until the previous container is removed',
    'shop-web-1 is being removed, once it has stopped',
  ]);
  const error = { code: 'AGENT_STEP_FAILED', message: 'device is busy', hint: null };
  report(old.id, { ...old.status, state: 'rejected', desired: 'removed', error });
  expect(
    explainService(world.view, { projectName: 'shop', serviceName: 'web', nowMs: 0 }).slice(0, 2),
  ).toEqual([
    'shop-web-1 is being removed, which keeps failing: device is busy',
    'shop-web-1 waits until the previous container is removed',
  ]);
  expect(
    failureOfService({ view: world.view, nowMs: 0 }, allOf(world.view, 'service')[0]),
  ).toMatchObject({
    kind: 'not-started',
    severity: 'critical',
    detail: 'device is busy',
  });
});
