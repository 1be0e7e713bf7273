import { expect, test } from 'vitest';
import { parseStrict } from '../../src/base/shape.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { decideRemoveNode, decideUpdateNode, formerManagers } from '../../src/cluster/decide/nodes.ts';
import { decideHello, decideReport } from '../../src/cluster/decide/report.ts';
import { freshStatus } from '../../src/cluster/decide/facts.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { eventText } from '../../src/cli/print/event-text.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { overlaySupportShape, taskStatusShape } from '../../src/model/assignment-shape.ts';
import type { TaskStatus } from '../../src/model/task-object.ts';
import { deployment, node, service, World } from './world.ts';

// What a node says about itself must not harm the others.

const onNode1 = { deploy: { placement: { constraints: ['node.id == node1'] }, resources: {} } };

function world(): World {
  const one = new World();
  one.join('node2');
  one.decide((view) => allOf(view, 'node').map((found) => patch<'node'>(found, { role: 'manager' })));
  one.decide((view) => decideUpdateNode(view, 'node2', { role: 'worker' }, ''));
  return one;
}

test('a node can change its name, but not take that of another one', () => {
  const one = world();
  const nameAfter = (hostname: string): string | undefined => {
    one.decide((view) => decideHello(view, { ...node, nodeId: 'node2', hostname }));
    return get(one.view, 'node', 'node2')?.hostname;
  };
  expect(nameAfter('web')).toBe('web');
  expect(nameAfter(node.hostname)).toBe('web');
  // Constraints ignore case.
  expect(nameAfter(node.hostname.toUpperCase())).toBe('web');
});

test('a node can change its address, but not take that of another one', () => {
  const one = world();
  one.connectNetworks();
  const addressAfter = (address?: string): string | null | undefined => {
    const said = address === undefined ? {} : { address };
    one.decide((view) => decideHello(view, { ...node, nodeId: 'node2', hostname: 'node2', ...said }));
    return get(one.view, 'node', 'node2')?.address;
  };
  expect(addressAfter('2001:db8::7')).toBe('2001:db8::7');
  expect(addressAfter('198.51.100.1')).toBe('2001:db8::7');
  // Not even if it pretends to leave its cluster first.
  expect([addressAfter(), addressAfter('198.51.100.1')]).toEqual([null, null]);
  // Nor if it looks as if it had never connected.
  one.decide((view) => decideHello(view, { ...node, nodeId: 'node2', hostname: 'node2', bootId: '' }));
  expect(addressAfter('198.51.100.1')).toBe(null);
  // The other machine was replaced by this one.
  one.cut('node1');
  expect(addressAfter('198.51.100.1')).toBe('198.51.100.1');
});

test('what a node says about itself has no control characters, and is short', () => {
  const one = world();
  const said = { hostname: 'a\u001b[2J\nb', os: '\ud800linux', architecture: 'x'.repeat(100_000) };
  one.decide((view) => decideHello(view, { ...node, nodeId: 'node2', ...said }));
  expect(get(one.view, 'node', 'node2')).toMatchObject({ hostname: 'a[2Jb', os: 'linux' });
  expect(get(one.view, 'node', 'node2')?.architecture).toHaveLength(253);
});

test('a node that claims the address of a published port does not close it on other nodes', () => {
  const one = world();
  one.connectNetworks();
  const ports = ['127.0.0.1', '0.0.0.0', '198.51.100.1'].map((host_ip, index) => ({
    ...{ host_ip, target: 80, published: String(8080 + index), protocol: 'tcp', mode: 'host' },
  }));
  one.up(deployment({ web: service({ ports, ...onNode1 }) }));
  one.settle();
  const published = (): string[] =>
    lowerNetwork(assignmentOf(one.view, 'node1'), () => null, 'node1').publishedPorts.map(
      (port) => `${port.hostIp}:${port.hostPort}`,
    );
  const all = ['0.0.0.0:8081', '127.0.0.1:8080', '198.51.100.1:8082'];
  expect(published()).toEqual(all);
  for (const address of ['127.0.0.1', '0.0.0.0', '198.51.100.1']) {
    const found = get(one.view, 'node', 'node2') ?? expect.unreachable();
    one.decide(() => [patch<'node'>(found, { address })]);
    expect(published()).toEqual(all);
  }
});

test('a node only reports times that every command can print', () => {
  const isAccepted = (startedMs: number): boolean =>
    parseStrict(taskStatusShape, { ...freshStatus, startedMs }, '').kind === 'parsed';
  const last = Date.parse('9999-12-31T23:59:59Z');
  expect([0, Date.now(), last, last + 1000, 1e300, -1].map(isAccepted)).toEqual([
    ...[true, true, true, false, false, false],
  ]);
  const event = { timeMs: last, type: 'container', action: 'start', id: 'a' } as const;
  const text = eventText({ ...event, projectName: null, serviceName: null, attributes: {} });
  expect(text).toContain('container start a');
});

