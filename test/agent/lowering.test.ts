import { expect, test } from 'vitest';
import { containerSpecOf } from '../../src/agent/lowering.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, node, service, World } from '../cluster/world.ts';

/** The hostname of `web`, and its /etc/hostname, on a node with the name `n1`. */
function hostnameOf(
  web: Partial<Service>,
  db: Partial<Service> = {},
): readonly [string | null, string | undefined] {
  const world = new World();
  world.up(deployment({ db: service(db), web: service(web) }));
  world.settle();
  const assignment = assignmentOf(world.view, node.nodeId);
  const context = {
    assignment,
    networkPath: null,
    hostname: 'n1',
    hostResolvConf: '',
    hostsFileOfHost: '',
    filesPath: (digest: string) => `/files/${digest}`,
  };
  const specs = new Map(
    assignment.tasks.map((one) => [one.service.name, containerSpecOf(one, context)] as const),
  );
  const spec = specs.get('web');
  const file = spec?.files.find((one) => one.target === '/etc/hostname');
  return [spec?.hostname ?? null, new TextDecoder().decode(file?.content).trim()];
}

// Source: Docker Engine 28, `network_mode` and `hostname`.
test.for<[string, string, Partial<Service>, Partial<Service>?]>([
  ['its own hostname', 'own', { hostname: 'own' }],
  ["the node's hostname on the node's network", 'n1', { network_mode: 'host' }],
  ['its own hostname on the network of the node', 'own', { network_mode: 'host', hostname: 'own' }],
  [
    'the hostname of the container whose network it uses',
    'store',
    { network_mode: 'service:db' },
    { hostname: 'store' },
  ],
  [
    "the node's hostname through another container",
    'n1',
    { network_mode: 'service:db' },
    { network_mode: 'host' },
  ],
])('a container has %s', ([, expected, web, db]) => {
  expect(hostnameOf(web, db)).toEqual([expected, expected]);
});
