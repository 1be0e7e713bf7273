import { describe, expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { AppError } from '../../src/base/app-error.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { deploy, image, published, web } from './stack-scene.ts';

vi.setConfig({ testTimeout: 120_000 });

const healthcheck = { test: ['CMD', 'true'] };
const down = new AppError({ code: 'ENGINE_REGISTRY_DOWN', message: 'no route' });

function cutFromRegistry({ daemons }, ...machines) {
  for (const { process } of machines)
    for (const call of ['pull', 'probe', 'pin'])
      daemons.get(process).parts.engine.images[call] = () => Promise.reject(down);
}

/** Gives the name to an image that no registry has, as a build or `load` does. */
async function build({ world, machines }, index: number, version: number) {
  await world.pass(1_000);
  const { engine } = machines[index];
  const labels = { version: `${version}`, behaviour: 'serves' };
  engine.addImage(`build-${version}`, { cmd: ['web'], labels });
  await engine.images.tag(`build-${version}`, image);
  await world.pass(1_000);
}

describe('a deployment pins its images', () => {
  test.for([deploy, 'compose up -d', `service create --name app_web --replicas 2 ${image}`])(
    'a node that joins after `%s` gets the same image, although the tag has moved',
    async (line) => {
      const { run, release, join, versions, machines } = await published('worker');
      await run(line);
      release(2);
      await join('worker');
      await run('service scale app_web=3');
      expect(versions()).toEqual([1, 1, 1]);
      expect(machines[2].runningContainers).toHaveLength(1);
    },
  );

  test.for([[[]], [['manager', 'worker']]])(
    'a moved tag is rolled out where Docker does it (%j)',
    async ([roles]) => {
      const { run, release, versions, machines, ids } = await published(...roles);
      await run(deploy);
      let version = 1;
      for (const line of [
        deploy,
        'stack deploy --resolve-image always -c compose.yaml app',
        'compose up -d --pull always',
        `service update --image ${image} app_web`,
      ]) {
        release((version += 1));
        await run(line);
        expect(versions(), line).toEqual([version, version]);
        const before = ids();
        await run(line);
        expect(ids(), line).toEqual(before);
      }
      release(99);
      for (const line of [
        'compose up -d',
        'stack deploy --resolve-image changed -c compose.yaml app',
        'stack deploy --resolve-image never -c compose.yaml app',
        'service update --force app_web',
        'service update --env-add A=1 app_web',
        `service update --no-resolve-image --image ${image} app_web`,
      ]) {
        await run(line, machines.at(-2));
        expect(versions(), line).toEqual([version, version]);
      }
    },
  );

  test('an unchanged `up` asks no registry, and its plan is empty', async () => {
    const { run, machines, write } = await published('worker');
    write({ web: { image, deploy: { placement: { constraints: ['node.role == worker'] } } } });
    await run('compose up -d');
    for (const { engine } of machines) engine.calls.length = 0;
    expect(await run('compose up -d')).not.toContain('WARN');
    await run('compose up --plan');
    expect(machines.flatMap((one) => one.engine.calls)).toEqual([]);
  });

  test('`pull` on any manager counts for its next `up`; an older pull never comes back', async () => {
    const { run, release, versions, machines, write, world } = await published('manager', 'worker');
    write({ web: { image, deploy: { placement: { constraints: ['node.role == worker'] } } } });
    await run(`pull ${image}`);
    await run('compose up -d');
    release(2);
    await run(`pull ${image}`, machines[1]);
    await run('compose up -d', machines[1]);
    expect(versions()).toEqual([2]);
    await run('compose up -d');
    expect(versions()).toEqual([2]);
    await world.pass(1_000);
    await run('compose down');
    await run('compose up -d');
    expect(versions()).toEqual([2]);
  });

  test('a deployment of an older pull leaves the name to a newer one on another node', async () => {
    const { run, release, running, machines, world } = await published('manager');
    await run(`pull ${image}`);
    await world.pass(1_000);
    release(2);
    await run(`pull ${image}`, machines[1]);
    await run('compose -p other up -d');
    await world.pass(2_000);
    await run('compose up -d', machines[1]);
    expect(
      running()
        .map((one) => one.version)
        .sort((a, b) => a - b),
    ).toEqual([1, 1, 2, 2]);
  });

  test("a node's older build doesn't replace the deployed one, and its newer one shows in the plan", async () => {
    const one = await scene('manager');
    const { run, attempt, versions, machines, write } = one;
    write({
      web: {
        image,
        pull_policy: 'never',
        deploy: { placement: { constraints: ['node.hostname == n1'] } },
      },
    });
    await build(one, 1, 1);
    await build(one, 0, 2);
    // The copy to the other manager fails.
    one.cluster.daemons.get(machines[1].process).parts.engine.images.load = () => {
      throw down;
    };
    await run('compose up -d');
    expect(await run('compose up -d', machines[1])).toContain(
      'on node n2 is older than the deployed image',
    );
    expect(versions()).toEqual([2]);
    await build(one, 1, 3);
    expect(await attempt('compose up --plan', machines[1])).toMatch(
      /image web:latest: build-2.* → build-3/,
    );
  });

  test('without its registry, `stack deploy` warns and keeps the image, and `--pull always` fails', async () => {
    const { run, attempt, ids, machines, cluster } = await published('worker');
    await run(deploy);
    const before = ids();
    cutFromRegistry(cluster, ...machines);
    expect(await run(deploy)).toContain("can't find the digest of web:latest (no route)");
    expect(await attempt('compose up -d --pull always')).toMatch(/^failed[^]*ENGINE_REGISTRY_DOWN/);
    expect(ids()).toEqual(before);
  });

  test('if only workers reach the registry, they find the digest', async () => {
    const { run, release, versions, machines, write, ids, cluster } = await published(
      'worker',
      'worker',
    );
    const deployed = { replicas: 1, placement: { constraints: ['node.role == worker'] } };
    write({ web: { image, deploy: deployed } });
    cutFromRegistry(cluster, machines[0]);
    await run(deploy);
    const before = ids();
    await run(deploy);
    expect(ids()).toEqual(before);
    release(2);
    await run('service scale app_web=2');
    expect(versions()).toEqual([1, 1]);
  });

  test('a service that an earlier release left unpinned keeps its containers until it changes', async () => {
    const { run, release, ids, cluster, write, versions, machines } = await published('worker');
    const placement = { constraints: ['node.role == worker'] };
    write({ web: { image, deploy: { placement } } });
    await run('compose up -d');
    const services = () => allOf(cluster.store.log.view(), 'service');
    await cluster.store.log.propose(services().map((one) => patch(one, { image: null })));
    const before = ids();
    await run(deploy);
    expect(ids()).toEqual(before);
    await cluster.store.log.propose(services().map((one) => patch(one, { image: null })));
    release(2);
    await run('compose up -d', machines[0]);
    expect(ids()).toEqual(before);
    write({ web: { image, user: 'other', deploy: { placement } } });
    await run('compose up -d');
    expect([versions(), services()[0].image.digest]).toEqual([[2], expect.stringMatching(/^web@/)]);
  });
});

describe('restarts', () => {
  test('a stack restarts what ends or becomes unhealthy, except for jobs and what others wait for', async () => {
    const { run, release, write, running, world } = await published('worker');
    release(1, 'once', 'finishes');
    const once = { image: 'once:latest' };
    write({
      dies: { image, depends_on: { step: { condition: 'service_completed_successfully' } } },
      ends: { image },
      sick: { image, healthcheck },
      kept: { image, restart: 'no' },
      job: { ...once, deploy: { mode: 'replicated-job' } },
      step: once,
    });
    await run(deploy);
    const each = (act) =>
      running().forEach(({ machine, service, id }) => act(machine.engine, service, id));
    each((engine, name, id) =>
      name === 'sick' ? engine.setHealth(id, 'unhealthy') : engine.exit(id, name === 'dies' ? 1 : 0),
    );
    await world.pass(10_000);
    expect(
      running()
        .map((one) => one.service)
        .sort(),
    ).toEqual(['dies', 'ends', 'sick']);
    const starts = world.trace.flatMap((one) => /starts app-(\w+)/.exec(one.text)?.[1] ?? []);
    expect(starts.sort().join(' ')).toBe('dies dies ends ends job kept sick sick step');
  });

  test('an unhealthy container is not counted, and `stack deploy` keeps the containers of `compose up`', async () => {
    const { run, write, running, world, ids } = await published();
    write(web(2, { healthcheck }));
    await run('compose up --wait');
    const [{ machine, id }] = running();
    machine.engine.setHealth(id, 'unhealthy');
    await world.pass(100);
    expect(await run('service ls')).toContain('1/2');
    machine.engine.setHealth(id, 'healthy');
    const before = ids();
    await run(deploy);
    expect(ids()).toEqual(before);
  });

  test('a container with data is only ended once it has been healthy', async () => {
    const { run, release, write, world, running } = await scene();
    release(1, 'web', 'migrates');
    write(web(1, { healthcheck, volumes: ['/data'] }));
    await run('stack deploy -c compose.yaml app');
    await world.pass(10_000);
    const starts = () => world.trace.filter((one) => one.text.includes('starts app-web')).length;
    expect(starts()).toBe(1);
    running()[0].machine.engine.setHealth(running()[0].id, 'unhealthy');
    await world.pass(20_000);
    expect(starts()).toBe(2);
  });

  test.for(['compose restart', 'compose restart web'])(
    '`%s` is not failed by an unhealthy dependency',
    async (line) => {
      const { run, write, running, world } = await published();
      write({
        db: { image, healthcheck },
        web: { image, depends_on: { db: { condition: 'service_healthy' } } },
      });
      await run('compose up --wait');
      await run('compose stop web');
      running()[0].machine.engine.setHealth(running()[0].id, 'unhealthy');
      await world.pass(100);
      await run(line);
      expect(running()).toHaveLength(2);
    },
  );
});

describe('jobs', () => {
  const job = (more: object) => ({ job: { image, deploy: { mode: 'replicated-job', ...more } } });

  test.for([{ condition: 'none' }, { condition: 'on-failure', max_attempts: 2 }, undefined])(
    'a deployment that waits fails with its job (%j)',
    async (policy) => {
      const { attempt, release, write } = await scene('worker');
      release(1, 'web', 'crashes');
      write(job({ restart_policy: policy }));
      expect(await attempt(deploy)).toMatch(/^failed[^]*CLUSTER_TASK_FAILED/);
    },
  );

  test('it waits for a job however long that runs', async () => {
    const { attempt, write } = await published();
    write(job({}));
    expect(await attempt(deploy)).toMatch(/^waiting/);
  });

  test('containers that wait for the place of others are no error, unlike a job without any node', async () => {
    const { run, attempt, release, write } = await scene('worker');
    release(1, 'web', 'finishes');
    write(job({ replicas: 6, placement: { max_replicas_per_node: 1 } }));
    await run('compose up --wait --dry-run');
    expect(await run(deploy)).not.toContain('Error');
    expect(await run('service ls')).toContain('6/6 completed');
    await run('stack rm app');
    write(job({ placement: { constraints: ['node.hostname == other'] } }));
    expect(await attempt(deploy)).toMatch(/^failed[^]*CLUSTER_NO_NODE/);
  });
});

describe('networks', () => {
  const stateOf = (machine) => machine.net.state();

  test("every node resolves STACK_SERVICE, its tasks and the containers' host names", async () => {
    const { run, write, machines } = await published('worker');
    write(
      web(2, {
        hostname: 'peer-{{.Task.Slot}}.{{.Node.Hostname}}',
        networks: { default: { aliases: ['ring'] } },
      }),
    );
    await run('compose up -d');
    await run(deploy);
    for (const machine of machines) {
      const text = JSON.stringify(stateOf(machine));
      const count = (name: string) => text.split(`"${name}"`).length - 1;
      expect(['app_web', 'tasks.app_web', 'peer-1.n1', 'peer-2.n2'].map(count)).toEqual([1, 2, 1, 1]);
      expect(count('tasks.ring')).toBe(2);
    }
  });

  test('a published port leads to all replicas, unless the service prefers local ones', async () => {
    const { run, attempt, write, machines, world, ids } = await published('worker', 'worker');
    const targets = async () => {
      await world.pass(3_000);
      return machines.map((one) => stateOf(one).publishedPorts[0].targets.length);
    };
    write(web(2, { ports: ['8080:80'] }));
    await run(deploy);
    expect(await targets()).toEqual([2, 2, 2]);
    const before = ids();
    write(web(2, { ports: ['8080:80'], 'x-prefer-local': true }));
    await run(deploy);
    expect([await targets(), ids()]).toEqual([[1, 1, 2], before]);
    write(web(2, { 'x-prefer-local': 'yes' }));
    expect(await attempt(deploy)).toContain('use true or false');
  });

  test('replicas of a stack share a port without a number, and keep it', async () => {
    const { run, write, ids } = await published('worker');
    write(web(2, { ports: ['80'], container_name: 'only' }));
    expect(await run(deploy)).toContain('ignoring its container_name');
    const before = ids();
    await run(deploy);
    expect([await run('service ls --format {{.Ports}}'), ids()]).toEqual(['*:30000->80/tcp', before]);
  });

  test('services share a port of mode host if there is a node for each', async () => {
    const { run, attempt, write, running } = await published('worker', 'worker');
    const ports = [{ target: 80, published: 8002, mode: 'host' }];
    const on = (...constraints: string[]) => ({ image, ports, deploy: { placement: { constraints } } });
    write({ a: on('node.hostname == n2'), b: on('node.hostname == n2') });
    expect(await attempt(deploy)).toMatch(/^failed[^]*CLUSTER_PORT_IN_USE/);
    write({ a: on('node.hostname == n2'), b: on('node.role == worker'), c: on() });
    await run(deploy);
    expect(running().map((one) => one.service)).toEqual(['c', 'a', 'b']);
  });
});

test('`service update` takes the names that `ls` shows, and warns of unknown ones', async () => {
  const { run, write, running } = await published();
  const configs = { a: { content: '1' }, b: { content: '2', name: 'b_v2' }, c: { content: '3' } };
  write(web(1, { configs: ['a', 'b', 'c'], networks: ['front', 'back'] }), {
    configs,
    networks: { front: {}, back: {} },
  });
  await run(deploy);
  const line = 'service update --config-rm app_a --config-rm b_v2 --config-rm app_c --config-rm gone';
  const output = await run(`${line} --config-add source=app_c,target=/a --network-rm app_back app_web`);
  expect(output).toContain('the service has no config gone to remove');
  const [{ machine, id }] = running();
  const own = machine.engine.containers.spec(id).files.filter((one) => !one.target.startsWith('/etc'));
  expect(own.map((one) => `${one.target} ${Buffer.from(one.content).toString()}`)).toEqual(['/a 3']);
  expect(machine.net.state().endpoints[0].attachments).toHaveLength(1);
});

test('`service ps` has no rows for the replicas that a paused update has not reached', async () => {
  const { run, attempt, write, release, world } = await published();
  write({
    web: { image, healthcheck, deploy: { replicas: 3, update_config: { failure_action: 'pause' } } },
  });
  await run(deploy);
  release(2, 'web', 'crashes');
  expect(await attempt(deploy)).toMatch(/^failed/);
  await world.pass(2_000);
  const rows = (await run('service ps --format {{.Name}}:{{.DesiredState}} app_web')).split('\n');
  expect(rows.filter((one) => !one.includes('1:'))).toEqual(['app_web.2:Running', 'app_web.3:Running']);
});

test.for(['compose up -d --force-recreate', 'compose stop', 'compose down'])(
  '`%s` ends if a node stays connected but reports nothing',
  async (line) => {
    const { run, attempt, machines, cluster } = await published('worker');
    await run('compose up -d');
    cluster.daemons.get(machines[1].process).mute();
    expect(await attempt(line)).toMatch(/^failed[^]*CLUSTER_NODE_SILENT: node n2/);
  },
);
