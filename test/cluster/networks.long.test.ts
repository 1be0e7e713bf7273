import { describe, expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { decideDown } from '../../src/cluster/decide/commands.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { deployment, node, service, World } from './world.ts';
import { deployed, down } from './shop.ts';

describe('networks', () => {
  test('a network with a new definition is recreated with all its containers', () => {
    const services = {
      a: service({ networks: { front: null } }),
      b: service({ networks: { front: null } }),
    };
    const project = (subnet: string): object => ({
      networks: { front: { ipam: { config: [{ subnet }] } } },
    });
    const world = deployed(services as never, { project: project('10.5.0.0/24') });
    expect(allOf(world.view, 'task').map((one) => one.attachments[0]?.ip)).toEqual([
      '10.5.0.2',
      '10.5.0.3',
    ]);
    const warningsOf = (options): string[] =>
      world
        .up(deployment({ a: services.a }, { project: project('10.5.0.0/16'), options }))
        .diagnostics.map((one) => one.message);
    expect(warningsOf({ services: ['a'] })).toContain(
      'network shop_front has changed, but stays as it is',
    );
    expect(warningsOf({})).toContain('network shop_front is made anew, which also replaces shop (b)');
    world.settle();
    expect(allOf(world.view, 'network').map((one) => one.subnet)).toEqual(['10.5.0.0/16']);
    expect(world.show()).toBe('a-1 running/running\nb-1 running/running');
  });

  test('pools avoid subnets that a node reports later', () => {
    const world = new World();
    world.decide((view) =>
      decideReport(view, {
        nodeId: node.nodeId,
        tasks: [],
        removedVolumes: [],
        hostSubnets: ['172.17.4.0/24', '172.18.0.0/30'],
      }),
    );
    world.up(deployment({ a: service() }));
    expect(allOf(world.view, 'network').map((one) => one.subnet)).toEqual(['172.19.0.0/16']);
  });

  test('there are over 1,000 networks, and those after the first 31 hold the largest application', () => {
    const world = new World();
    const keys = Array.from({ length: 100 }, (_, index) => `n${index}`);
    const networks = Object.fromEntries(keys.map((key) => [key, {}]));
    for (let index = 0; index < 10; index += 1)
      world.up(deployment({ a: service({ networks }) }, { name: `p${index}`, project: { networks } }));
    const subnets = allOf(world.view, 'network').map((one) => one.subnet ?? '');
    expect(new Set(subnets).size).toBe(1000);
    const added = subnets.filter((one) => !/^(?:172|192)\./.test(one));
    expect(added.length).toBeLessThanOrEqual(970);
    expect(added).toContain('10.128.0.0/18');
    for (const one of added) expect(one).toMatch(/^10\..*\/18$/);
    expect(2 ** (32 - 18) * 0.75).toBeGreaterThan(limits.clusterContainersMax);
  });

  test.for([
    ['Google Cloud', ['10.128.0.1/32'], '10.64.0.0/18'],
    ['AWS', ['10.0.1.0/24'], '10.128.0.0/18'],
    ['both', ['10.0.1.0/24', '10.156.0.1/32'], '10.64.0.0/18'],
    ['all ranges', ['10.0.1.0/24', '10.64.0.0/24', '10.128.0.1/32'], '10.128.64.0/18'],
  ])(
    'the 32nd network stays away from the private network of a node: %s',
    ([, hostSubnets, expected]) => {
      const world = new World();
      const report = { nodeId: node.nodeId, tasks: [], removedVolumes: [], hostSubnets };
      world.decide((view) => decideReport(view, report));
      const networks = Object.fromEntries(Array.from({ length: 32 }, (_, index) => [`n${index}`, {}]));
      world.up(deployment({ a: service({ networks }) }, { project: { networks } }));
      const subnets = allOf(world.view, 'network').map((one) => one.subnet ?? '');
      expect(subnets.filter((one) => one.startsWith('10.'))).toEqual([expected]);
    },
  );

  test("pools avoid the host's subnets and each other", () => {
    const world = new World();
    for (let index = 0; index < 17; index += 1)
      world.up(deployment({ a: service() }, { name: `p${index}` }));
    const subnets = allOf(world.view, 'network').map((one) => one.subnet);
    expect(new Set(subnets).size).toBe(17);
    expect(subnets).toContain('192.168.16.0/20');
    expect(subnets).not.toContain('192.168.0.0/20');
  });

  test('a static address belongs to one container, and is passed on to its replacement', () => {
    const fixed = (command: string[] | null = null): ReturnType<typeof service> =>
      service({ command, networks: { front: { ipv4_address: '10.6.0.9' } } });
    const project = { networks: { front: { ipam: { config: [{ subnet: '10.6.0.0/24' }] } } } };
    const world = deployed({ a: fixed() } as never, { project });
    world.up(deployment({ a: fixed(['new']) }, { project }));
    world.settle();
    expect(allOf(world.view, 'task').map((one) => one.attachments[0]?.ip)).toEqual(['10.6.0.9']);
    const clash = world.up(deployment({ a: fixed(), b: fixed() }, { project }));
    expect(clash.diagnostics.map((one) => one.code)).toEqual(['CLUSTER_ADDRESS_IN_USE']);
  });

  test.for([
    [{}, {}, {}, true],
    [{ host_ip: '127.0.0.1' }, {}, {}, true],
    [{ host_ip: '127.0.0.1' }, { host_ip: '127.0.0.2' }, {}, false],
    [{ protocol: 'udp' }, {}, {}, false],
    [{ published: '8080-8081' }, {}, {}, false],
    [{ published: '0' }, { published: '0' }, {}, false],
    [{}, {}, { services: ['a'] }, false],
    [{}, {}, { scale: { b: 0 } }, false],
  ] as const)(
    'two services of a file with the ports %j and %j, of %j: refused at its place is %j',
    ([a, b, options, isRefused]) => {
      const world = new World();
      const publishing = (more: object): ReturnType<typeof service> =>
        service({ ports: [{ target: 80, published: '8080', protocol: 'tcp', ...more }] });
      const decision = world.up(deployment({ a: publishing(a), b: publishing(b) }, { options }));
      expect(decision.isRefused).toBe(isRefused);
      expect(decision.diagnostics.map((one) => [one.code, one.path, one.message])).toEqual(
        isRefused
          ? [
              [
                'CLUSTER_PORT_IN_USE',
                'services.b.ports[0]',
                'services a and b both publish port 8080/tcp',
              ],
            ]
          : [],
      );
      expect(allOf(world.view, 'service').length === 0).toBe(isRefused);
    },
  );

  test('a published port belongs to one application', () => {
    const web = service({ ports: [{ target: 80, published: '8080', protocol: 'tcp' }] });
    const world = deployed({ web } as never);
    const blog = deployment({ web }, { name: 'blog' });
    expect(world.up(blog).diagnostics).toMatchObject([
      {
        code: 'CLUSTER_PORT_IN_USE',
        message: 'port 8080/tcp is published by service web of application shop',
        hint: expect.stringContaining('flotilla app stop -p shop web'),
        path: 'services.web.ports[0]',
      },
    ]);
    expect(get(world.view, 'project', 'blog')).toBeUndefined();
    world.decide((view) => decideDown(view, down));
    // It waits until the containers of the other one are gone.
    expect(world.up(blog).isRefused).toBe(false);
    world.settle();
    expect(world.task('blog-web-1')).toMatchObject({ status: { state: 'running', error: null } });
  });
});
