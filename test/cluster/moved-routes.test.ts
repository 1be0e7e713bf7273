import { expect, test } from 'vitest';
import { certificateNeeds } from '../../src/cluster/certificates/needs.ts';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import { explainService } from '../../src/cluster/decide/why.ts';
import { get } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { routeMaps } from '../../src/ingress/route-maps.ts';
import { servedRoutes } from '../../src/ingress/served-routes.ts';
import { serversOf } from '../../src/ingress/servers.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import type { DeploymentOptions } from '../../src/model/deployment.ts';
import type { Service } from '../../src/model/project.ts';
import { Followers } from './followers.ts';
import { type Behaviour, dependsOn, deployment, service, World } from './world.ts';

type Services = Record<string, Service>;

const web = (more: Partial<Service> = {}, route: object = {}): Service =>
  service({ 'x-ingress': [{ host: 'a.test', port: 80, tls: 'internal', ...route }], ...more });
const broken = web({ image: 'broken' });

function start(services: Services = { web: web() }, behaviour: Behaviour = { exits: 1 }): World {
  const world = new World({ daemonVersion: '0.3.0' });
  world.behaviours['broken'] = behaviour;
  up(world, services);
  return world;
}

/** The containers to which a proxy sends the requests for a.test. */
function answering(world: World): string {
  const routes = servedRoutes(assignmentOf(world.view, 'node1').routed ?? []);
  const target = routeMaps(routes).hosts.find((one) => one.startsWith('a.test '));
  return routes
    .filter((one) => target === `a.test r_${one.id}`)
    .flatMap(serversOf)
    .flatMap((one) => (one.isEnabled ? get(world.view, 'task', one.name)?.containerName : []))
    .join(' ');
}

/** Out: who has answered, in turn. */
function settle(world: World): string[] {
  const seen = [answering(world)];
  for (let isBusy = true; isBusy; seen.push(answering(world))) isBusy = world.tick();
  return seen.filter((one, index) => one !== seen[index - 1]);
}

function up(
  world: World,
  services: Services,
  options: Partial<DeploymentOptions> = {},
  name = 'shop',
): string[] {
  const decision = world.up(
    deployment(services, { name, options: { removeOrphans: true, ...options } }),
  );
  expect(decision.diagnostics.filter((one) => one.severity === 'error')).toEqual([]);
  return settle(world);
}

function down(world: World): string[] {
  const all = {
    services: [],
    stopGraceMs: null,
    removeVolumes: false,
    fileServices: null,
    removeOrphans: false,
  };
  world.decide((view) => decideDown(view, { projectName: 'shop', ...all }));
  return settle(world);
}

const verdictOf = (world: World) =>
  judgeGoal(world.view, { projectName: 'shop', services: ['site', 'web'], goal: 'started' });

test('a renamed service answers until the new one is ready, and then goes', () => {
  const world = start();
  expect(up(world, { site: web({}, { port: 81 }) })).toEqual(['shop-web-1', 'shop-site-1']);
  expect([world.show(), verdictOf(world).kind]).toEqual(['site-1 running/running', 'reached']);
});

test.for<[string, Behaviour]>([
  ['exited (1)', { exits: 1 }],
  ['exited (0)', { exits: 0 }],
  ['is unhealthy', { health: 'unhealthy' }],
  ['no such image', { rejects: true }],
])(
  'if the new service fails (%s), `up` says so, and the old one keeps the host',
  ([reason, behaviour]) => {
    const world = start(undefined, behaviour);
    // A container without a health check is ready as soon as it runs.
    world.behaviours['broken'] = { health: 'starting', ...behaviour };
    expect(up(world, { site: broken })).toEqual(['shop-web-1']);
    expect(verdictOf(world)).toMatchObject({
      failures: [
        {
          error: { message: expect.stringContaining(`${reason}; service web still gets the requests`) },
        },
      ],
    });
    expect(explainService(world.view, { projectName: 'shop', serviceName: 'site', nowMs: 0 })).toContain(
      'service web gets the requests until site has a ready container',
    );
  },
);

const failed = (more: Services = {}): World => {
  const world = start(undefined, { health: 'unhealthy' });
  expect(up(world, { site: broken, ...more })).toEqual(['shop-web-1']);
  return world;
};

test.for<[string, Services, string[]]>([
  ['a correction', { site: web() }, ['shop-web-1', 'shop-site-1']],
  ['a third name', { www: web() }, ['shop-web-1', 'shop-www-1']],
  ['the former file', { web: web() }, ['shop-web-1']],
])('after a failed rename, %s loses no request, and leaves one container', ([, services, expected]) => {
  const world = failed();
  expect([...new Set(up(world, services).map((one) => one.replace('-next', '')))]).toEqual(expected);
  expect(world.show()).toBe(`${Object.keys(services)[0]}-1 running/running`);
});

