import type { Facts, Finding } from './finding.ts';
import { nodeSubject, reportsOf } from './nodes.ts';

/** What the nodes have found in the surveys of their machines. */
export function* machineConflicts(facts: Facts): Iterable<Finding> {
  for (const [node, report] of reportsOf(facts))
    for (const { kind, key, projectName, message, fix } of report.conflicts ?? [])
      yield {
        ...(kind === 'subnet'
          ? { kind: 'subnet-overlap', severity: 'warning', title: 'Subnets overlap' }
          : { kind: 'two-engines', severity: 'critical', title: 'Two engines on one directory' }),
        key: `${kind}-${key}`,
        subject: nodeSubject(node),
        projectName,
        cause: `on ${node.hostname}, ${message}`,
        fix,
      };
}
