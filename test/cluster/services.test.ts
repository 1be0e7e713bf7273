import { describe, expect, test } from 'vitest';
import { cidrHasIp, parseCidr, parseIp } from '../../src/base/cidr.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import type { TaskFacts } from '../../src/cluster/lower/task-facts.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import type { VirtualService } from '../../src/model/node-network.ts';
import type { ServiceAddress } from '../../src/model/objects.ts';
import type { Service } from '../../src/model/project.ts';
import { checkState } from '../../src/net/checked-state.ts';
import { deployment, node, service, World } from './world.ts';

const running: TaskFacts = { isRunning: true, isHealthy: true, hasEnded: false, isWaiting: false };

function addresses(world: World): Record<string, readonly ServiceAddress[]> {
  return Object.fromEntries(allOf(world.view, 'service').map((one) => [one.name, one.addresses ?? []]));
}

function up(services: Record<string, Partial<Service>>, subnet?: string): World {
  const world = new World();
  const networks =
    subnet === undefined ? {} : { networks: { default: { ipam: { config: [{ subnet }] } } } };
  world.up(
    deployment(Object.fromEntries(Object.entries(services).map(([name, one]) => [name, service(one)])), {
      project: networks,
    }),
  );
  return world;
}

function lowered(world: World, facts: (taskId: string) => TaskFacts | null = () => running) {
  const objects = assignmentOf(world.view, node.nodeId);
  return lowerNetwork(objects, facts);
}

function serviceOf(
  world: World,
  name: string,
  facts?: (taskId: string) => TaskFacts | null,
): VirtualService {
  return lowered(world, facts).services.find((one) => one.names.includes(name)) ?? expect.unreachable();
}

describe('the virtual address of a service', () => {
  test('is in the last quarter of the subnet, and stays when containers are replaced', () => {
    const world = up({ web: {}, db: {} });
    const before = addresses(world);
    const ips = Object.values(before).flatMap((list) => list.map((one) => one.ip));
    expect(new Set(ips).size).toBe(2);
    const subnet = allOf(world.view, 'network')[0]?.subnet?.replace(/0\.0\/16$/, '192.0/18') ?? '';
    for (const ip of ips)
      expect(
        cidrHasIp(parseCidr(subnet) ?? expect.unreachable(), parseIp(ip) ?? expect.unreachable()),
      ).toBe(true);
    world.up(deployment({ web: service({ image: 'other' }), db: service() }));
    expect(addresses(world)).toEqual(before);
  });

  test.for<[name: string, spec: Partial<Service>, subnet: string | undefined]>([
    [
      'with endpoint_mode: dnsrr',
      { deploy: { endpoint_mode: 'dnsrr', resources: {}, placement: {} } },
      undefined,
    ],
    ['does not exist in a small subnet', {}, '10.9.0.0/28'],
    ['without a network', { network_mode: 'none' }, undefined],
  ])('there is none %s', ([, spec, subnet]) => {
    const world = up({ web: spec }, subnet);
    expect(addresses(world)).toEqual({ web: [] });
    const names = lowered(world).endpoints.flatMap((one) => one.attachments.flatMap((at) => at.names));
    if (spec.network_mode === undefined) expect(names).toContain('web');
  });

  test("equals the container's address if the file specifies one for a single container", () => {
    const networks = { default: { ipam: { config: [{ subnet: '10.9.0.0/24' }] } } };
    const fixed = (ip: string): Service => service({ networks: { default: { ipv4_address: ip } } });
    const services = { a: fixed('10.9.0.9'), b: fixed('10.9.0.8') };
    const world = new World();
    world.up(deployment(services, { project: { networks } }));
    const found = Object.fromEntries(
      Object.entries(addresses(world)).map(([name, list]) => [name, list.map((one) => one.ip)]),
    );
    expect(found).toEqual({ a: ['10.9.0.9'], b: ['10.9.0.8'] });
    expect(
      allOf(world.view, 'task')
        .map((one) => one.attachments[0]?.ip)
        .sort(),
    ).toEqual(['10.9.0.8', '10.9.0.9']);
    expect(checkState(lowered(world)).services).toHaveLength(2);
  });

  test('changes if the file gives its address to a container', () => {
    const world = up({ web: {} }, '10.9.0.0/24');
    const taken = addresses(world)['web']?.[0]?.ip ?? '';
    const networks = { default: { ipam: { config: [{ subnet: '10.9.0.0/24' }] } } };
    const fixed = service({ networks: { default: { ipv4_address: taken } } });
    world.up(deployment({ web: service(), fixed }, { project: { networks } }));
    expect(addresses(world)['web']?.[0]?.ip).not.toBe(taken);
    expect(allOf(world.view, 'task').map((one) => one.attachments[0]?.ip)).toContain(taken);
  });
});

