import { describe, expect, test, vi } from 'vitest';
import { deploy, image, published, web } from './stack-scene.ts';
import { files } from './memory-files.ts';

vi.setConfig({ testTimeout: 120_000 });

describe('data of replicas', () => {
  const volume = (name?: string) => ({ volumes: { data: { name } } });

  test('`volume rm` keeps the data on another node while this one has a volume of the same name', async () => {
    const { run, write, machines } = await published('worker');
    const placement = { constraints: ['node.hostname == n2'] };
    write({ web: { image, volumes: ['data:/data'], deploy: { placement } } }, volume());
    await run(deploy);
    await run('stack rm app');
    await run('volume create app_data');
    await run('volume rm app_data');
    expect(await run('volume ls -q')).not.toContain('app_data');
    expect(await run('volume ls -q', machines[1])).toContain('app_data');
    await run('volume rm app_data');
    expect(await run('volume ls -q', machines[1])).not.toContain('app_data');
  });

  test('a template gives each slot a volume, which it keeps until `down -v`', async () => {
    const { run, attempt, write, mounts, release, machines } = await published('worker', 'worker');
    write(web(2, { volumes: ['data:/data'] }), volume('{{.Service.Name}}-{{.Task.Slot}}'));
    await run(deploy);
    await run('service scale app_web=3');
    const placed = ['1 n1 app_web-1', '2 n2 app_web-2', '3 n3 app_web-3'];
    expect(mounts()).toEqual(placed);
    expect(await attempt('volume rm app_web-2')).toContain('CLUSTER_VOLUME_IN_USE');
    await run('stack rm app');
    await run(`service create --name other ${image}`);
    release(2);
    write(web(3, { volumes: ['data:/data'] }), volume('{{.Service.Name}}-{{.Task.Slot}}'));
    await run(deploy);
    await run('service rm other');
    expect(mounts()).toEqual(placed);
    await run('compose down -v');
    await expectAllSetAside(machines);
  });

  test('a template takes over a volume that has its name', async () => {
    const { run, write, mounts, machines } = await published('manager');
    await run('volume create data-1', machines[1]);
    write(web(1, { volumes: ['data:/data'] }), volume('data-{{.Task.Slot}}'));
    await run(deploy);
    expect(mounts()).toEqual(['1 n2 data-1']);
  });

  test('templates in paths are filled in, and later replicas spread', async () => {
    const { run, write, mounts } = await published('worker', 'worker');
    write(web(1, { volumes: ['/var/{{.Node.Hostname}}/db-{{.Task.Slot}}:/data'] }));
    await run(deploy);
    await run('service scale app_web=3');
    expect(mounts()).toEqual(['1 n1 /var/n1/db-1', '2 n2 /var/n2/db-2', '3 n3 /var/n3/db-3']);
  });

  test.for([
    ['one replica for each node', { max_replicas_per_node: 1 }, undefined, () => 'app_data'],
    ['a name with the node', {}, 'data-{{.Node.Hostname}}', (n) => `data-n${n}`],
  ])(
    'with %s, each has a volume on its node, and stays with it',
    async ([, placement, name, nameOn]) => {
      const { run, write, mounts, machines, world } = await published('worker', 'worker', 'worker');
      write(
        { web: { image, volumes: ['data:/data'], deploy: { replicas: 3, placement } } },
        volume(name),
      );
      await run(deploy);
      const placed = [1, 2, 3].map((n) => `${n} n${n} ${nameOn(n)}`);
      expect(mounts()).toEqual(placed);
      await run('node update --availability drain n2');
      await world.pass(5_000);
      expect(mounts()).toEqual(placed);
      await run('node update --availability active n2');
      await run('stack rm app');
      await run(`service create --name other --replicas 3 ${image}`);
      await run(deploy);
      await run('service rm other');
      expect(mounts()).toEqual(placed);
      await run('compose down -v');
      await expectAllSetAside(machines);
    },
  );

  test.for(['data-{{.Task.Slt}}', 'data-{{.Task.ID}}'])(
    '%s is rejected before anything starts',
    async (name) => {
      const { attempt, write, run } = await published();
      write(web(1, { volumes: ['data:/data'] }), volume(name));
      expect(await attempt(deploy)).toMatch(/^failed[^]*CLUSTER_KEY_REFUSED/);
      expect(await run('service ls -q')).toBe('');
    },
  );
});

