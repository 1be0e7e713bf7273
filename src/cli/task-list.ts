import type { Command } from 'commander';
import type { TaskSummary } from '../api/tasks.ts';
import { formatFlag } from './compose/options.ts';
import type { CliContext } from './context.ts';
import { formatRows, isTableFormat } from './print/rows.ts';
import { desiredText, taskColumns, taskRows } from './print/task-rows.ts';
import { collectText } from './filters.ts';
import type { Filters } from '../docker/filters.ts';
import { matchesTaskSummary } from '../docker/swarm/tasks.ts';
import { serviceNameOf, taskNameOf } from '../model/services/names.ts';

export const taskFilterNames: readonly string[] = ['desired-state', 'id', 'name', 'node'];

/** The flags that `node ps`, `service ps` and `stack ps` have in common. */
export function taskFlags(command: Command): Command {
  return command
    .option('-f, --filter <filter>', `Filter output: ${taskFilterNames.join(', ')}`, collectText)
    .option(...formatFlag)
    .option('--no-resolve', 'Do not map IDs to Names')
    .option('--no-trunc', 'Do not truncate output')
    .option('-q, --quiet', 'Only display task IDs');
}

export function printTasks(
  context: CliContext,
  tasks: readonly TaskSummary[],
  options: Readonly<Record<string, unknown>>,
  filters: Filters,
): void {
  const shown = tasks.filter((one) => {
    const name = taskNameOf(serviceNameOf(one), one.slot, one.id);
    return matchesTaskSummary(one, { name, desired: desiredText(one) }, filters);
  });
  if (options['quiet'] === true)
    return void context.out.write(shown.map((one) => `${one.id}\n`).join(''));
  const format = String(options['format']);
  const rows = taskRows(shown, {
    nowMs: context.nowMs(),
    isTruncated: options['trunc'] !== false,
    isResolved: options['resolve'] !== false,
    isTable: isTableFormat(format),
  });
  context.out.write(formatRows(format, { columns: taskColumns, rows }));
}