describe('on a node', () => {
  test('a port published over IPv6 is forwarded to both addresses of a container', () => {
    const world = new World();
    const networks = { default: { ipam: {}, enable_ipv6: true } };
    const web = service({ ports: [{ target: 80, published: '8080' }] });
    world.up(deployment({ web }, { project: { networks } }));
    const { ip, ip6 } = allOf(world.view, 'task')[0]?.attachments[0] ?? expect.unreachable();
    expect(ip6).not.toBeNull();
    expect(
      lowered(world).publishedPorts.map((one) => [one.hostIp, one.targets.map((target) => target.ip)]),
    ).toEqual([
      ['0.0.0.0', [ip]],
      ['::', [ip, ip6]],
    ]);
  });

  test("the service's name and aliases resolve to the virtual address, other names to containers", () => {
    const world = up({ web: { networks: { default: { aliases: ['www'] } }, scale: 2 } });
    expect(serviceOf(world, 'web')).toMatchObject({ names: ['web', 'www'], tasksName: 'tasks.web' });
    expect(serviceOf(world, 'web').members).toHaveLength(2);
    const names = lowered(world).endpoints.map((one) => one.attachments[0]?.names);
    for (const one of names)
      expect(one).toEqual([
        expect.stringMatching(/^\d{12}$/),
        expect.stringMatching(/^shop-web-/),
        'tasks.web',
      ]);
  });

  test('only healthy containers get connections; if there are none, all running ones do', () => {
    const world = up({ web: { scale: 3 } });
    const [first, second] = allOf(world.view, 'task').map((one) => one.id);
    const facts =
      (healthy: readonly (string | undefined)[]) =>
      (id: string): TaskFacts => ({ ...running, isHealthy: healthy.includes(id) });
    expect(serviceOf(world, 'web', facts([first, second])).members).toHaveLength(2);
    expect(serviceOf(world, 'web', facts([])).members).toHaveLength(3);
  });

  test('connections are held while a replacement or a restart is in progress, and refused otherwise', () => {
    const down: TaskFacts = { ...running, isRunning: false };
    const ports = [{ target: 80, published: '8080' }];
    const world = up({ web: { ports } });
    const port = (facts: TaskFacts) => lowered(world, () => facts).publishedPorts[0]?.whenEmpty;
    expect([serviceOf(world, 'web', () => down).whenEmpty, port(down)]).toEqual(['refuse', 'refuse']);
    world.up(deployment({ web: service({ ports, image: 'other' }) }));
    // Its turn has not come yet.
    expect([serviceOf(world, 'web', () => down).whenEmpty, port(down)]).toEqual(['refuse', 'refuse']);
    world.tick();
    expect([serviceOf(world, 'web', () => down).whenEmpty, port(down)]).toEqual(['hold', 'hold']);
    world.settle();
    expect([serviceOf(world, 'web', () => down).whenEmpty, port(down)]).toEqual(['hold', 'hold']);
    expect(port({ ...down, isWaiting: true })).toBe('refuse');
    // A container that its restart policy leaves stopped releases its port.
    expect(port({ ...down, hasEnded: true })).toBeUndefined();
    for (const more of [{ isWaiting: true }, { hasEnded: true }])
      expect(serviceOf(world, 'web', () => ({ ...down, ...more })).whenEmpty).toBe('refuse');
  });
});
