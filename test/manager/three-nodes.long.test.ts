import { afterEach, expect, test } from 'vitest';
import { cidrOf, formatCidr, parseIp } from '../../src/base/cidr.ts';
import { AppError } from '../../src/base/app-error.ts';
import { takenPorts } from '../../src/cluster/problems/nodes.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { PublishedPort, VirtualService } from '../../src/model/node-network.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import type { Service } from '../../src/model/project.ts';
import { dependsOn, deployment, service } from '../cluster/world.ts';
import { nodeIds, startThreeNodes, type NodeId, type ThreeNodes } from './three-nodes.ts';

let running: ThreeNodes | null = null;
afterEach(async () => {
  await running?.close();
  running = null;
});

async function start(...options: Parameters<typeof startThreeNodes>): Promise<ThreeNodes> {
  running = await startThreeNodes(...options);
  const { store, eventually } = running;
  await eventually(() =>
    expect(allOf(store.view(), 'node').flatMap((one) => one.number ?? []).length).toBe(3),
  );
  return running;
}

const web = (fields: Partial<Service> = {}): Service =>
  service({
    scale: 3,
    ports: [{ target: 80, published: '8080', protocol: 'tcp' }],
    healthcheck: { test: ['CMD', 'true'] },
    ...fields,
  });

function tasks({ store }: ThreeNodes, name: string): TaskObject[] {
  return allOf(store.view(), 'task').filter((one) => one.serviceName === name);
}

function addresses(cluster: ThreeNodes, name: string): string[] {
  return tasks(cluster, name)
    .flatMap((one) => one.attachments[0]?.ip ?? [])
    .sort();
}

/** The virtual address of a service, and its published port, as a node sees them. */
function seenBy(
  { nodes }: ThreeNodes,
  id: NodeId,
): { readonly service: VirtualService | undefined; readonly port: PublishedPort | undefined } {
  const { services, publishedPorts } = nodes[id].state();
  return {
    service: services.find((one) => one.names.includes('web')),
    port: publishedPorts.find((one) => one.hostPort === 8080),
  };
}

/** Health checks pass. */
function heal({ nodes }: ThreeNodes): void {
  for (const { engine } of Object.values(nodes))
    for (const one of engine.containers.list())
      if (one.state === 'running' && one.health !== 'healthy') engine.setHealth(one.id, 'healthy');
}

async function settle(cluster: ThreeNodes, name: string, count: number): Promise<void> {
  await cluster.eventually(() => {
    heal(cluster);
    const all = tasks(cluster, name);
    expect(all.map((one) => one.status.health)).toEqual(Array.from({ length: count }, () => 'healthy'));
  });
}

test('services and published ports lead to the containers on all nodes', async () => {
  const cluster = await start();
  await cluster.manager.control.deploy(deployment({ web: web() }));
  await settle(cluster, 'web', 3);
  expect(new Set(tasks(cluster, 'web').map((one) => one.nodeId)).size).toBe(3);
  const all = addresses(cluster, 'web');
  await cluster.eventually(() => {
    for (const id of nodeIds) {
      const { service: found, port } = seenBy(cluster, id);
      expect(found?.members.map((one) => one.ip).sort()).toEqual(all);
      expect(port?.targets.map((one) => one.ip).sort()).toEqual(all);
      const { overlay } = cluster.nodes[id].state();
      expect([overlay?.publicKey, overlay?.peers.length]).toEqual([`key-${id}`, 2]);
      expect(overlay?.peers.map((one) => one.isDirect)).toEqual([true, true]);
      expect(overlay?.endpoints.flat().length).toBe(2);
      expect(overlay?.entrances).toEqual([
        { ip: port?.targets[0]?.ip, port: 80, protocol: 'tcp', isEncrypted: true },
      ]);
    }
  });
});

