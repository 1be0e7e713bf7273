import { expect, test } from 'vitest';
import { confineDeployment } from '../../src/actions/confine/deployments.ts';
import { permitRecords } from '../../src/actions/confine/holdings.ts';
import { ImageReach } from '../../src/actions/confine/images.ts';
import { Reach } from '../../src/actions/confine/reach.ts';
import { notPermitted } from '../../src/actions/confine/refusal.ts';
import { AppError } from '../../src/base/app-error.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { createQueries } from '../../src/manager/queries.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { programVersion } from '../../src/base/version.ts';

const { signal } = new AbortController();
const asking = { credentials: undefined, signal };
const mount = (source: string) => ({ volumes: [{ type: 'volume' as const, source, target: '/x' }] });

/** The store with the project bank, and the images of a node. Only `public/…` is in a registry. */
function cluster() {
  const world = new World({ daemonVersion: programVersion });
  const queries = createQueries({ view: () => world.view, onCommit: () => () => undefined });
  const image = (id: string, name: string, isPulled: boolean, project?: string) => ({
    id,
    tags: [name],
    repoDigests: isPulled ? [`${name.split(':')[0]}@sha256:${'0'.repeat(64)}`] : [],
    config: { labels: project === undefined ? {} : { 'com.docker.compose.project': project } },
  });
  const all = [
    image('sha256:aa', 'ledger:1', false, 'bank'),
    image('sha256:bb', 'private/tool:1', true),
    image('sha256:cc', 'public/db:1', true),
    image('sha256:dd', 'loaded:1', false),
  ];
  const registry = { id: 'sha256:cc' };
  const images = {
    get: async (name: string) => all.find((one) => one.tags[0] === name || one.id === name) ?? null,
    probe: async () => registry,
    pin: async ({ reference }: { reference: string }) => {
      if (reference.startsWith('public/')) return reference;
      throw new AppError({ code: 'ENGINE_PULL_DENIED', message: 'denied' });
    },
  };
  const parts = { queries, engine: { images }, manager: null, daemon: { rootDir: '/root' } } as never;
  const deploy = (one: Deployment) =>
    world.decide((view) => {
      const decision = decideStack(view, one, world.idGenerator);
      expect(decision.diagnostics.filter(({ severity }) => severity === 'error')).toEqual([]);
      return decision.changes;
    });
  const services = Object.fromEntries(
    all.map((one, index) => [`s${index}`, service({ image: one.tags[0] ?? '' })]),
  );
  const web = service({ ...mount('data'), 'x-ingress': [{ host: '*.bank.localhost', port: 80 }] });
  deploy(deployment({ ...services, web }, { name: 'bank', project: { volumes: { data: {} } } }));
  return {
    parts,
    queries,
    registry,
    deploy,
    permit: (...permits: string[]) =>
      world.decide(() => [putRecord(permitRecords, 'shop', { permits })]),
    /** The permits that the refusal asks for. */
    missing: (one: Deployment) =>
      confineDeployment(parts, one, { signal }).then(
        () => [],
        (error: AppError) =>
          error.reasons.map(({ hint }) => hint?.split('\n')[0].split(' add shop ')[1]),
      ),
  };
}

