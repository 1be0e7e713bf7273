import { expect, test } from 'vitest';
import { inspectContainer, listContainers } from '../../src/api/containers.ts';
import { listServices } from '../../src/api/services.ts';
import { inspectAccess } from '../../src/api/swarm.ts';
import { portForwardCommand } from '../../src/cli/commands/remote/port-forward.ts';
import { standaloneProject } from '../../src/model/standalone.ts';

test('a viewer is refused before a port opens, and a service comes before the beginning of an ID', async () => {
  const answers = new Map<unknown, unknown>([
    [inspectAccess, { user: { role: 'viewer' } }],
    [inspectContainer, { Name: '/other-web-1' }],
    [listServices, [{ projectName: standaloneProject('a'), serviceName: 'db', isAlone: true }]],
    [listContainers, [{ name: 'db.1', serviceName: 'db', state: 'running' }]],
  ]);
  const context = {
    env: {},
    daemon: async () => ({ call: async (operation) => answers.get(operation) }),
  };
  await expect(portForwardCommand.run(['db', ':80'], context)).rejects.toThrow(
    "a viewer can't connect to the ports of db.1",
  );
});