test('a port that is published on IPv6 leads to the IPv6 address of a container on another node', async () => {
  const cluster = await start();
  const networks = { default: { ipam: {}, enable_ipv6: true } };
  await cluster.manager.control.deploy(
    deployment({ web: web({ scale: 1 }) }, { project: { networks } }),
  );
  await settle(cluster, 'web', 1);
  const [task] = tasks(cluster, 'web');
  const { ip = '', ip6 = '' } = task?.attachments[0] ?? {};
  const home = task?.nodeId ?? '';
  await cluster.eventually(() => {
    for (const id of nodeIds) {
      const { publishedPorts, overlay } = cluster.nodes[id].state();
      const port = publishedPorts.find((one) => one.hostIp === '::');
      expect(port?.targets.map((one) => one.ip)).toEqual([ip, ip6]);
      const subnets = overlay?.peers.flatMap((one) => one.subnets.map(({ subnet }) => subnet));
      if (id === home) expect(overlay?.entrances.map((one) => one.ip)).toEqual([ip, ip6]);
      else expect(subnets).toContain(formatCidr(cidrOf(parseIp(ip6 ?? '')!, 120)));
    }
  });
});

test('`why` names the nodes on which another program uses a published port, until it is free', async () => {
  const cluster = await start();
  const port = { port: 8080, protocol: 'tcp' } as const;
  cluster.nodes.c.net.holdPort(port);
  const placement = { constraints: ['node.id==a'] };
  const one = web({ scale: 1, deploy: { resources: {}, placement } });
  await cluster.manager.control.deploy(deployment({ web: one }));
  await settle(cluster, 'web', 1);
  const reasons = (): string[] =>
    Array.from(
      takenPorts({ view: cluster.store.view() }),
      (one) => `${one.serviceName}: ${one.cause}: ${one.detail}`,
    );
  await cluster.eventually(() =>
    expect(reasons()).toEqual([
      expect.stringMatching(
        /^web: port 8080\/tcp does not answer on c: port 8080\/tcp .* is in use by another/,
      ),
    ]),
  );
  cluster.nodes.c.net.releasePort(port);
  await cluster.manager.control.deploy(deployment({ web: { ...one, scale: 2 } }));
  await settle(cluster, 'web', 2);
  await cluster.eventually(() => expect(reasons()).toEqual([]));
});

test('a container stops once every node has stopped sending connections to it', async () => {
  const cluster = await start();
  const { manager, nodes } = cluster;
  await manager.control.deploy(deployment({ web: web({ scale: 1 }) }));
  await settle(cluster, 'web', 1);
  const [old] = tasks(cluster, 'web');
  const far = nodeIds.filter((id) => id !== old?.nodeId);
  await cluster.eventually(() => {
    for (const id of far) expect(seenBy(cluster, id).port?.targets[0]?.ip).toBe(old?.attachments[0]?.ip);
  });
  const [slow = 'a'] = far;
  const isRunning = (): boolean =>
    nodes[(old?.nodeId ?? 'a') as NodeId].engine.containers.get(old?.containerId ?? '')?.state ===
    'running';
  await manager.control.deploy(deployment({ web: web({ scale: 1, command: ['new'] }) }));
  await cluster.eventually(() =>
    expect(tasks(cluster, 'web').filter((one) => one.status.state === 'running').length).toBe(2),
  );
  const proceed = nodes[slow].holdNetwork();
  await cluster.eventually(() => {
    heal(cluster);
    expect(tasks(cluster, 'web').find((one) => one.id === old?.id)?.desired).toBe('removed');
  });
  await cluster.clock.sleep(600);
  expect(isRunning()).toBe(true);
  proceed();
  await cluster.eventually(() => expect(isRunning()).toBe(false));
  for (const id of nodeIds)
    expect(seenBy(cluster, id).port?.targets.map((one) => one.ip)).not.toContain(
      old?.attachments[0]?.ip,
    );
});

