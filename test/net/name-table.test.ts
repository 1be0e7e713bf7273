import { expect, test } from 'vitest';
import { formatIp } from '../../src/base/cidr.ts';
import { checkState } from '../../src/net/checked-state.ts';
import { createNameTables, lookUpName } from '../../src/net/dns/name-table.ts';

type Db = readonly [projectName: string, state: 'running' | 'stopped' | 'replaced'];

/** What `db` resolves to for a container of `shop`, if each service of that name is on one of its networks. */
function addressesOf(services: readonly Db[], networkOf = (index: number) => index): string[] {
  const networks = services.map((_, index) => ({
    id: `n${index}`,
    name: `n${index}`,
    subnet: `10.1.${index}.0/24`,
    gateway: `10.1.${index}.1`,
    subnet6: null,
    gateway6: null,
    isInternal: false,
    mtu: null,
  }));
  const attachments = networks.map(({ id }, index) => ({
    networkId: id,
    interfaceName: `eth${index}`,
    ip: `10.1.${index}.2`,
    ip6: null,
    mac: null,
    isDefaultRoute: index === 0,
    names: ['web'],
    isInRotation: true,
    reverseName: `web.${id}`,
  }));
  const state = checkState({
    networks,
    endpoints: [{ id: 'web', projectName: 'shop', dnsServers: [], attachments }],
    services: services.map(([projectName, state], index) => ({
      projectName,
      networkId: `n${networkOf(index)}`,
      ip: `10.1.${networkOf(index)}.${200 + index}`,
      ip6: null,
      names: ['db'],
      tasksName: 'tasks.db',
      reverseName: `db.n${networkOf(index)}`,
      members: state === 'running' ? [{ ip: `10.1.${networkOf(index)}.${3 + index}`, ip6: null }] : [],
      whenEmpty: state === 'replaced' ? 'hold' : 'refuse',
    })),
    publishedPorts: [],
  });
  const client = createNameTables()(state, []).clients.get('10.1.0.2') ?? expect.unreachable();
  const found = lookUpName(client, 'db');
  return found.kind === 'addresses' ? found.ips.map(formatIp) : [];
}

test.for<[string, Db, Db, number]>([
  ['the first network wins', ['blog', 'running'], ['shop', 'running'], 0],
  ["another application's stopped service hides none", ['blog', 'stopped'], ['wiki', 'running'], 1],
  ['a service that is being replaced keeps its name', ['blog', 'replaced'], ['wiki', 'running'], 0],
  ["the client's own stopped service keeps its name", ['shop', 'stopped'], ['blog', 'running'], 0],
  ['if all are stopped, the name still resolves', ['blog', 'stopped'], ['wiki', 'stopped'], 0],
])('%s', ([, first, second, index]) => {
  expect(addressesOf([first, second])).toEqual([`10.1.${index}.${200 + index}`]);
});

test.for<[Db[1], Db[1], number[]]>([
  ['running', 'running', [200, 201]],
  ['stopped', 'running', [201]],
  ['running', 'replaced', [200]],
  ['stopped', 'stopped', [200, 201]],
])('on a shared network, a %s and a %s service of the same name give %j', ([first, second, hosts]) => {
  const found = addressesOf(
    [
      ['blog', first],
      ['wiki', second],
    ],
    () => 0,
  );
  expect(found).toEqual(hosts.map((host) => `10.1.0.${host}`));
});
