import { describe, expect, test } from 'vitest';
import { explainService } from '../../src/cluster/decide/why.ts';
import { converge } from '../../src/cluster/decide/converge.ts';
import { Draft } from '../../src/cluster/decide/draft.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import type { Service } from '../../src/model/project.ts';
import { fc } from '../property.ts';
import { countingMakers, deployment, service, World } from './world.ts';

const minuteMs = 60_000;

/** `web` on the first node; its container fails again and again. */
function setup(fields: Partial<Service> = {}, nodes: readonly string[] = ['node2']): World {
  const one = new World();
  one.up(deployment({ web: service({ restart: 'always', ...fields }) }));
  one.settle();
  for (const name of nodes) one.join(name);
  return one;
}

/** The container exits, and its node will start it again. */
function fail(one: World, times: number, { exitCode = 1, everyMs = 1_000 } = {}): void {
  for (let count = 0; count < times; count += 1) {
    const [task] = allOf(one.view, 'task').filter((found) => found.desired === 'running');
    if (task === undefined || task.nodeId === null) throw new Error('nothing is running');
    const { nodeId } = task;
    one.nowMs += everyMs;
    const status = {
      ...task.status,
      state: 'restarting' as const,
      exitCode,
      finishedMs: one.nowMs,
      restarts: task.status.restarts + 1,
    };
    one.decide((view) =>
      decideReport(view, { nodeId, tasks: [{ taskId: task.id, status }], removedVolumes: [] }),
    );
  }
}

function places(one: World): string[] {
  return allOf(one.view, 'task').map((task) => `${task.containerName} on ${task.nodeId}`);
}

describe('a container that keeps failing', () => {
  test('moves to another node after five failures in five minutes', () => {
    const one = setup();
    fail(one, 4);
    one.settle();
    expect(places(one)).toEqual(['shop-web-1 on node1']);
    fail(one, 1);
    one.settle();
    expect(places(one)).toEqual(['shop-web-1 on node2']);
    const lines = explainService(one.view, {
      projectName: 'shop',
      serviceName: 'web',
      nowMs: one.nowMs,
    });
    expect(lines).toContain(
      'shop-web-1 was moved away from node n1, which it avoids for a few minutes: it failed 5 times within 5 minutes',
    );
  });

  test('stays if the failures are further apart, or are no failures', () => {
    const one = setup();
    fail(one, 10, { everyMs: 1.5 * minuteMs });
    fail(one, 10, { exitCode: 0 });
    one.settle();
    expect(places(one)).toEqual(['shop-web-1 on node1']);
  });

  test('stays where it is once it has failed on every node, and returns minutes later', () => {
    const one = setup({}, ['node2', 'node3']);
    for (const place of ['node2', 'node3', 'node3']) {
      fail(one, 5);
      one.settle();
      expect(places(one)).toEqual([`shop-web-1 on ${place}`]);
    }
    one.nowMs += 6 * minuteMs;
    fail(one, 5);
    one.settle();
    expect(places(one)).toEqual(['shop-web-1 on node1']);
  });

  test('stays with its data, and where no other node fits', () => {
    const files = { type: 'bind' as const, source: '/srv/files', target: '/files' };
    const constraints = ['node.hostname==n1'];
    for (const fields of [
      { volumes: [files] },
      { deploy: { resources: {}, placement: { constraints } } },
    ]) {
      const one = setup(fields);
      fail(one, 6);
      one.settle();
      expect(places(one)).toEqual(['shop-web-1 on node1']);
    }
  });
});

describe('a container that its node can not start', () => {
  const error = { code: 'ENGINE_DEVICE_UNKNOWN', message: 'there is no /dev/ttyUSB0', hint: null };
  const refuse = (one: World, code: string): void => {
    const [task] = allOf(one.view, 'task').filter((found) => found.desired !== 'removed');
    if (task === undefined || task.nodeId === null) throw new Error('there is no container');
    const { nodeId } = task;
    const status = { ...task.status, state: 'rejected' as const, error: { ...error, code } };
    one.decide((view) =>
      decideReport(view, { nodeId, tasks: [{ taskId: task.id, status }], removedVolumes: [] }),
    );
  };

  test('moves at once, and the command that deploys it keeps waiting', () => {
    const one = setup();
    refuse(one, error.code);
    const scope = { projectName: 'shop', services: ['web'], goal: 'started' as const };
    expect(judgeGoal(one.view, scope)).toEqual({ kind: 'open' });
    one.settle();
    expect(places(one)).toEqual(['shop-web-1 on node2']);
    refuse(one, error.code);
    expect(judgeGoal(one.view, scope)).toMatchObject({ kind: 'failed' });
    expect(places(one)).toEqual(['shop-web-1 on node2']);
  });

  test('moves on without a failed update if it replaces the container of a lost node', () => {
    const one = setup({}, ['node2', 'node3']);
    one.cut('node1');
    refuse(one, 'ENGINE_DISK_FULL');
    one.settle();
    one.comeBack('node1');
    one.settle();
    expect(places(one)).toEqual(['shop-web-1 on node3']);
    expect(allOf(one.view, 'service').map(({ update }) => update ?? null)).toEqual([null]);
  });

  test('stays if the reason is not the node', () => {
    const one = setup();
    refuse(one, 'ENGINE_ARCHIVE_INVALID');
    expect(places(one)).toEqual(['shop-web-1 on node1']);
  });
});

test('all containers run as long as one node works, and the deciders always agree', async () => {
  await fc.assert(
    fc.property(
      fc.subarray([0, 1, 2], { maxLength: 2 }),
      fc.integer({ min: 1, max: 4 }),
      (broken, scale) => {
        const one = new World();
        const sims = [one.sim, one.join('node2'), one.join('node3')];
        for (const index of broken) Object.assign(sims[index] ?? {}, { isBroken: true });
        one.up(deployment({ web: service({ network_mode: 'none', scale }) }));
        for (let ticks = 0; one.tick(); ticks += 1) {
          expect(ticks).toBeLessThan(100);
          const draft = new Draft(one.view, one.nowMs);
          converge(draft, ['shop'], countingMakers());
          expect(draft.changes()).toEqual([]);
        }
        const counts = sims.map((sim) => sim.bodies.size);
        expect(counts.reduce((sum, count) => sum + count, 0)).toBe(scale);
        for (const index of broken) expect(counts[index]).toBe(0);
      },
    ),
    { numRuns: 40 },
  );
});

test('further containers of the service avoid the node, too', () => {
  const one = setup({}, ['node2', 'node3']);
  fail(one, 5);
  one.settle();
  one.up(deployment({ web: service({ restart: 'always', scale: 4 }) }));
  one.settle();
  expect(places(one).filter((place) => place.endsWith('node1'))).toEqual([]);
});
