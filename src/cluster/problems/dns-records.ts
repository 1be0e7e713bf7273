import { type KeptName, keptNames, nodeOfAddress } from '../../model/dns-records/kept-name.ts';
import { isAway } from '../../model/node-availability.ts';
import { healthPath } from '../../model/ingress/health-path.ts';
import type { NodeObject } from '../../model/objects.ts';
import { recordsOf } from '../state/records.ts';
import { allOf, type View } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';

export function* failingRecords({ view }: Facts): Iterable<Finding> {
  for (const { key: name, value } of recordsOf(view, keptNames)) {
    const { addresses, listed, failing, failure } = value;
    const about = { kind: 'dns-records', subject: { type: 'name', name } } as const;
    const dead = failing.filter((ip) => listed.includes(ip));
    if (failure !== undefined)
      yield {
        ...about,
        severity: dead.length === 0 ? 'warning' : 'critical',
        title: 'DNS records not kept',
        sinceMs: failure.sinceMs,
        cause:
          `the leader can't keep the records of ${name}, and keeps trying` +
          (dead.length === 0 ? '' : `; they still send visitors to ${dead.join(', ')}`),
        detail: failure.message,
        fix:
          `${failure.hint ?? 'check the provider'}; ` +
          `for new credentials: flotilla domain dns keep ${name} --credentials FILE`,
      };
    yield* missingRecord(view, name, value);
    // If no address serves, the routes have problems of their own, or there are none.
    if (addresses.every((one) => failing.includes(one.ip))) continue;
    for (const address of addresses.filter((one) => failing.includes(one.ip))) {
      const node = nodeOfAddress(allOf(view, 'node'), address);
      if (node === undefined || isAway(node)) continue;
      const host = address.ip.includes(':') ? `[${address.ip}]` : address.ip;
      yield {
        ...about,
        key: `address/${address.ip}`,
        severity: 'warning',
        title: 'Address does not serve',
        cause: `${node.hostname} is up, but does not serve ${name} at ${address.ip}`,
        fix:
          `check its firewall and its proxy with \`curl -i http://${host}${healthPath}\`; if it has another address: ` +
          `flotilla domain dns keep ${name} --address ${node.hostname}=IP`,
      };
    }
  }
}

/** Reports a new node that has no address for a name, after a node with one was removed. */
function* missingRecord(view: View, name: string, { addresses }: KeptName): Iterable<Finding> {
  const nodes = allOf(view, 'node');
  const removed = addresses.find((one) => one.node !== null && nodeOfAddress(nodes, one) === undefined);
  const owners = addresses.flatMap((one) => nodeOfAddress(nodes, one) ?? []);
  const newcomer = nodes.find((node) => owners.every((one) => one.createdMs < node.createdMs));
  if (removed?.node == null || newcomer === undefined) return;
  const command = `flotilla domain dns keep ${name}`;
  yield {
    kind: 'dns-records',
    key: 'missing',
    subject: { type: 'name', name },
    severity: 'warning',
    title: 'Node has no record',
    cause: `${removed.node.hostname} was removed, and the new node ${newcomer.hostname} has no record for ${name}`,
    fix: `give it one: \`${command} --address ${newcomer.hostname}=IP\`; if it needs none: \`${command}\``,
  };
}

/** The names from which the leader removes a lost node by itself. */
export function namesKeptOn(view: View, node: NodeObject): string[] {
  return recordsOf(view, keptNames)
    .filter(
      ({ value }) =>
        value.failure === undefined && value.addresses.some((one) => nodeOfAddress([node], one)),
    )
    .map((one) => one.key);
}
