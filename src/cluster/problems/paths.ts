import { narrowPathFix, silentNodeFix } from '../../model/problems/network-fixes.ts';
import { isNamedBy, isSettled } from '../../model/problems/silent-nodes.ts';
import type { Facts, Finding } from './finding.ts';
import { allOf } from '../state/view.ts';
import { nodeSubject, reportsOf } from './nodes.ts';

export function* silentNetworks(facts: Facts): Iterable<Finding> {
  // Without a leader, nobody records which nodes are down.
  if (!facts.hasQuorum) return;
  const reports = reportsOf(facts).filter(([node]) => isSettled(node, facts.nowMs));
  for (const node of allOf(facts.view, 'node').filter((one) => isSettled(one, facts.nowMs))) {
    const from = reports.filter(([, one]) => one.silentNodes.some((name) => isNamedBy(node, name)));
    if (from.length > 0)
      yield {
        kind: 'network-silent',
        severity: 'critical',
        title: 'Cut off',
        subject: nodeSubject(node),
        cause:
          `${node.hostname} does not answer: its containers can't be reached from ` +
          from.map(([one]) => one.hostname).join(', '),
        fix: silentNodeFix,
      };
  }
}

/** Both ends report a path. It is listed once, with the end that has more such paths. */
export function* narrowPaths(facts: Facts): Iterable<Finding> {
  const ends = reportsOf(facts).map(([node, report]) => ({ node, all: report.narrowPaths ?? [] }));
  const listed = new Set<string>();
  for (const { node, all } of ends.toSorted((a, b) => b.all.length - a.all.length)) {
    const paths = all.filter((one) => !listed.has(one.hostname));
    if (paths.length === 0) continue;
    listed.add(node.hostname);
    const mtu = Math.min(...paths.map((one) => one.mtu));
    yield {
      kind: 'network-mtu',
      severity: 'warning',
      title: 'Loses large packets',
      subject: nodeSubject(node),
      cause:
        `large packets vanish between ${node.hostname} and ${paths.map((one) => one.hostname).join(', ')}, ` +
        `so containers now send at most ${mtu} bytes that way`,
      fix: narrowPathFix(mtu),
    };
  }
}
