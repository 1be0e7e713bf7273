import { describe, expect, test } from 'vitest';
import { dockerClient } from '../../docker/client.ts';
import { dockerSocketOf } from '../docker/real-client.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => (world = made));

function inProject(file: string) {
  const cwd = world.project({ 'compose.yaml': file });
  return {
    ok: (line: string) => world.ok(line.split(' '), { cwd }),
    docker: (line: string) => world.run(['--as-docker', ...line.split(' ')], { cwd }),
  };
}

describe("Docker's strictness only applies under Docker's name", () => {
  test.for([
    ['--no-recreate -V', 'are incompatible'],
    ['--attach job --attach-dependencies', 'cannot combine'],
  ])('up %s', async ([flags, refusal]) => {
    const { ok, docker } = inProject('services: {job: {image: busybox, command: echo done}}');
    const { stdout, stderr } = await ok(`compose up ${flags}`);
    expect([stdout, stderr]).toEqual([
      expect.stringContaining('done'),
      expect.stringContaining('has no effect'),
    ]);
    expect(await docker(`compose up ${flags}`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(refusal),
    });
  });

  test('the gateway of a network that was only given a subnet', async () => {
    const { ok, docker } = inProject('');
    await ok('network create --subnet 10.9.8.0/24 given');
    const pools = ({ stdout }) => JSON.parse(stdout)[0].IPAM.Config;
    const Subnet = '10.9.8.0/24';
    expect(pools(await ok('network inspect given'))).toEqual([{ Subnet, Gateway: '10.9.8.1' }]);
    expect(pools(await docker('network inspect given'))).toEqual([{ Subnet }]);
    expect((await dockerClient(dockerSocketOf(world)).ok('GET', '/networks/given')).IPAM.Config).toEqual(
      [{ Subnet }],
    );
    await ok('network rm given');
  });

  test('cp to the root of a read-only container that has exited', async () => {
    const { ok, docker } = inProject(
      'services: {job: {image: busybox, read_only: true, command: cat /copied}}',
    );
    await ok('compose up');
    expect((await docker('compose cp compose.yaml job:/copied')).stderr).toContain('read-only');
    await ok('compose cp compose.yaml job:/copied');
    expect((await ok('compose up')).stdout).toContain('read_only: true');
  });
});

test('a shell of `compose run -d` keeps its input, and runs on', async () => {
  const { ok } = inProject('services: {shell: {image: busybox}}');
  const id = (await ok('compose run -d shell')).stdout.trim();
  expect((await ok(`inspect -f {{.Config.OpenStdin}} ${id}`)).stdout).toBe('true\n');
  expect((await ok('compose exec -T shell echo inside')).stdout).toBe('inside\n');
});

test('a run warns about the containers that earlier runs have left, and its hint removes them', async () => {
  const { ok } = inProject('name: piles\nservices: {job: {image: busybox, command: "true"}}');
  expect((await ok('compose run job')).stderr).not.toContain('orphan');
  expect((await ok('compose run job')).stderr).toMatch(/orphan containers \(\[piles-job-run-\w+\]\)/);
  await ok('compose run --rm --remove-orphans job');
  await expect.poll(async () => (await ok('compose ps -aq')).stdout).toBe('');
});

test('start_interval without start_period gets a warning', async () => {
  const { ok } = inProject(
    'services: {app: {image: busybox, healthcheck: {test: "true", start_interval: 1s}}}',
  );
  expect((await ok('compose create')).stderr).toMatch(/start_interval is ignored.*start_period/);
});

test("--all-resources creates unused networks and volumes as the application's own", async () => {
  const { ok } = inProject(`name: spare
services:
  job: {image: busybox, command: "true"}
  later: {image: busybox, command: "true", networks: [back], volumes: ["data:/data"]}
networks: {back: {}, idle: {}}
volumes: {data: {}, idle: {}}`);
  const names = async (kind) =>
    (await ok(`${kind} ls --format {{.Name}}`)).stdout.match(/spare_\w+/g) ?? [];
  await ok('compose --all-resources --dry-run up -d job');
  expect(await names('volume')).toEqual([]);
  await ok('compose --all-resources up -d job');
  expect(await names('volume')).toEqual(['spare_data', 'spare_idle']);
  expect(await names('network')).toEqual(['spare_back', 'spare_default', 'spare_idle']);
  expect((await ok('compose --all-resources run --rm later')).stderr).not.toMatch(/warn/i);
  await ok('compose --all-resources down -v');
  expect([await names('volume'), await names('network')]).toEqual([[], []]);
});

test('--all-resources works with a file from standard input', async () => {
  const input = 'name: piped\nservices: {job: {image: busybox}}\nvolumes: {idle: {}}';
  await world.ok(['compose', '-f', '-', '--all-resources', 'create'], { input });
  expect((await world.ok(['volume', 'ls', '-q'])).stdout).toBe('piped_idle\n');
});

test('the error for missing networks of a single container names no application', async () => {
  const { stderr } = await inProject('').docker('create --network one --network two busybox');
  expect(stderr).toMatch(/network one not found.*network two not found/s);
  expect(stderr).not.toContain('application');
});

test('a pull for something that is no platform is a bad request', async () => {
  const { send } = dockerClient(dockerSocketOf(world));
  expect(
    (await send('POST', '/images/create?fromImage=busybox&tag=latest&platform=nosuch')).status,
  ).toBe(400);
});
