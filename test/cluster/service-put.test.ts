import { expect, test } from 'vitest';
import { decideDataCreate, decideDataLabels } from '../../src/cluster/decide/data.ts';
import { put } from '../../src/cluster/decide/draft.ts';
import {
  type ServicePut,
  servicePut,
  withPut,
} from '../../src/cluster/decide/docker-clients/service-put.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { PreparedDeployment } from '../../src/model/deployment.ts';
import { deployment, service, World } from './world.ts';

const wanted = (fields: Partial<ServicePut> = {}): ServicePut => ({
  projectName: 'shop',
  serviceName: 'web',
  spec: service({ image: 'web:1' }),
  version: null,
  isAlone: false,
  volumes: {},
  isForced: false,
  ...fields,
});

function store(world: World, one: PreparedDeployment): void {
  world.decide((view) => {
    const { changes, diagnostics } = decideStack(view, one, world.idGenerator);
    expect(diagnostics).toEqual([]);
    return withPut(view, one, changes, view.revision);
  });
  world.settle();
}

function withServices(...all: Partial<ServicePut>[]): World {
  const world = new World();
  for (const one of all) store(world, servicePut(world.view, wanted(one)));
  return world;
}

const versionOf = (world: World): number => allOf(world.view, 'service')[0].version;

test('services of a stack join one application, also one with the name of the stack', () => {
  const world = withServices({ serviceName: 'shop' }, {});
  expect(allOf(world.view, 'task').map((one) => one.containerName)).toEqual([
    'shop-shop-1',
    'shop-web-1',
  ]);
  expect(allOf(world.view, 'project')).toMatchObject([{ name: 'shop', workingDir: '/' }]);
});

test('the same definition gives a new version, and keeps the containers and the revision', () => {
  const world = withServices({});
  const state = () => [allOf(world.view, 'task'), allOf(world.view, 'revision')];
  const [before, version] = [state(), versionOf(world)];
  store(world, servicePut(world.view, wanted({ version })));
  expect(state()).toEqual(before);
  expect(versionOf(world)).toBeGreaterThan(version);
  expect(() => servicePut(world.view, wanted({ version }))).toThrow('update out of sequence');
});

test.for(['create', 'update'])(
  'of two clients that %s a service at once, the second is refused',
  (verb) => {
    const world = verb === 'create' ? new World() : withServices({});
    const version = verb === 'create' ? null : versionOf(world);
    const [first, second] = ['web:2', 'web:3'].map((image) =>
      servicePut(world.view, wanted({ version, spec: service({ image }) })),
    );
    store(world, first);
    expect(() => store(world, second)).toThrow(
      verb === 'create' ? 'already exists' : 'update out of sequence',
    );
  },
);

test.for([
  [{}, 'service shop_web already exists'],
  [
    { projectName: 'shop_web', serviceName: 'shop_web', isAlone: true },
    'service shop_web already exists',
  ],
  [{ serviceName: 'shop', isAlone: true }, 'taken by an application'],
  [{ projectName: 'solo' }, 'taken by a service'],
] as const)('names are unique: %j', ([fields, message]) => {
  const world = withServices({}, { projectName: 'solo', serviceName: 'solo', isAlone: true });
  expect(() => servicePut(world.view, wanted(fields))).toThrow(message);
});

const mounting = (name: string): Partial<ServicePut> => ({
  spec: service({ volumes: [{ type: 'volume', source: name, target: '/data' }] }),
  volumes: { [name]: { name, labels: { a: 'b' } } },
});

test('a volume is created once, and services of any application use it', () => {
  const world = withServices(
    mounting('data'),
    { ...mounting('data'), serviceName: 'second' },
    { ...mounting('data'), projectName: 'other' },
  );
  expect(allOf(world.view, 'volume')).toMatchObject([{ name: 'data', labels: { a: 'b' } }]);
});

test("the name of a volume is not mistaken for the key of another one in the application's file", () => {
  const world = new World();
  const db = service({ volumes: [{ type: 'volume', source: 'data', target: '/data' }] });
  world.up(deployment({ db }, { project: { volumes: { data: { name: 'shop_data' } } } }));
  expect(() => servicePut(world.view, wanted(mounting('data')))).toThrow('data stands for shop_data');
  store(world, servicePut(world.view, wanted(mounting('shop_data'))));
  expect(allOf(world.view, 'volume')).toHaveLength(1);
});

test('only the labels of a secret change', () => {
  const world = new World();
  const secret = { kind: 'secret', name: 'key', labels: {}, dataBase64: 'QQ==' } as const;
  world.decide((view) => [put(decideDataCreate(view, secret, world.idGenerator))]);
  expect(decideDataLabels(world.view, secret)).toEqual([]);
  expect(() => decideDataLabels(world.view, { ...secret, dataBase64: 'Qg==' })).toThrow(
    'another content',
  );
  world.decide((view) => decideDataLabels(view, { kind: 'secret', name: 'key', labels: { a: 'b' } }));
  expect(allOf(world.view, 'secret')).toMatchObject([{ labels: { a: 'b' }, dataBase64: 'QQ==' }]);
});

test('an update without a version is refused if the service changes before the update is stored', () => {
  const world = withServices({});
  const [first, second] = ['web:2', 'web:3'].map((image) =>
    servicePut(world.view, wanted({ version: undefined, volumes: undefined, spec: service({ image }) })),
  );
  store(world, first);
  expect(() => store(world, second)).toThrow('update out of sequence');
});

test('the port of another service of the stack is refused, so that it is not taken later', () => {
  const spec = service({ ports: [{ target: 80, published: '8042', protocol: 'tcp' }] });
  const world = withServices({ serviceName: 'db', spec }, {});
  const update = servicePut(world.view, wanted({ spec, version: undefined }));
  expect(decideStack(world.view, update, world.idGenerator)).toMatchObject({
    isRefused: true,
    diagnostics: [{ message: 'port 8042/tcp is published by service db of application shop' }],
  });
});
