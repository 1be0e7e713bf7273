import { describe, expect, test } from 'vitest';
import { followProgress } from '../../src/manager/progress.ts';
import { Responses } from '../../src/manager/responses.ts';
import { WatchLog } from '../../src/manager/store/watch.ts';
import type { Goal } from '../../src/model/progress.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import { deployment, service, World } from '../cluster/world.ts';

// A node that has lost power is still `ready`, and its containers `healthy`, until the manager misses it.

const app: Deployment = deployment({
  db: service({
    network_mode: 'none',
    healthcheck: { test: ['CMD', 'true'] },
    volumes: [{ type: 'volume', source: 'data', target: '/data' }],
    deploy: { resources: {}, placement: { constraints: ['node.hostname==node2'] } },
  }),
  web: service({
    network_mode: 'none',
    healthcheck: { test: ['CMD', 'true'] },
    deploy: { resources: {}, placement: { constraints: ['node.hostname==n1'] } },
  }),
});

type Followed = {
  readonly world: World;
  /** The nodes that were asked, for each question. */
  readonly asked: readonly string[];
  readonly answer: (hasResponded?: boolean) => void;
  readonly end: Promise<string>;
};

/** An application that is healthy, and a command that waits for that. */
function follow(goal: Goal): Followed {
  const world = new World();
  world.join('node2');
  world.behaviours['busybox'] = { health: 'healthy' };
  world.up(app);
  world.settle();
  const fromRevision = world.view.revision;
  const watchLog = new WatchLog({ commitsMax: 100, revision: fromRevision });
  world.onCommit = (events) => watchLog.add({ revision: world.view.revision, view: world.view, events });
  const asked: string[] = [];
  let answer = (_hasResponded: boolean): void => undefined;
  const lines = followProgress(
    {
      store: {
        view: () => world.view,
        watch: (options) => watchLog.watch(options.fromRevision, options.signal),
      },
      clock: {
        nowMs: () => Infinity,
        monotonicMs: () => 0,
        sleep: () => new Promise(() => undefined),
        after: () => () => undefined,
      },
      askNodes: (nodeIds, onAnswered) => {
        asked.push(nodeIds.join());
        answer = onAnswered;
        return () => void (answer = () => undefined);
      },
    },
    {
      projectName: 'shop',
      services: ['db', 'web'],
      fromRevision,
      goal,
      signal: new AbortController().signal,
    },
  );
  const end = (async () => {
    try {
      for await (const _ of lines);
      return 'reached';
    } catch (error) {
      return String(error);
    }
  })();
  return { world, asked, answer: (hasResponded = true) => answer(hasResponded), end };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe.for(['started', 'healthy'] as const)('a command that waits until all is %s', (goal) => {
  test('ends once the nodes of the containers respond', async () => {
    const { asked, answer, end } = follow(goal);
    await turn();
    expect(asked).toEqual(['node1,node2']);
    answer();
    expect(await end).toBe('reached');
  });

  test('fails if the leader is lost before they respond', async () => {
    const { answer, end } = follow(goal);
    await turn();
    answer(false);
    expect(await end).toContain('the leader was lost before all nodes confirmed');
  });

  test('fails if one of them is down instead', async () => {
    const { world, answer, end } = follow(goal);
    await turn();
    world.cut('node2');
    answer();
    expect(await end).toContain('shop-db-1 waits for node node2, which is down');
  });
});

test('an answer is not enough if the node has reported a failure meanwhile', async () => {
  const { world, asked, answer, end } = follow('healthy');
  await turn();
  world.behaviours['busybox'] = { health: 'starting' };
  world.tick();
  answer();
  await turn();
  world.behaviours['busybox'] = { health: 'healthy' };
  world.tick();
  await turn();
  expect(asked).toEqual(['node1,node2', 'node1,node2']);
  answer();
  expect(await end).toBe('reached');
});

describe('a question to nodes', () => {
  test('is answered when all have responded, and asked again in a new session', () => {
    const probed: string[] = [];
    const one = new Responses((nodeId) => void probed.push(nodeId));
    let answers = 0;
    one.ask(['a', 'b'], () => (answers += 1));
    one.responded('a');
    one.connected('a');
    one.connected('b');
    expect([probed, answers]).toEqual([['a', 'b', 'b'], 0]);
    one.responded('b');
    one.responded('b');
    expect(answers).toBe(1);
  });

  test('is answered when this manager is no longer the leader, but not after it was cancelled', () => {
    const one = new Responses(() => undefined);
    const answers: string[] = [];
    one.ask(['a'], (hasResponded) => answers.push(`first ${hasResponded}`));
    one.ask(['a'], () => answers.push('second'))();
    one.giveUp();
    expect(answers).toEqual(['first false']);
  });
});
