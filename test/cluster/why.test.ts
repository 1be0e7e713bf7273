import { expect, test } from 'vitest';
import { decideRestart } from '../../src/cluster/decide/commands.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { dependsOn, deployment, service, World } from './world.ts';

test('a duration in the middle of a sentence is not capitalized', () => {
  const world = new World();
  world.up(deployment({ web: service() }));
  world.settle();
  const startedMs = world.task('shop-web-1')?.status.startedMs ?? expect.unreachable();
  const lines = explainService(world.view, {
    projectName: 'shop',
    serviceName: 'web',
    nowMs: startedMs + 60_000,
  });
  expect(lines[0]).toBe('shop-web-1 has been running for about a minute');
});

test('a container that no node can run names the reason of each node', () => {
  const world = new World({ address: '192.0.2.1' });
  const placement = { constraints: ['node.labels.disk==ssd'] };
  world.up(deployment({ web: service({ deploy: { resources: {}, placement } }) }));
  world.settle();
  const [line] = explainService(world.view, { projectName: 'shop', serviceName: 'web', nowMs: 0 });
  expect(line).toBe(
    'shop-web-1 waits: no suitable node (scheduling constraints not satisfied on 1 node): ' +
      'n1: it does not satisfy node.labels.disk==ssd',
  );
});

test('a container that was restarted after an update names the updated service', () => {
  const world = new World();
  const app = service({ depends_on: dependsOn({ db: 'service_started' }, { restart: true }) });
  const why = (): string | undefined =>
    explainService(world.view, { projectName: 'shop', serviceName: 'app', nowMs: world.nowMs })[0];
  world.up(deployment({ db: service(), app }));
  world.settle();
  expect(why()).not.toContain('updated');
  world.nowMs += 60_000;
  world.up(deployment({ db: service({ environment: { A: 'b' } }), app }));
  world.settle();
  expect(why()).toMatch(/^shop-app-1 has been running for .*; it was restarted because db was updated$/);
  // A restart by a command has another reason.
  world.nowMs += 120_000;
  world.decide((view) =>
    decideRestart(view, {
      projectName: 'shop',
      services: ['app'],
      stopGraceMs: null,
      withDependents: false,
    }),
  );
  world.settle();
  expect(why()).not.toContain('updated');
});

test('a crash is counted once, also if no report has caught the container waiting for its restart', () => {
  const world = new World();
  world.up(deployment({ web: service({ restart: 'always' }) }));
  world.settle();
  const { id: taskId, nodeId, status: running } = world.task('shop-web-1');
  const lastFailure = { exitCode: 137, oomKilled: true, finishedMs: 500 };
  // The second report is that of a restarted agent.
  for (const change of [{ oomKilledMs: 0 }, {}]) {
    const tasks = [{ taskId, status: { ...running, restarts: 1, lastFailure, ...change } }];
    world.decide((view) => decideReport(view, { nodeId, tasks, removedVolumes: [] }));
  }
  expect(world.task('shop-web-1').failuresMs).toEqual([500]);
  const [line] = explainService(world.view, { projectName: 'shop', serviceName: 'web', nowMs: 5_000 });
  expect(line).toMatch(
    /\(137\) because it ran out of memory; one of its processes was killed 5 seconds ago/,
  );
});

test('a container that runs again still says how its last run has failed', () => {
  const world = new World();
  world.up(deployment({ web: service({ restart: 'always' }) }));
  world.settle();
  const { id: taskId, nodeId, status: running } = world.task('shop-web-1');
  const killed = { state: 'restarting', exitCode: 137, oomKilled: true, finishedMs: world.nowMs };
  for (const change of [killed, { restarts: 1 }]) {
    const tasks = [{ taskId, status: { ...running, ...change } }];
    world.decide((view) => decideReport(view, { nodeId, tasks, removedVolumes: [] }));
  }
  const [line] = explainService(world.view, { projectName: 'shop', serviceName: 'web', nowMs: 0 });
  expect(line).toMatch(/restarted once after it had exited \(137\) because it ran out of memory$/);
});
