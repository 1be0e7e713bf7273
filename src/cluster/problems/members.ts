import { explainRefusal } from '../../model/problems/refusals.ts';
import { get } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { nodeSubject, reportsOf } from './nodes.ts';

/** For a node that is down, this takes the place of `node-down`, whose advice would be wrong. */
export function* refusedNodes(facts: Facts): Iterable<Finding> {
  const refusals = reportsOf(facts).flatMap(([{ role }, report]) =>
    role === 'manager' ? (report.refusals ?? []) : [],
  );
  for (const { nodeId, address, reason } of refusals) {
    const node = get(facts.view, 'node', nodeId);
    const isCopy = reason === 'copy';
    // The node has renewed its certificate since.
    if (node?.status === 'ready' && !isCopy) continue;
    const { why, fix } = explainRefusal(reason);
    const admitted =
      [...(node?.seenAddresses ?? []), node?.address].find((one) => one !== address) ?? address;
    yield {
      kind: 'node-refused',
      key: isCopy ? 'copy' : 'contact',
      // Somebody has removed it on purpose.
      ...(node === undefined ? { severity: 'warning', isPlanned: true } : { severity: 'critical' }),
      title: 'Refused',
      subject: node === undefined ? { type: 'node', name: address } : nodeSubject(node),
      cause:
        `the managers refuse the machine at ${address} as ${node?.hostname ?? 'a node'}: ${why}` +
        (isCopy ? `; they use the machine at ${admitted}` : ''),
      fix,
    };
  }
}

/** Only for managers with other nodes: a worker finds the cluster from any address. */
export function* lostAddresses(facts: Facts): Iterable<Finding> {
  for (const [node, { lostAddress }] of reportsOf(facts)) {
    if (lostAddress === undefined || node.role !== 'manager' || facts.view.tables.node.size < 2)
      continue;
    const { address, present } = lostAddress;
    yield {
      kind: 'address-lost',
      severity: facts.hasQuorum ? 'warning' : 'critical',
      title: 'Address is gone',
      subject: nodeSubject(node),
      cause: `the manager ${node.hostname} no longer has ${address}, the address at which other nodes look for it`,
      fix:
        `on ${node.hostname}, run \`flotilla swarm set-address --advertise-addr ` +
        `${present.length === 1 ? present.join() : 'ADDRESS'}\`; ` +
        'if other managers have moved too, add their new addresses to the command',
    };
  }
}