test('a node that does not respond delays the stop of a container for two seconds at most', async () => {
  const cluster = await start();
  await cluster.manager.control.deploy(deployment({ web: web() }));
  await settle(cluster, 'web', 3);
  const proceed = cluster.nodes.a.holdNetwork();
  const [task] = tasks(cluster, 'web').filter((one) => one.nodeId === 'b');
  const startMs = cluster.clock.monotonicMs();
  await cluster.manager.control.scale({ projectName: 'shop', replicas: { web: 0 } });
  await cluster.eventually(() =>
    expect(cluster.nodes.b.engine.containers.get(task?.containerId ?? '')?.state).not.toBe('running'),
  );
  expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(3_000);
  proceed();
});

test('a node that restarts without a manager still reaches the containers of others', async () => {
  const cluster = await start();
  await cluster.manager.control.deploy(deployment({ web: web() }));
  await settle(cluster, 'web', 3);
  await cluster.eventually(() => expect(seenBy(cluster, 'c').service?.members.length).toBe(3));
  await cluster.nodes.c.restartAlone();
  await cluster.eventually(() => {
    expect(seenBy(cluster, 'c').service?.members.length).toBe(3);
    expect(cluster.nodes.c.state().overlay?.peers.length).toBe(2);
  });
});

test('containers of an encrypted network stay on one node if a node has no WireGuard', async () => {
  const cluster = await start({ b: null });
  const plain = { networks: { default: { ipam: {}, driver_opts: { encrypted: 'false' } } } };
  await cluster.manager.control.deploy(deployment({ web: web(), db: service() }));
  await cluster.manager.control.deploy(
    deployment({ open: service({ scale: 3 }) }, { name: 'plain', project: plain }),
  );
  await settle(cluster, 'web', 3);
  await cluster.eventually(() => expect(tasks(cluster, 'open').length).toBe(3));
  expect(new Set(tasks(cluster, 'web').map((one) => one.nodeId)).size).toBe(1);
  expect(new Set(tasks(cluster, 'open').map((one) => one.nodeId)).size).toBe(3);
});

const single = (command: string, fields: Partial<Service> = {}): Service =>
  service({
    ports: [{ target: 80, published: '8080', protocol: 'tcp' }],
    command: [command],
    ...fields,
  });

function holdingNodes(cluster: ThreeNodes): NodeId[] {
  return nodeIds.filter((id) => {
    const seen = seenBy(cluster, id);
    return seen.service?.whenEmpty === 'hold' || seen.port?.whenEmpty === 'hold';
  });
}

test('no node holds connections for a replacement that has failed to start', async () => {
  const cluster = await start();
  const error = new AppError({ code: 'ENGINE_START_FAILED', message: 'no such program' });
  for (const { engine } of Object.values(cluster.nodes))
    Object.assign(engine.containers, { start: () => Promise.reject(error) });
  for (const command of ['first', 'second']) {
    const before = tasks(cluster, 'web').map((one) => one.id);
    await cluster.manager.control.deploy(deployment({ web: single(command) }));
    await cluster.eventually(() => {
      const states = tasks(cluster, 'web').map((one) => [before.includes(one.id), one.status.state]);
      expect([states, holdingNodes(cluster)]).toEqual([[[false, 'rejected']], []]);
    });
  }
});

test('no node holds connections for a replacement whose turn has not come', async () => {
  const cluster = await start();
  await cluster.manager.control.deploy(deployment({ web: single('first') }));
  await cluster.eventually(() => expect(tasks(cluster, 'web')[0]?.status.state).toBe('running'));
  const [{ nodeId, containerId } = expect.unreachable()] = tasks(cluster, 'web');
  cluster.nodes[nodeId as NodeId].engine.exit(containerId, 1);
  const waiting = single('second', {
    depends_on: dependsOn({ migrate: 'service_completed_successfully' }),
  });
  await cluster.manager.control.deploy(deployment({ web: waiting, migrate: service() }));
  await cluster.eventually(() => {
    const states = tasks(cluster, 'web').map((one) => one.status.state);
    expect([states.sort(), holdingNodes(cluster)]).toEqual([['exited', 'fetched'], []]);
  });
});