test.for<[string, object, object, string[]]>([
  ['its own volume', mount('data'), { volumes: { data: {} } }, []],
  [
    "another project's volume",
    mount('v'),
    { volumes: { v: { name: 'bank_data' } } },
    ['volume=bank_data'],
  ],
  [
    'a volume that another project may create',
    mount('v'),
    { volumes: { v: { name: 'bank_new' } } },
    ['volume=bank_new'],
  ],
  [
    'a definition that no service uses',
    {},
    { volumes: { v: { name: 'bank_data' } } },
    ['volume=bank_data'],
  ],
  ['a volume for each slot', mount('v'), { volumes: { v: { name: 'shop_{{.Task.Slot}}' } } }, []],
  [
    "another project's network",
    {},
    { networks: { default: { name: 'bank_default', external: true } } },
    ['network=bank_default'],
  ],
  [
    'secrets',
    {},
    { secrets: { a: { name: 'shop_a', external: true }, b: { name: 'root', external: true } } },
    ['secret=root'],
  ],
  [
    "a new secret or config with another project's name",
    {},
    {
      secrets: { a: { name: 'bank_ext', environment: 'S' }, own: { environment: 'S' } },
      configs: { b: { name: 'bank_next', content: 'x' } },
    },
    ['secret=bank_ext', 'config=bank_next'],
  ],
  [
    "another project's container",
    { volumes_from: ['container:bank-web-1'] },
    {},
    ['container=bank-web-1'],
  ],
  [
    "the name of another project's container",
    { container_name: 'bank-web-2' },
    {},
    ['container=bank-web-2'],
  ],
  ['a free domain', { 'x-ingress': [{ host: 'shop.localhost', port: 80 }] }, {}, []],
  [
    "another project's domain",
    { 'x-ingress': [{ host: 'www.bank.localhost', port: 80 }] },
    {},
    ['domain=www.bank.localhost'],
  ],
  ['an image that another project has built', { image: 'ledger:1' }, {}, ['image=ledger']],
  ['the ID of that image', { image: 'sha256:aa' }, {}, ['image=sha256:aa']],
  ['a private image, whatever its tag', { image: 'private/tool:2' }, {}, ['image=private/tool']],
  ['a public image that another project runs', { image: 'public/db:1', pull_policy: 'always' }, {}, []],
  ['an image that an admin has loaded', { image: 'loaded:1' }, {}, []],
])('%s needs these permits, and then nothing', async ([, web, project, expected]) => {
  const { missing, permit } = cluster();
  const wanted = deployment({ web: service({ image: 'public/web', ...web }) }, { project });
  expect(await missing(wanted)).toEqual(expected);
  permit(...expected);
  expect(await missing(wanted)).toEqual([]);
});

test('a project keeps its wildcard without a permit when another one is let in below it', async () => {
  const { missing, deploy } = cluster();
  const routed = (host: string) => ({
    web: service({ image: 'public/web', 'x-ingress': [{ host, port: 80 }] }),
  });
  deploy(deployment(routed('*.shop.localhost')));
  deploy(deployment(routed('docs.shop.localhost'), { name: 'docs' }));
  expect(await missing(deployment(routed('*.shop.localhost')))).toEqual([]);
  expect(await missing(deployment(routed('docs.shop.localhost')))).toEqual([
    'domain=docs.shop.localhost',
  ]);
});

test('a route that waits for the host of another project gives no right to that host', async () => {
  const { missing, deploy, permit } = cluster();
  const routed = (more: object) => ({
    web: service({ image: 'public/web', 'x-ingress': [{ host: 'old.localhost', port: 80, ...more }] }),
  });
  const waiting = deployment(routed({ moved_from: 'old' }));
  deploy(deployment(routed({}), { name: 'old' }));
  expect(await missing(waiting)).toEqual(['domain=old.localhost']);
  deploy(waiting);
  expect(await missing(deployment(routed({ path: '/login' })))).toEqual(['domain=old.localhost']);
  permit('domain=old.localhost');
  expect(await missing(waiting)).toEqual([]);
});

test('a pull may not move a name that another project runs', async () => {
  const { missing, registry } = cluster();
  registry.id = 'sha256:ee';
  expect(await missing(deployment({ db: service({ image: 'public/db:1' }) }))).toEqual([]);
  expect(
    await missing(deployment({ db: service({ image: 'public/db:1', pull_policy: 'always' }) })),
  ).toEqual(['tag=public/db']);
});

test('only names of the project can be given to images, unless others or an admin run them', async () => {
  const { parts, deploy } = cluster();
  deploy(deployment({ agent: service({ image: 'shop-agent', privileged: true }) }));
  deploy(deployment({ one: service({ image: 'shop-lent' }) }, { name: 'blog' }));
  const images = new ImageReach(parts, ['shop']);
  const names = [
    'shop-web',
    'a.io/shop/web:1',
    'bank-web',
    'postgres:16',
    'shop-agent',
    'shop-lent:latest',
  ];
  expect(names.filter((one) => images.toName(one) === null)).toEqual(['shop-web', 'a.io/shop/web:1']);
  expect(await images.toUse('sha256:cc', asking)).toBe(null);
});

