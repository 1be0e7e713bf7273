import { describe, expect, test } from 'vitest';
import type { Deployment } from '../../src/model/deployment.ts';
import type { ChangeEvent, Goal } from '../../src/model/progress.ts';
import { dependsOn, deployment, node, service } from '../cluster/world.ts';
import { type Cluster, cluster } from './one-node.ts';

async function follow(
  { manager }: Cluster,
  call: Promise<{ readonly revision: number; readonly services: readonly string[] }>,
  goal: Goal,
  onLine: (line: string) => void = () => undefined,
): Promise<string[]> {
  const answer = await call;
  const lines: string[] = [];
  for await (const event of manager.control.progress({
    projectName: 'shop',
    services: answer.services,
    fromRevision: answer.revision,
    goal,
    signal: new AbortController().signal,
  })) {
    lines.push(lineOf(event));
    onLine(lineOf(event));
  }
  return lines;
}

function lineOf(event: ChangeEvent): string {
  return event.kind === 'progress'
    ? `${event.id} ${event.text}${event.details === undefined ? '' : ` ${event.details}`}`
    : event.kind;
}

const two: Deployment = deployment(
  {
    db: service({ volumes: [{ type: 'volume', source: 'data', target: '/data' }] }),
    web: service({ depends_on: dependsOn({ db: 'service_started' }) }),
  },
  { project: { volumes: { data: {} } } },
);

