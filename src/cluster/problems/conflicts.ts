import { finishedImports, importRecords } from '../../model/backups/docker-import.ts';
import { fixOf } from '../../model/machine-survey.ts';
import { recordsOf } from '../state/records.ts';
import { servicesOfProject } from '../state/view.ts';
import type { Facts, Finding } from './finding.ts';
import { nodeSubject, reportsOf } from './nodes.ts';

/** What the nodes have found in the surveys of their machines. */
export function* machineConflicts(facts: Facts): Iterable<Finding> {
  for (const [node, report] of reportsOf(facts))
    for (const conflict of report.conflicts ?? []) {
      const { kind, key, projectName, message } = conflict;
      const memory = {
        finished: recordsOf(facts.view, finishedImports).map((one) => one.value),
        unfinished: recordsOf(facts.view, importRecords).map((one) => one.value),
        services: servicesOfProject(facts.view, projectName ?? ''),
      };
      yield {
        ...(kind === 'subnet'
          ? { kind: 'subnet-overlap', severity: 'warning', title: 'Subnets overlap' }
          : { kind: 'two-engines', severity: 'critical', title: 'Two engines on one directory' }),
        key: `${kind}-${key}`,
        subject: nodeSubject(node),
        projectName,
        cause: `on ${node.hostname}, ${message}`,
        fix: fixOf(conflict, memory),
      };
    }
}