test('an image that an application has built stays its own after `down`, whatever its name', async () => {
  const { queries } = cluster();
  const labels = { 'com.docker.compose.project': 'shop_eu' };
  const built = { id: 'sha256:ee', tags: ['shop_eu-web:latest'], repoDigests: [], config: { labels } };
  const parts = { queries, engine: { images: { get: async () => built } }, manager: null } as never;
  const missingFor = (project: string) => new ImageReach(parts, [project]).toUse('shop_eu-web', asking);
  expect(await missingFor('shop')).toEqual({ kind: 'image', value: 'shop_eu-web' });
  expect(await missingFor('shop_eu')).toBe(null);
});

test('what an admin has given to a service is not reached through the project', async () => {
  const { missing, deploy, parts, queries } = cluster();
  const volumes = { root: { driver_opts: { type: 'none', o: 'bind', device: '/' } } };
  const plain = service({ image: 'public/web' });
  const ofAdmin = deployment(
    { agent: service({ ...mount('root'), pid: 'service:web' }), web: plain },
    { project: { volumes } },
  );
  deploy(ofAdmin);
  const only = (one: object, project = {}) =>
    deployment(
      { agent: plain, own: { ...plain, ...one } },
      { project, options: { services: ['own'], noDeps: true } },
    );
  expect(await missing(only({}, { volumes }))).toEqual([]);
  expect(await missing(only(mount('root')))).toEqual(['path=/']);
  expect(await missing(only({ volumes_from: ['agent'] }))).toEqual(['path=/']);
  expect(await missing(only({ pid: 'service:web' }))).toEqual(['path=/']);
  expect(await missing(deployment({ web: plain }))).toEqual(['path=/']);
  const reach = new Reach(parts, 'shop');
  expect(queries.tasks('shop').map((one) => reach.excessOfTask(one).length)).toEqual([1, 1]);
  // With the admin's hash, the old container would stay, and count as harmless.
  const forged = { ...deployment({ agent: plain, web: plain }), serviceHashes: ofAdmin.serviceHashes };
  expect((await confineDeployment(parts, forged, { signal })).serviceHashes).toEqual({});
});

test('a path without content is a path of the host', async () => {
  const { missing } = cluster();
  const volumes = [{ type: 'bind' as const, source: '/etc', target: '/x', read_only: true }];
  const wanted = deployment({ web: service({ image: 'public/web', volumes }) });
  expect(await missing({ ...wanted, files: { '/etc': { digest: '', parts: ['AA=='] } } })).toEqual([]);
  expect(await missing({ ...wanted, files: { '/etc': { digest: '', parts: [] } } })).toEqual([
    'path-ro=/etc',
  ]);
});

test.for([
  ['/root/projects/shop/data', []],
  ['/root/projects/shop/{{.Task.Slot}}', []],
  ['/root/projects/shop/{{.Service.Name}}', ["'path=/root/projects/shop/{{.Service.Name}}'"]],
  ['/root/projects/shop/../bank', ['path=/root/projects/shop/../bank']],
  ['/root/projects/shop2', ['path=/root/projects/shop2']],
  ['/etc/localtime', ['path=/etc/localtime']],
] as const)('a writable mount of %s needs %j', async ([source, permits]) => {
  const volumes = [{ type: 'bind' as const, source, target: '/x' }];
  expect(
    await cluster().missing(deployment({ web: service({ image: 'public/web', volumes }) })),
  ).toEqual(permits);
});

test('files only fill a path that may be written', async () => {
  const { missing, permit } = cluster();
  permit('path-ro=/etc');
  const volumes = [{ type: 'bind' as const, source: '/etc', target: '/x', read_only: true }];
  const wanted = deployment({ web: service({ image: 'public/web', volumes }) });
  expect(await missing({ ...wanted, files: { '/etc#fill': { digest: '', parts: ['AA=='] } } })).toEqual([
    'path=/etc',
  ]);
});

test("staging gets no hint to take the name of production's image, which would stop production's pushes", () => {
  const { parts, deploy } = cluster();
  deploy(deployment({ web: service({ image: 'shop-app', build: { context: '.' } }) }));
  const images = new ImageReach(parts, ['shop-staging']);
  const hintFor = (name: string) =>
    notPermitted('shop-staging', images.toName(name) ?? expect.unreachable(), name).hint;
  expect(hintFor('shop-app')).toBe(
    'another application builds this image; give each its own: image: ${COMPOSE_PROJECT_NAME}-app',
  );
  expect(hintFor('other')).toContain('flotilla permit add shop-staging tag=other');
  expect(images.toName('shop-staging-app')).toBeNull();
});
