import type { Command } from 'commander';
import type { ServiceSummary } from '../api/services.ts';
import { compareNumbered } from '../base/compare-text.ts';
import { serviceNameOf } from '../model/services/names.ts';
import { formatFlag } from './compose/options.ts';
import type { CliContext } from './context.ts';
import { listText } from './print/rows.ts';
import { serviceColumns, serviceRow } from './print/service-rows.ts';
import { collectText } from './filters.ts';
import type { Filters } from '../docker/filters.ts';
import { matchesService, serviceFilters } from '../docker/swarm/services.ts';

/** The flags that `service ls` and `stack services` have in common. */
export function serviceFlags(command: Command): Command {
  return command
    .option('-f, --filter <filter>', `Filter output: ${serviceFilters.join(', ')}`, collectText)
    .option(...formatFlag)
    .option('-q, --quiet', 'Only display IDs');
}

export function printServices(
  context: CliContext,
  services: readonly ServiceSummary[],
  options: Readonly<Record<string, unknown>>,
  filters: Filters,
): void {
  const rows = services
    .filter((one) => matchesService(one, filters))
    .sort((a, b) => compareNumbered(serviceNameOf(a), serviceNameOf(b)))
    .map(serviceRow);
  context.out.write(listText(options, { columns: serviceColumns, rows }));
}
