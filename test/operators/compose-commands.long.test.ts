import { scene } from './scene.ts';
import { expect, test, vi } from 'vitest';

vi.setConfig({ testTimeout: 120_000 });

// Source: comparison with Docker Compose 2.40.
const image = 'web:latest';

test('without names, commands leave the services of inactive profiles alone, except for down', async () => {
  const { run, write, release, running } = await scene();
  release(1);
  write({ web: { image }, tool: { image, profiles: ['debug'] } });
  await run('compose up -d web tool');
  expect(await run('compose restart')).not.toContain('tool');
  expect(await run('compose stop')).toContain(
    'keep running: tool (to stop them: flotilla compose -p app stop tool)',
  );
  expect(await run('compose kill')).toBe('no container to kill');
  await run('compose stop tool');
  await run('compose start');
  expect(running()).toHaveLength(1);
  expect(await run('compose rm -f')).toBe('No stopped containers');
  await run('compose --profile debug start');
  expect(running()).toHaveLength(2);
  await run('compose down');
  expect(running()).toEqual([]);
});

test('start does not wait for a stopped dependency that the file no longer has', async () => {
  const { run, write, release, running, machines, cluster, world } = await scene();
  release(1);
  write({ db: { image }, web: { image, depends_on: ['db'] } });
  await run('compose up -d');
  write({ web: { image } });
  await run('compose stop');
  machines[0].cutPower();
  cluster.start(machines[0]);
  await world.pass(20_000);
  await run('compose start');
  expect(running()).toHaveLength(1);
});

test('a container that only gets its limits back is not called started', async () => {
  const { run, write, release } = await scene();
  release(1);
  write({ web: { image, restart: 'always' } });
  await run('compose up -d');
  await run('update --restart no app-web-1');
  expect(await run('compose up -d')).toBe('Container app-web-1  Running');
});

test('start names a service that has no container', async () => {
  const { attempt, write } = await scene();
  write({ web: { image } });
  expect(await attempt('compose start')).toContain('service "web" has no container to start');
});

test('start does not report the creation again, and cp says what it copies', async () => {
  const { run, write, release } = await scene();
  release(1);
  write({ web: { image } });
  await run('compose create');
  expect(await run('compose start')).toBe('Container app-web-1  Starting\nContainer app-web-1  Started');
  expect(await run('compose --dry-run cp web:/a b')).toContain(
    'app-web-1 copy app-web-1:/a to b Copied',
  );
});

test('a container that has lost the owner of its network is not called running', async () => {
  const { run, write, release } = await scene();
  release(1);
  write({ web: { image }, side: { image, network_mode: 'service:web' } });
  await run('compose up -d');
  expect(await run('compose up -d')).toContain('app-side-1  Running');
  await run('compose rm -sf web');
  const printed = await run('compose up -d');
  expect(printed).toContain('app-side-1  Recreated');
  expect(printed).not.toContain('Running');
});

test('a service that is scaled to 0 needs no image that it may not pull', async () => {
  const { run, attempt, write, release, running } = await scene();
  release(1);
  write({ web: { image }, idle: { image: 'absent:1', pull_policy: 'never', scale: 0 } });
  expect(await run('compose up -d --dry-run')).not.toContain('absent');
  await run('compose up -d');
  expect(running()).toHaveLength(1);
  expect(await attempt('compose up -d --scale idle=1')).toMatch(/^failed.*no such image: absent:1/s);
});

test.for(['host', 'bridge', 'none', 'default'])(
  'the hint for an external network named %s works',
  async (name) => {
    const { run, attempt, write, release } = await scene();
    release(1);
    write({ web: { image, networks: ['outer'] } }, { networks: { outer: { name, external: true } } });
    const said = await attempt('compose up -d');
    expect(said).toContain(`network_mode: ${name}`);
    expect(said).not.toContain('network create');
    write({ web: { image, network_mode: name } });
    await run('compose up -d');
  },
);

test.for([
  ['compose down --rmi all', ['web']],
  ['compose --dry-run down --rmi all', ['web']],
  ['compose --profile debug down --rmi all', ['tool', 'web']],
  ['compose down --rmi all tool', ['tool']],
] as const)('`%s` removes the images %j, if tool has a profile', async ([line, removed]) => {
  const { run, write, release } = await scene();
  release(1);
  release(1, 'tool');
  write({ web: { image }, tool: { image: 'tool:latest', profiles: ['debug'] } });
  await run('compose --profile debug up -d');
  expect((await run(line)).match(/(?<=Image )\w+(?=:latest +Removed)/g)).toEqual(removed);
});

test('no list calls a stopped container healthy, on any node', async () => {
  const { run, write, release } = await scene('worker');
  release(1);
  write({ web: { image, healthcheck: { test: ['CMD', 'true'] }, deploy: { mode: 'global' } } });
  const shown = async () => [
    await run('compose ps -a --format {{.State}}:{{.Health}}'),
    await run('ps -a -f health=healthy --format {{.State}}'),
  ];
  await run('compose up -d --wait');
  expect(await shown()).toEqual(['running:healthy\nrunning:healthy', 'running']);
  await run('compose stop');
  expect(await shown()).toEqual(['exited:\nexited:', '']);
});

test('`ps` sorts by the names of the containers', async () => {
  const { run, write, release } = await scene();
  release(1);
  write({ api: { image, container_name: 'one' }, db: { image } });
  await run('compose up -d');
  expect(await run('compose ps --format {{.Name}}')).toBe('app-db-1\none');
});

test('`ps --orphans=false` leaves out a service of an inactive profile, unless it is named', async () => {
  const { run, write, release } = await scene();
  release(1);
  write({ web: { image }, tool: { image, profiles: ['debug'] } });
  await run('compose --profile debug up -d');
  expect(await run('compose ps --services')).toBe('tool\nweb');
  expect(await run('compose ps --services --orphans=false')).toBe('web');
  expect(await run('compose ps --services --orphans=false tool')).toBe('tool');
});

// Source: Docker Compose 2.40.3.
test('`ps --orphans=false` lists all services if none is active', async () => {
  const { run, write, release } = await scene();
  release(1);
  write({ tool: { image, profiles: ['debug'] } });
  await run('compose --profile debug up -d');
  expect(await run('compose ps --services --orphans=false')).toBe('tool');
});

test('a failure that all replicas share is reported once', async () => {
  const { attempt, write, release } = await scene();
  release(1);
  const depends_on = { db: { condition: 'service_healthy' } };
  write({ db: { image }, web: { image, depends_on, deploy: { replicas: 3 } } });
  const printed = await attempt('compose up -d');
  expect(printed.match(/error CLUSTER_DEPENDENCY_FAILED/g)).toHaveLength(1);
});