describe('a manager with one node', () => {
  test('reports up, up again, a change and down like Docker Compose', async () => {
    const one = cluster();
    expect(await follow(one, one.manager.control.deploy(two), 'started')).toEqual([
      'Network shop_default Creating',
      'Network shop_default Created',
      'Container shop-web-1 Creating',
      'Container shop-db-1 Creating',
      'Volume shop_data Creating',
      'Volume shop_data Created',
      'Container shop-web-1 Created',
      'Container shop-db-1 Created',
      'Container shop-db-1 Starting',
      'Container shop-db-1 Started',
      'Container shop-web-1 Starting',
      'Container shop-web-1 Started',
    ]);
    expect(await follow(one, one.manager.control.deploy(two), 'started')).toEqual([
      'Container shop-db-1 Running',
      'Container shop-web-1 Running',
    ]);
    const changed = deployment(
      {
        db: two.project.services['db'] ?? service(),
        web: service({ command: ['new'], depends_on: dependsOn({ db: 'service_started' }) }),
      },
      { project: { volumes: { data: {} } } },
    );
    expect(await follow(one, one.manager.control.deploy(changed), 'started')).toEqual([
      'Container shop-db-1 Running',
      'Container shop-web-1 Recreate',
      'Container shop-web-1 Recreated',
      'Container shop-web-1 Starting',
      'Container shop-web-1 Started',
    ]);
    const down = {
      projectName: 'shop',
      services: [],
      stopGraceMs: null,
      removeVolumes: true,
      removeOrphans: false,
      fileServices: null,
    };
    const lines = await follow(one, one.manager.control.down(down), 'removed');
    for (const name of ['web', 'db'])
      expect(lines.filter((line) => line.startsWith(`Container shop-${name}-1 `))).toEqual(
        ['Stopping', 'Stopped', 'Removing', 'Removed'].map((text) => `Container shop-${name}-1 ${text}`),
      );
    expect(lines.indexOf('Container shop-db-1 Removed')).toBeLessThan(
      lines.indexOf('Network shop_default Removed'),
    );
    expect(lines.indexOf('Container shop-web-1 Stopped')).toBeLessThan(
      lines.indexOf('Container shop-db-1 Stopped'),
    );
    expect(lines.filter((line) => !line.startsWith('Container')).sort()).toEqual([
      'Network shop_default Removed',
      'Network shop_default Removing',
      'Volume shop_data Removed',
      'Volume shop_data Removing',
    ]);
    expect(one.manager.queries.all('project')).toEqual([]);
    await one.manager.close();
  });

  test("ends with the error of a container that can't start", async () => {
    const one = cluster();
    one.sim.behaviours['db'] = { rejects: true };
    await expect(follow(one, one.manager.control.deploy(two), 'started')).rejects.toMatchObject({
      message: expect.stringContaining('no such image'),
    });
    await one.manager.close();
  });

  // Compose prints the same for `up -d`: otherwise, a command that waits for minutes would only show finished
  // lines.
  test.for([
    ['service_healthy', { health: 'starting' }, { health: 'healthy' }, 'Healthy'],
    ['service_completed_successfully', {}, { exits: 0 }, 'Exited'],
  ] as const)(
    'up without --wait tells what it waits for: %s',
    async ([condition, before, after, end]) => {
      const one = cluster();
      one.sim.behaviours['db'] = before;
      const waiting = deployment({
        db: service(),
        web: service({ depends_on: dependsOn({ db: condition }) }),
      });
      const lines = await follow(one, one.manager.control.deploy(waiting), 'started', (line) => {
        if (line !== 'Container shop-db-1 Waiting') return;
        one.sim.behaviours['db'] = after;
        one.send();
      });
      expect(lines.slice(-6)).toEqual([
        'Container shop-db-1 Starting',
        'Container shop-db-1 Started',
        'Container shop-db-1 Waiting',
        `Container shop-db-1 ${end}`,
        'Container shop-web-1 Starting',
        'Container shop-web-1 Started',
      ]);
      await one.manager.close();
    },
  );

  // Compared with Docker Compose 2.40: the same lines, and the same result.
  test.for(['up', 'start'] as const)(
    '%s again waits for a job that runs again, even if nothing depends on it, and fails with it',
    async (command) => {
      const one = cluster();
      const job = deployment({
        job: service(),
        web: service({ depends_on: dependsOn({ job: 'service_completed_successfully' }) }),
      });
      const again = (): ReturnType<typeof one.manager.control.deploy> =>
        command === 'up'
          ? one.manager.control.deploy(job)
          : one.manager.control.start({ projectName: 'shop', services: ['web'] });
      const ending =
        (exits: number) =>
        (line: string): void => {
          if (line !== 'Container shop-job-1 Waiting') return;
          one.sim.behaviours['job'] = { exits };
          one.send();
        };
      await follow(one, one.manager.control.deploy(job), 'started', ending(0));
      one.sim.behaviours['job'] = {};
      expect(await follow(one, again(), 'started', ending(0))).toEqual([
        'Container shop-web-1 Running',
        ...['Starting', 'Started', 'Waiting', 'Exited'].map((text) => `Container shop-job-1 ${text}`),
      ]);
      one.sim.behaviours['job'] = {};
      await expect(follow(one, again(), 'started', ending(1))).rejects.toMatchObject({
        code: 'CLUSTER_DEPENDENCY_FAILED',
        message: expect.stringContaining('service "job" didn\'t complete successfully: exit 1'),
      });
      await one.manager.close();
    },
  );

  test('--wait fails if a container exits or is unhealthy, and accepts a completed one', async () => {
    const one = cluster();
    one.sim.behaviours['db'] = { exits: 0 };
    one.sim.behaviours['web'] = { health: 'healthy' };
    const lines = await follow(one, one.manager.control.deploy(two), 'healthy');
    expect(lines.slice(-1)).toEqual(['Container shop-web-1 Healthy']);
    one.sim.behaviours['web'] = { health: 'unhealthy' };
    await expect(
      follow(
        one,
        one.manager.control.restart({
          projectName: 'shop',
          services: ['web'],
          stopGraceMs: null,
          withDependents: true,
        }),
        'healthy',
      ),
    ).rejects.toMatchObject({ code: 'CLUSTER_TASK_FAILED' });
    await one.manager.close();
  });

  // Docker Compose fails with `container … exited (1)`; a wrong success would be worse than a delay of two
  // seconds.
  test('--wait accepts a container without a health check after it has run for a while', async () => {
    const one = cluster();
    const isUp = (): boolean =>
      one.manager.queries.tasks('shop').every((task) => task.status.state === 'running');
    const crashing = follow(one, one.manager.control.deploy(two), 'healthy', (line) => {
      if (line !== 'Container shop-web-1 Started') return;
      one.sim.behaviours['web'] = { exits: 1 };
      one.send();
    });
    await expect(crashing).rejects.toMatchObject({
      code: 'CLUSTER_TASK_FAILED',
      message: 'container shop-web-1 exited (1)',
    });

    one.sim.behaviours['web'] = {};
    let isReached = false;
    const lasting = follow(one, one.manager.control.deploy(two), 'healthy').then(
      () => (isReached = true),
    );
    while (!isUp()) await new Promise((resolve) => setImmediate(resolve));
    one.elapse(1_999);
    await new Promise((resolve) => setImmediate(resolve));
    expect(isReached).toBe(false);
    one.elapse(1);
    await lasting;
    await one.manager.close();
  });

  test('waits for a running container that is not healthy yet, without starting it', async () => {
    const one = cluster();
    one.sim.behaviours['db'] = { health: 'starting' };
    const db = service({ healthcheck: { test: ['CMD', 'true'] } });
    await follow(one, one.manager.control.deploy(deployment({ db })), 'started');
    const both = deployment({ db, web: service({ depends_on: dependsOn({ db: 'service_healthy' }) }) });
    const lines = await follow(one, one.manager.control.deploy(both), 'started', (line) => {
      if (line !== 'Container shop-web-1 Created') return;
      one.sim.behaviours['db'] = { health: 'healthy' };
      one.send();
    });
    expect(lines.filter((line) => line.startsWith('Container shop-db-1'))).toEqual(
      ['Running', 'Waiting', 'Healthy'].map((text) => `Container shop-db-1 ${text}`),
    );
    await one.manager.close();
  });

  test('does not say that it starts a healthy container that was running before', async () => {
    const one = cluster();
    one.sim.behaviours['db'] = { health: 'healthy' };
    const same = deployment({ db: service({ healthcheck: { test: ['CMD', 'true'] } }) });
    await follow(one, one.manager.control.deploy(same), 'healthy');
    expect(await follow(one, one.manager.control.deploy(same), 'healthy')).toEqual([
      'Container shop-db-1 Running',
      'Container shop-db-1 Healthy',
    ]);
    await one.manager.close();
  });

  test('writes simultaneous requests as one entry', async () => {
    const one = cluster();
    const many = deployment(
      Object.fromEntries(Array.from({ length: 10 }, (_, index) => [`s${index}`, service()])),
    );
    const before = one.store.proposals();
    await follow(one, one.manager.control.deploy(many), 'started');
    expect(one.store.proposals() - before).toBeLessThan(8);
    await one.manager.close();
  });

  test('a rejection lists all reasons, and does not affect other commands', async () => {
    const one = cluster();
    const bad = deployment(
      { a: service({ cgroup_parent: 'x', storage_opt: { size: '1g' } }) },
      { name: 'bad' },
    );
    const [refused, accepted] = await Promise.allSettled([
      one.manager.control.deploy(bad),
      one.manager.control.deploy(two),
    ]);
    expect(refused).toMatchObject({
      status: 'rejected',
      reason: {
        code: 'CLUSTER_DEPLOYMENT_REFUSED',
        message: expect.stringMatching(/cgroup_parent.*\n.*storage_opt/s),
      },
    });
    expect(accepted.status).toBe('fulfilled');
    await one.manager.close();
  });

  test('a decision that crashes only fails its own command; other commands and reports are not lost', async () => {
    const one = cluster();
    await follow(one, one.manager.control.deploy(two), 'started');
    const [running] = one.manager.queries.tasks('shop');
    if (running === undefined) throw new Error('no task');
    const broken = deployment({ a: service({ links: [5 as unknown as string] }) }, { name: 'broken' });
    const other = deployment({ c: service() }, { name: 'other' });
    one.agent.send({
      kind: 'report',
      report: {
        nodeId: node.nodeId,
        tasks: [{ taskId: running.id, status: { ...running.status, restarts: 7 } }],
        removedVolumes: [],
      },
    });
    const [refused, accepted] = await Promise.allSettled([
      one.manager.control.deploy(broken),
      one.manager.control.deploy(other),
    ]);
    expect(refused.status).toBe('rejected');
    expect(accepted.status).toBe('fulfilled');
    await new Promise((resolve) => setImmediate(resolve));
    expect(one.manager.queries.all('project').map((project) => project.name)).toEqual(['other', 'shop']);
    expect(one.manager.queries.get('task', running.id)?.status.restarts).toBe(7);
    await one.manager.close();
  });

  test.for(['stopped', 'removed'] as const)(
    'a command whose start is cancelled by another one reports that: %s',
    async (how) => {
      const one = cluster();
      one.sim.behaviours['db'] = { health: 'starting' };
      const waiting = follow(one, one.manager.control.deploy(two), 'healthy');
      const outcome = expect(waiting).rejects.toMatchObject({
        code: 'CLUSTER_OVERRULED',
        message: expect.stringContaining(how),
      });
      while (!one.manager.queries.tasks('shop').some((task) => task.status.state === 'running'))
        await new Promise((resolve) => setImmediate(resolve));
      if (how === 'stopped')
        await one.manager.control.stop({ projectName: 'shop', services: [], stopGraceMs: null });
      else
        await one.manager.control.down({
          projectName: 'shop',
          services: [],
          removeVolumes: false,
          removeOrphans: false,
          stopGraceMs: null,
          fileServices: null,
        });
      await outcome;
      await one.manager.close();
    },
  );

  test('without leadership, commands are rejected and reports kept, until it returns', async () => {
    const one = cluster();
    await one.manager.control.deploy(two);
    one.store.setLeader(false);
    await expect(one.manager.control.deploy(two)).rejects.toMatchObject({ code: 'MANAGER_NOT_LEADER' });
    await new Promise((resolve) => setImmediate(resolve));
    one.store.setLeader(true);
    expect((await follow(one, one.manager.control.deploy(two), 'started')).length).toBeGreaterThan(0);
    await one.manager.close();
  });
});

