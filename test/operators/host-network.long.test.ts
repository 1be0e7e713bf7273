import { deploy, image, published } from './stack-scene.ts';
import { expect, test, vi } from 'vitest';

vi.setConfig({ testTimeout: 120_000 });

// Source: comparison with Docker 28.5 and Compose 2.40.
const modeOf = (id: string): string => `inspect --format {{.HostConfig.NetworkMode}} ${id}`;

test.for([
  ['host', { external: true }],
  ['hostnet', { external: true, name: 'host' }],
  ['hostnet', { external: { name: 'host' } }],
  ['default', { external: true, name: 'host' }],
] as const)("in a stack, the network %s: %j is the host's", async ([key, network]) => {
  const { run, attempt, write, ids, machines, cluster, world } = await published();
  write(
    { web: { image, networks: [key], deploy: { mode: 'global' } } },
    { networks: { [key]: network } },
  );
  expect(await attempt('compose up -d')).toContain('CLUSTER_DEPLOYMENT_REFUSED');
  await run(deploy);
  const first = ids();
  expect(await run(modeOf(first[0]))).toBe('host');
  await run(deploy);
  expect(ids()).toEqual(first);
  await run('service update --env-add A=1 app_web');
  expect(await run('service inspect --pretty app_web')).toMatch(/Networks:\thost/);
  const [{ Spec }] = JSON.parse(await run('service inspect app_web'));
  expect(Spec.TaskTemplate.Networks).toEqual([{ Target: 'host' }]);
  machines[0].cutPower();
  cluster.start(machines[0]);
  await world.pass(20_000);
  expect(await run(modeOf(ids()[0]))).toBe('host');
  await run('stack rm app');
  await world.pass(20_000);
  expect(ids()).toEqual([]);
});

test("a stack's own network with the key host is not the host's", async () => {
  const { run, write, ids } = await published();
  write({ web: { image, networks: ['host'] } }, { networks: { host: {} } });
  await run(deploy);
  await run('network create front');
  await run('service update --network-add front app_web');
  await run('service update --network-rm front app_web');
  expect(await run(modeOf(ids()[0]))).toBe('app_host');
});

test("a service enters and leaves the host's network, and has no other one meanwhile", async () => {
  const { run, attempt, ids } = await published();
  const refusal = "can't be on other networks";
  await run('network create front');
  expect(await attempt(`service create --network host --network front ${image}`)).toContain(refusal);
  await run(`service create --name web --network host ${image}`);
  expect(await run(modeOf(ids()[0]))).toBe('host');
  expect(await attempt('service update --network-add front web')).toContain(refusal);
  for (const [flags, mode] of [
    ['--network-rm host --network-add front', 'front'],
    ['--network-rm front --network-add host', 'host'],
    ['--network-add host', 'host'],
    ['--network-rm host', 'web_default'],
    ['--network-add host', 'host'],
  ]) {
    expect(await run(`service update ${flags} web`)).not.toMatch(/warn/i);
    expect(await run(modeOf(ids()[0]))).toBe(mode);
  }
  await run('service rm web');
});

test("a stack's service enters and leaves the host's network", async () => {
  const { run, write, ids } = await published();
  write({ web: { image } });
  await run(deploy);
  const update = 'service update --network-rm app_default --network-add host app_web';
  expect(await run(update)).not.toMatch(/warn/i);
  expect(await run(modeOf(ids()[0]))).toBe('host');
  await run('service update --network-rm host --network-add app_default app_web');
  expect(await run(modeOf(ids()[0]))).toBe('app_default');
  write({ web: { image, networks: ['host'] } }, { networks: { host: { external: true } } });
  await run(deploy);
  await run('service update --network-rm host app_web');
  expect(await run(modeOf(ids()[0]))).toBe('app_default');
});
