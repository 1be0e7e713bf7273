import { expect, test } from 'vitest';
import type { Deployment } from '../../src/model/deployment.ts';
import { dependsOn, deployment, service } from '../cluster/world.ts';
import { type Cluster, cluster } from './one-node.ts';

/** The states that `up` prints, by container. */
async function up(
  { manager: { control } }: Cluster,
  wanted: Deployment,
): Promise<Record<string, string>> {
  const { services, revision: fromRevision } = await control.deploy(wanted);
  const { signal } = new AbortController();
  const scope = { projectName: 'shop', services, fromRevision, goal: 'started', signal } as const;
  const lines: Record<string, string> = {};
  for await (const { id, text } of control.progress(scope))
    if (id?.startsWith('Container ') === true)
      lines[id.slice(10)] = `${lines[id.slice(10)] ?? ''} ${text}`.trim();
  return lines;
}

const replaced = 'Recreate Recreated Starting Started';

test.for([[[]], [['web']]])(
  'up %j reports a container that is replaced with the owner of its network',
  async ([named]) => {
    const one = cluster();
    const side = service({ network_mode: 'service:web' });
    await up(one, deployment({ web: service(), side }));
    const options = { services: named, noDeps: true };
    expect(await up(one, deployment({ web: service({ command: ['new'] }), side }, { options }))).toEqual(
      {
        'shop-web-1': replaced,
        'shop-side-1': `Stopping Stopped ${replaced}`,
      },
    );
  },
);

test('a stopped container that is replaced with the owner of its network does not start first', async () => {
  const one = cluster();
  const side = service({ network_mode: 'service:web' });
  await up(one, deployment({ web: service(), side }));
  const all = { projectName: 'shop', services: ['side', 'web'], stopGraceMs: null };
  const { revision: fromRevision } = await one.manager.control.stop(all);
  const { signal } = new AbortController();
  await Array.fromAsync(one.manager.control.progress({ ...all, fromRevision, goal: 'stopped', signal }));
  const lines = await up(one, deployment({ web: service({ command: ['new'] }), side }));
  expect(lines['shop-side-1']).toBe(replaced);
});

test('a container that restarts with its dependency is not called running or created', async () => {
  const one = cluster();
  const web = service({ depends_on: dependsOn({ db: 'service_started' }, { restart: true }) });
  await up(one, deployment({ db: service(), web }));
  expect(await up(one, deployment({ db: service({ command: ['new'] }), web }))).toEqual({
    'shop-db-1': replaced,
    'shop-web-1': 'Stopping Stopped Starting Started',
  });
});

test('a container is recreated under its former name, and starts under its new one', async () => {
  const one = cluster();
  await up(one, deployment({ web: service({ container_name: 'former' }) }));
  expect(await up(one, deployment({ web: service() }))).toEqual({
    former: 'Recreate Recreated',
    'shop-web-1': 'Starting Started',
  });
});

test('a container that ends before it is reported as running has still started', async () => {
  const one = cluster();
  const step = one.sim.step.bind(one.sim);
  one.sim.step = (...given) => {
    const status = step(...given);
    return status.state === 'running'
      ? { ...status, state: 'exited', exitCode: 0, finishedMs: 1000 }
      : status;
  };
  expect(await up(one, deployment({ job: service() }))).toEqual({
    'shop-job-1': 'Creating Created Starting Started Exited',
  });
});

test('a container is reported if it is replaced because the owner of its network was removed', async () => {
  const one = cluster();
  const file = { web: service(), side: service({ network_mode: 'service:web' }) };
  await up(one, deployment(file));
  const web = { projectName: 'shop', services: ['web'], stopGraceMs: null };
  const { control } = one.manager;
  const { revision } = await control.remove({ ...web, isStopping: true, removeVolumes: false });
  const { signal } = new AbortController();
  await Array.fromAsync(control.progress({ ...web, fromRevision: revision, goal: 'removed', signal }));
  const lines = await up(one, deployment(file, { options: { services: ['web'] } }));
  expect(lines['shop-side-1']).toContain(replaced);
});

test('a container whose limits were updated is not called running before it is replaced', async () => {
  const one = cluster();
  const side = service({
    network_mode: 'service:web',
    depends_on: dependsOn({ web: 'service_started' }, { restart: true }),
  });
  await up(one, deployment({ web: service(), side }));
  const { containerId } = one.manager.queries.tasks('shop').find((task) => task.serviceName === 'side');
  await one.manager.control.updateContainer(containerId, { restart: 'always' });
  const lines = await up(one, deployment({ web: service({ command: ['new'] }), side }));
  expect(lines['shop-side-1']).toBe(`Stopping Stopped ${replaced}`);
});

test('a manager that takes over the waiting does not count a goal that was reached and lost again', async () => {
  const one = cluster();
  const { control } = one.manager;
  const scope = { projectName: 'shop', services: ['web'], goal: 'stopped' } as const;
  await up(one, deployment({ web: service() }));
  const { revision: fromRevision } = await control.stop({ ...scope, stopGraceMs: null });
  const ended = (more) =>
    Array.fromAsync(
      control.progress({ ...scope, fromRevision, signal: new AbortController().signal, ...more }),
    );
  await ended({});
  await ended({ goal: 'started', fromRevision: (await control.start(scope)).revision });
  const judgedFrom = (await control.check(deployment({ web: service() }))).view.revision;
  const order: string[] = [];
  const late = ended({ judgedFrom }).then(() => order.push('late'));
  await ended({});
  order.push('replayed');
  await new Promise((resolve) => setImmediate(resolve));
  order.push('stop');
  await control.stop({ ...scope, stopGraceMs: null });
  await late;
  expect(order).toEqual(['replayed', 'stop', 'late']);
});

test('a failed update does not say that the containers that it has not reached are stopping', async () => {
  const one = cluster();
  const { control } = one.manager;
  const deploy = {
    resources: {},
    placement: {},
    replicas: 3,
    update_config: { parallelism: 1, order: 'start-first' },
  };
  const web = (more = {}) => service({ deploy, healthcheck: { test: ['CMD', 'true'] }, ...more });
  one.sim.behaviours['web'] = { health: 'healthy' };
  await up(one, deployment({ web: web() }));
  const step = one.sim.step.bind(one.sim);
  one.sim.step = (task, ...given) => {
    const status = step(task, ...given);
    return task.rollout !== undefined && status.state === 'running'
      ? { ...status, health: 'unhealthy' }
      : status;
  };
  const { services, revision: fromRevision } = await control.deploy(
    deployment({ web: web({ command: ['new'] }) }),
  );
  const { signal } = new AbortController();
  const lines: string[] = [];
  const follow = async () => {
    for await (const { id, text } of control.progress({
      projectName: 'shop',
      services,
      fromRevision,
      goal: 'started',
      signal,
    }))
      lines.push(`${id} ${text}`);
  };
  await expect(follow()).rejects.toMatchObject({ code: 'CLUSTER_UPDATE_FAILED' });
  expect(lines).toContain('Container shop-web-3 Recreate');
  expect(lines.filter((line) => line.includes('Stopp'))).toEqual([]);
});