test('a node that reports long texts does not prevent changes to the application', () => {
  const one = world();
  const onNode2 = { deploy: { placement: { constraints: ['node.id == node2'] }, resources: {} } };
  const dependsOnWeb = { web: { condition: 'service_started', required: true } } as const;
  const services = { web: service(onNode2), api: service({ depends_on: dependsOnWeb }) };
  one.up(deployment(services));
  one.settle();
  const task = allOf(one.view, 'task').find((found) => found.nodeId === 'node2');
  const text = 'x'.repeat(1_000_000);
  const status: TaskStatus = {
    ...freshStatus,
    state: 'rejected',
    desired: 'running',
    error: { code: text, message: text, hint: text },
    image: { id: text, hasVolumes: false, hasHealthcheck: false },
    evidence: { log: Array.from({ length: 100 }, () => text), health: text },
  };
  const tasks = [{ taskId: task?.id ?? '', status }];
  one.decide((view) => decideReport(view, { nodeId: 'node2', tasks, removedVolumes: [] }));
  one.settle();
  const sizes = (['task', 'service'] as const)
    .flatMap((kind) => [...allOf(one.view, kind)])
    .map((found) => JSON.stringify(found).length);
  expect(Math.max(...sizes)).toBeGreaterThan(4_000);
  expect(Math.max(...sizes)).toBeLessThan(30_000);
});

test("a node can't take the key of another one by spelling it in another way", () => {
  // The last character has two bits that belong to no byte.
  const [key, same] = [`${'A'.repeat(42)}A=`, `${'A'.repeat(42)}B=`];
  expect(Buffer.from(same, 'base64')).toEqual(Buffer.from(key, 'base64'));
  const isAccepted = (publicKey: string): boolean =>
    parseStrict(overlaySupportShape, { publicKey }, '').kind === 'parsed';
  expect([isAccepted(key), isAccepted(same)]).toEqual([true, false]);
});

test('a worker that claims to reach every subnet does not prevent new networks', () => {
  const one = world();
  const claim = Array.from({ length: 1_000 }, (_, index) => `10.${index % 256}.0.0/16`);
  const hostSubnets = ['0.0.0.0/0', ...claim];
  one.decide((view) => decideHello(view, { ...node, nodeId: 'node2', hostname: 'node2', hostSubnets }));
  expect(get(one.view, 'node', 'node2')?.hostSubnets).toHaveLength(256);
  one.up(deployment({ web: service({ networks: { default: null } }) }));
  one.settle();
  const [network] = allOf(one.view, 'network');
  expect(network?.error).toBe(null);
  expect(network?.subnet).toMatch(/^172\./);
  // The subnets of managers are still avoided.
  one.decide((view) => decideHello(view, { ...node, hostSubnets: ['0.0.0.0/0'] }));
  one.up(deployment({ web: service({ networks: { default: null } }) }, { name: 'other' }));
  one.settle();
  const other = allOf(one.view, 'network').find((found) => found.projectName === 'other');
  expect(other?.error?.code).toBe('CLUSTER_POOL_EXHAUSTED');
});

test('former managers are not trusted any more, until they are promoted again', () => {
  const one = world();
  const trust = { caCertificate: '', caKey: '', tokens: [] };
  one.decide(() => [
    {
      kind: 'put',
      object: {
        ...{ kind: 'cluster', id: 'cluster', version: 0, createdMs: 0, updatedMs: 0 },
        ...{ name: 'cluster', featureLevel: 1, addressPools: [], trust },
      },
      ifVersion: null,
    },
  ]);
  const change = (role: 'manager' | 'worker'): string[] => {
    one.decide((view) => decideUpdateNode(view, 'node2', { role }, 'm2'));
    return formerManagers(one.view, ['m1']);
  };
  expect(formerManagers(one.view, ['m1'])).toEqual([]);
  expect([change('manager'), change('worker')]).toEqual([[], ['node2']]);
  expect([change('manager'), change('worker')]).toEqual([[], ['node2']]);
  // It still leads.
  expect(formerManagers(one.view, ['m1', 'm2'])).toEqual([]);
  one.decide((view) => decideRemoveNode(view, 'node2', { isForced: true, hasLeft: false }));
  expect(formerManagers(one.view, ['m1'])).toEqual(['node2']);
});

test('a machine with a copy of the data directory is noticed when the first one returns', () => {
  const one = world();
  const copiesAfter = (bootId: string): readonly string[] => {
    one.decide((view) => decideHello(view, { ...node, nodeId: 'node2', hostname: 'node2', bootId }));
    return get(one.view, 'node', 'node2')?.copyBootIds ?? [];
  };
  expect(copiesAfter('second boot')).toEqual([]);
  expect(copiesAfter('copy')).toEqual([]);
  expect(copiesAfter('second boot')).toEqual(['copy']);
});
