import { compareText } from '../../base/compare-text.ts';
import type { NodeObject } from '../../model/objects.ts';
import { narrowPathFix, tunnelFix } from '../../model/problems/network-fixes.ts';
import { isNamedBy, isSettled } from '../../model/problems/silent-nodes.ts';
import type { Facts, Finding } from './finding.ts';
import { allOf } from '../state/view.ts';
import { nodeSubject, reportsOf } from './nodes.ts';

/** For each node: the nodes that it can't reach, or that can't reach it. */
export function brokenPaths(facts: Facts): Map<NodeObject, Set<NodeObject>> {
  const paths = new Map<NodeObject, Set<NodeObject>>();
  const add = (from: NodeObject, to: NodeObject): void =>
    void paths.set(from, (paths.get(from) ?? new Set<NodeObject>()).add(to));
  const nodes = allOf(facts.view, 'node').filter((one) => isSettled(one, facts.nowMs));
  for (const node of nodes)
    for (const name of facts.reports.get(node.id)?.silentNodes ?? [])
      for (const other of nodes.filter((one) => isNamedBy(one, name))) {
        add(node, other);
        add(other, node);
      }
  return paths;
}

/** A path is listed once: with the end that has more broken paths, or else with the one that has joined later. */
export function* silentNetworks(facts: Facts): Iterable<Finding> {
  // Without a leader, nobody records which nodes are down.
  if (!facts.hasQuorum) return;
  const ends = [...brokenPaths(facts)].sort(
    ([a, ofA], [b, ofB]) => ofB.size - ofA.size || b.createdMs - a.createdMs || compareText(b.id, a.id),
  );
  const listed = new Set<NodeObject>();
  for (const [node, others] of ends) {
    const names = [...others].flatMap((one) => (listed.has(one) ? [] : one.hostname)).sort(compareText);
    if (names.length === 0) continue;
    listed.add(node);
    yield {
      kind: 'network-silent',
      severity: 'critical',
      title: 'Cut off',
      subject: nodeSubject(node),
      cause:
        `the path between ${node.hostname} and ${names.join(', ')} is broken, ` +
        "so their containers can't reach each other",
      fix: `${tunnelFix}; until then, draining an end without data moves its containers away`,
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