test('reacts to changes that others write in the meantime', async () => {
  const one = cluster();
  await follow(one, one.manager.control.deploy(two), 'started');
  const [task] = one.manager.queries.tasks('shop');
  if (task === undefined) throw new Error('no task');
  const down = one.manager.control.deploy(two);
  await one.store.propose([{ kind: 'put', object: { ...task, desired: 'removed' }, ifVersion: null }]);
  const answer = await down;
  await follow(one, Promise.resolve({ ...answer, services: ['db', 'web'] }), 'started');
  expect(one.manager.queries.tasks('shop').map((two) => two.desired)).toEqual(['running', 'running']);
  await one.manager.close();
});

test('knows newly reachable subnets before it allocates the next one', async () => {
  const one = cluster();
  await follow(one, one.manager.control.deploy(two), 'started');
  expect(
    one.manager.queries
      .all('network')
      .filter((one) => one.projectName === 'shop')
      .map((network) => network.subnet),
  ).toEqual(['172.17.0.0/16']);
  one.agent.send({
    kind: 'report',
    report: { nodeId: node.nodeId, tasks: [], removedVolumes: [], hostSubnets: ['172.18.9.0/24'] },
  });
  while (one.manager.queries.get('node', node.nodeId)?.hostSubnets[0] !== '172.18.9.0/24')
    await new Promise((resolve) => setImmediate(resolve));
  await one.manager.control.deploy(deployment({ a: service() }, { name: 'other' }));
  expect(
    one.manager.queries
      .all('network')
      .filter((one) => one.projectName === 'other')
      .map((network) => network.subnet),
  ).toEqual(['172.19.0.0/16']);
  await one.manager.close();
});
