import { expect, test } from 'vitest';
import { differingKeys } from '../../src/docker/import/compare.ts';
import { describe } from '../../src/docker/import/describe.ts';
import { applicationsOf, companionsOf, obstaclesOf } from '../../src/docker/import/inventory.ts';
import { requestOf } from '../../src/docker/import/request.ts';
import { Settings } from '../../src/docker/settings.ts';
import { listApplications } from '../../src/wire/docker-engine/applications.ts';
import { fc } from '../property.ts';
// The answers of Docker 28.5, without empty values: the project shop, and the container proxy on its network.
import recorded from './import-recorded.json' with { type: 'json' };

function read(change = (_answers) => {}) {
  const answers = structuredClone(recorded);
  change(answers);
  const lists = ['containers', 'volumes', 'networks', 'services', 'secrets', 'configs', 'nodes'];
  const details = {
    ...Object.fromEntries(lists.map((key) => [key, new Settings(answers).objects(key)])),
    info: new Settings(answers.info),
    images: new Map(answers.images.map((one) => [one.Id, new Settings(one)])),
    changes: new Map(),
  };
  const [shop, proxy] = applicationsOf(details).map((one) => ({
    ...one,
    deployment: { project: describe(one, one.name, details) },
  }));
  const request = requestOf([proxy, shop], details, {
    socketPath: '/run/docker.sock',
    readFile: () => null,
  });
  return { details, shop, proxy, request };
}

test('a written file has what the user has chosen, and no defaults', () => {
  const { shop, proxy } = read();
  expect(shop.deployment.project.services.db).toEqual({
    image: 'busybox',
    command: ['sleep', '1d'],
    entrypoint: null,
    restart: 'always',
    environment: { PRICE: '$5' },
    networks: { default: {} },
    volumes: [
      { type: 'volume', source: 'data', target: '/data' },
      { type: 'volume', target: '/queue' },
    ],
  });
  expect(proxy.deployment.project).toMatchObject({
    services: { proxy: { container_name: 'proxy', hostname: 'front' } },
    networks: { shop_default: { external: true } },
  });
});

test.for<[string[], object]>([
  [[], {}],
  [[], { environment: { PRICE: '$5', UNSET: null }, hostname: recorded.containers[0].Config.Hostname }],
  [['hostname'], { hostname: 'other' }],
  [['environment.PRICE'], { environment: {} }],
  [['environment.EMPTY'], { environment: { PRICE: '$5', EMPTY: '' } }],
  [['image', 'command'], { image: 'busybox:1', command: null }],
  [
    ['restart', 'mem_limit'],
    { restart: 'on-failure', deploy: { resources: { limits: { memory: '64' } } } },
  ],
  [['healthcheck.test'], { healthcheck: { disable: true } }],
  [
    ['networks.default.aliases', 'ports'],
    { networks: { default: { aliases: ['sql'] } }, ports: [{ target: 1 }] },
  ],
  [['volumes./data'], { volumes: [] }],
  [
    ['volumes./data'],
    { volumes: [{ type: 'volume', source: 'data', target: '/data/', read_only: true }] },
  ],
])('a changed file differs from its container in %j', ([keys, change]) => {
  const { shop, details } = read();
  const { project } = shop.deployment;
  const service = { ...project.services.db, ...change };
  expect(differingKeys(shop.containers[0], { project, service, all: shop.containers }, details)).toEqual(
    keys,
  );
});

test('a written file never differs from its containers', () => {
  const { shop, proxy, details } = read();
  for (const {
    containers: all,
    deployment: { project },
  } of [shop, proxy])
    for (const one of all)
      expect(
        differingKeys(one, { project, service: project.services[one.serviceName], all }, details),
      ).toEqual([]);
});

test('the owner of a network moves first, with its volumes, images and generated host names', () => {
  const [db] = recorded.containers;
  expect(read().request).toMatchObject({
    applications: [
      {
        name: 'shop',
        volumes: [{ name: 'shop_data' }, { owner: { serviceName: 'db', slot: 1, target: '/queue' } }],
        images: { db: { id: db.Image, digest: recorded.images[0].RepoDigests[0] } },
        hostnames: [{ name: db.Config.Hostname }, { serviceName: 'web' }],
      },
      { name: 'proxy', hostnames: [] },
    ],
    networks: [],
    docker: {
      containers: [{ name: 'shop-db-1', restart: 'always', rank: 0 }, { rank: 1 }, { name: 'proxy' }],
    },
  });
});

test('a container on the same network moves too, unless it is stopped', () => {
  const shared = ({ shop, proxy }) => [...companionsOf([shop], [shop, proxy]).values()];
  expect(shared(read())).toEqual(['the network shop_default']);
  expect(shared(read(({ containers }) => (containers[2].State.Running = false)))).toEqual([]);
});

test.for([
  ['Docker Desktop', ({ info }) => (info.OperatingSystem = 'Docker Desktop')],
  ['shifts the owners', ({ info }) => info.SecurityOptions.push('name=rootless')],
  ['plugin rexray', ({ volumes }) => (volumes[0].Driver = 'rexray')],
  ['--rm', ({ containers }) => (containers[1].HostConfig.AutoRemove = true)],
])('an import is refused: %s', ([text, change]) => {
  const { shop, details } = read(change);
  expect(obstaclesOf(shop, details)).toEqual([expect.stringContaining(text)]);
});

test('a Swarm of several nodes only keeps its stacks', () => {
  const { shop, details } = read(({ info }) => (info.Swarm = { Nodes: 2 }));
  expect(obstaclesOf(shop, details)).toEqual([]);
  expect(obstaclesOf({ ...shop, kind: 'stack' }, details)).toEqual(['its Swarm has several nodes']);
});

test('however containers share volumes, each is copied once, and stays at its mount point', async () => {
  const names = ['data', 'shop_data', 'proxy_data', 'a'.repeat(64), 'b'.repeat(64)];
  await fc.assert(
    fc.property(fc.array(fc.subarray(names), { minLength: 3, maxLength: 3 }), (used) => {
      const { request, shop } = read((answers) => {
        answers.volumes = names.map((Name) => ({ Name, Driver: 'local' }));
        for (const [index, one] of answers.containers.entries())
          one.Mounts = used[index].map((Name) => ({
            Type: 'volume',
            Name,
            Destination: `/${Name}`,
            RW: true,
          }));
      });
      const copied = request.applications.flatMap((one) => one.volumes);
      expect(copied.map((one) => one.name).sort()).toEqual([...new Set<string>(used.flat())].sort());
      const { services, volumes } = shop.deployment.project;
      for (const { source, target } of services.db.volumes ?? []) {
        const found =
          source === undefined ? copied.find((one) => one.owner?.target === target) : volumes[source];
        expect(`/${found.name}`).toBe(target);
      }
    }),
  );
});

test('the import knows the names that warnings use', async () => {
  const listed = recorded.containers.map(({ Name, Config }) => ({
    Names: [Name],
    Labels: Config.Labels,
  }));
  const named = await listApplications({ call: async () => listed });
  const { proxy, shop } = read();
  expect(named.map((one) => one.name)).toEqual([proxy.name, shop.name]);
});