test('a service that stays in the file answers for its former route, also after a second `up`', () => {
  const world = failed({ web: service() });
  expect(up(world, { site: broken, web: service() })).toEqual(['shop-web-1']);
  const seen = up(world, { site: web(), web: service() });
  expect([seen.includes(''), seen.at(-1)]).toEqual([false, 'shop-site-1']);
  expect(get(world.view, 'service', world.task('shop-web-1')?.serviceId ?? '')).not.toHaveProperty(
    'lentRoutes',
  );
});

test('a failed release returns to the very container that had the host', () => {
  const world = start(undefined, { health: 'unhealthy' });
  const before = world.task('shop-web-1')?.id;
  expect(up(world, { site: broken }, { isAtomic: true })).toEqual(['shop-web-1']);
  expect([world.show(), world.task('shop-web-1')?.id]).toEqual(['web-1 running/running', before]);
  expect(world.log).not.toContain('shop-web-1 stopped');
});

test('`down` also removes a service that has stayed for its route', () => {
  const world = failed();
  down(world);
  expect(world.show()).toBe('');
});

const port = { ports: [{ target: 80, published: '8080' }] };
test.for<[string, Services, Services]>([
  [
    'writes to a volume',
    { web: web({ volumes: [{ type: 'volume', target: '/data' }] }) },
    { site: broken },
  ],
  ['has a fixed name', { web: web({ container_name: 'web' }) }, { site: broken }],
  ['has a port that the new one needs', { web: web(port) }, { site: { ...broken, ...port } }],
  [
    'needs a service that goes',
    { web: web({ depends_on: dependsOn({ db: 'service_started' }) }), db: service() },
    { site: broken },
  ],
  ['would lose its `allow`', { web: web({}, { allow: ['10.0.0.1'] }) }, { site: broken }],
  ['speaks another protocol', { web: web({}, { protocol: 'https' }) }, { site: broken }],
  [
    'must stop before the new one starts',
    { web: web() },
    {
      site: {
        ...broken,
        deploy: { resources: {}, placement: {}, update_config: { order: 'stop-first' } },
      },
    },
  ],
])('a renamed service goes at once if it %s', ([, before, after]) => {
  const world = start(before, { health: 'unhealthy' });
  up(world, after);
  expect(world.show()).toBe('site-1 running/running');
});

test('other nodes learn of each change of the containers that are lent', () => {
  const world = start({ web: web({ scale: 2 }) }, { health: 'unhealthy' });
  let known: NodeObjects | undefined;
  const followers = new Followers(world.view);
  followers.connect(world.view, 'node1', (objects) => void (known = objects));
  world.onCommit = (events) => {
    followers.send(world.view, events);
    expect(known?.routed).toEqual(assignmentOf(world.view, 'node1').routed);
  };
  up(world, { site: broken });
  world.behaviours['busybox/1'] = { exits: 1 };
  expect(settle(world).at(-1)).toBe('shop-web-2');
  expect(up(world, { site: web({ image: 'fixed' }) }).at(-1)).toBe('shop-site-1');
});

const heir = { web: web({}, { moved_from: 'shop' }) };
const certified = (world: World) => certificateNeeds(world.view).get('a.test')?.service?.projectName;

test('with `moved_from`, another application gets the host when the first one gives it up', () => {
  const world = start();
  expect(up(world, heir, {}, 'blog')).toEqual(['shop-web-1']);
  expect(up(world, { web: web() })).toEqual(['shop-web-1']);
  expect(certified(world)).toBe('shop');
  expect(up(world, { web: service() })).toEqual(['blog-web-1']);
  expect(certified(world)).toBe('blog');
  expect(up(world, { web: web() })).toEqual(['shop-web-1']);
  expect(down(world)).toEqual(['blog-web-1']);
});

test('the certificate of a route that waits is not used, even if its application is the older one', () => {
  const world = start(heir);
  up(world, { web: web({}, { moved_from: 'blog' }) });
  expect(up(world, { web: web() }, {}, 'blog').at(-1)).toBe('blog-web-1');
  expect(certified(world)).toBe('blog');
});

test.for<[string, string, object, string]>([
  ['wiki', 'without the key', {}, 'add `moved_from: shop`'],
  ['wiki', 'beside one that already waits', { moved_from: 'shop' }, 'add `moved_from: blog`'],
  ['shop', 'if both would wait', { moved_from: 'blog' }, 'remove `moved_from` from that route first'],
  ['blog', 'with another `tls`', { moved_from: 'shop', tls: 'off' }, 'the same `tls`'],
])('%s does not get the host %s', ([name, , route, hint]) => {
  const world = start();
  up(world, heir, {}, 'blog');
  expect(world.up(deployment({ web: web({}, route) }, { name })).diagnostics).toMatchObject([
    { code: 'INGRESS_HOST_TAKEN', hint: expect.stringContaining(hint) },
  ]);
});