describe('a deployment from another directory', () => {
  const bind = (path: string, more: object = {}) => web(1, { volumes: [`./${path}:/data`], ...more });
  const fromOther = () => {
    files.set('/srv/b/compose.yaml', files.get('/srv/a/compose.yaml'));
    return deploy.replace('compose.yaml', '/srv/b/compose.yaml');
  };

  test.for([[[]], [['worker']]])(
    'is rejected if a version that was rolled back has data at its path (%j)',
    async ([roles]) => {
      const { run, attempt, write, machines } = await published(...roles);
      write(bind('one'));
      await run(deploy);
      write(bind('two'));
      await run(deploy);
      machines[0].binds.get('/srv/a/two').add({ name: 'rows', modifiedMs: 2e12 });
      await run('service rollback app_web');
      expect(await attempt(fromOther())).toMatch(/^failed[^]*has its data in \/srv\/a\/two/);
    },
  );

  test('is rejected if the first data is written while it pulls', async () => {
    const { run, attempt, write, release, machines, cluster } = await published();
    write(bind('one'));
    await run(deploy);
    release(2);
    const { images } = cluster.leader.daemon.parts.engine;
    const { pull } = images;
    images.pull = (request) => {
      machines[0].binds.get('/srv/a/one').add({ name: 'rows', modifiedMs: 2e12 });
      return pull(request);
    };
    expect(await attempt(fromOther())).toMatch(/^failed[^]*has its data in \/srv\/a\/one/);
  });
});

/** `down -v` keeps the volumes of a stack for a week, under other names. */
async function expectAllSetAside(machines) {
  const volumes = (await Promise.all(machines.map(({ engine }) => engine.volumes.list()))).flat();
  expect(volumes.map((one) => one.name.includes('.removed-'))).toEqual([true, true, true]);
}

test('`run` uses the volume that a global service has on the node of the command', async () => {
  const { run, write, machines } = await published('manager', 'manager');
  write(
    { web: { image, volumes: ['data:/data'], deploy: { mode: 'global' } } },
    { volumes: { data: {} } },
  );
  await run(deploy);
  for (const machine of machines) {
    const id = await run(`run -d -v app_data:/data ${image}`, machine);
    expect(machine.runningContainers).toHaveLength(2);
    await run(`rm -f ${id}`);
  }
  await run('stack rm app');
  const other = machines.find(({ name }) => name === 'n2');
  expect(await run('volume rm app_data', other)).toMatch(/Its data on n[13] and n[13] is kept/);
});

test('`run` finds the data of a service although a global one has copies of its volume', async () => {
  const { run, write, machines } = await published('manager', 'manager');
  const deploys = { placement: { constraints: ['node.hostname == n1'] } };
  const db = { image, volumes: ['data:/data'], deploy: deploys };
  write(
    { db, agent: { image, volumes: ['data:/data:ro'], deploy: { mode: 'global' } } },
    { volumes: { data: {} } },
  );
  await run(deploy);
  await run(`run -d -v app_data:/data ${image}`, machines[1]);
  expect(machines.map((one) => one.runningContainers.length)).toEqual([3, 1, 1]);
});

test('`compose run` leaves a node that the constraints rule out, also with a global volume', async () => {
  const { run, write, machines } = await published('manager', 'manager');
  const on = (constraint: string) => ({ placement: { constraints: [constraint] } });
  const [shared, volumes] = [{ image, volumes: ['data:/data'] }, { data: {} }];
  const tool = { ...shared, profiles: ['tools'], deploy: on('node.hostname==n3') };
  write({ web: { ...shared, deploy: { mode: 'global' } }, tool }, { volumes });
  await run('compose -p app up -d');
  await run('compose -p app run -d tool');
  expect(machines.map((one) => one.runningContainers.length)).toEqual([1, 1, 2]);
  write({ web: { ...shared, deploy: { mode: 'global', ...on('node.hostname==n2') } } }, { volumes });
  await run('compose -p app up -d --wait');
  await run(`run -d -v app_data:/data ${image}`);
  expect(machines[1].runningContainers).toHaveLength(2);
});
