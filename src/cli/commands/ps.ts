import { type ContainerSummary, inspectContainer, listContainers } from '../../api/containers.ts';
import type { CliContext } from '../context.ts';
import { formatFlag, wholeNumber } from '../compose/options.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { containerColumns, containerRow } from '../print/container-rows.ts';
import { listText, type Row } from '../print/rows.ts';
import { collectText, readFilters } from '../filters.ts';
import { containerFilters, containerMatcher, includesStopped } from '../../docker/containers/filters.ts';
import { serviceNameOf, slotNameOf } from '../../model/services/names.ts';

export const psCommand: Definition = defineCommand('ps', runPs, (command) =>
  command
    .description('List containers')
    .option('-a, --all', 'Show all containers (default shows just running)')
    .option('-f, --filter <filter>', `Filter output: ${containerFilters.join(', ')}`, collectText)
    .option('-q, --quiet', 'Only display container IDs')
    .option('--no-trunc', "Don't truncate output")
    .option(...formatFlag)
    .option('-l, --latest', 'Show the latest created container (includes all states)')
    .option('-n, --last <n>', 'Show n last created containers (includes all states)')
    .option('-s, --size', 'Display total file sizes'),
);

async function runPs({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], containerFilters);
  const last = options['latest'] === true ? 1 : wholeNumber('--last', options['last']);
  const client = await context.daemon();
  const all = options['all'] === true || last !== null || includesStopped(filters);
  const format = String(options['format']);
  const hasSize = options['size'] === true;
  // As in Docker, a template that shows the size doesn't need the flag.
  const sizes = hasSize || /\.Size\b/.test(format);
  const matches = await containerMatcher(filters, {
    container: (name) => client.call(inspectContainer, { name }),
    image: async (name) => client.call((await import('../../api/images.ts')).inspectImage, { name }),
  });
  const details = filters.has('network') || filters.has('volume');
  const containers = (
    await client.call(listContainers, { all, ...(sizes && { sizes }), ...(details && { details }) })
  )
    .filter((one) => matches({ ...one, labels: labelsOf(one) }))
    .sort((a, b) => b.createdMs - a.createdMs)
    .slice(0, last ?? undefined);
  const isTruncated = options['trunc'] !== false;
  const nowMs = context.nowMs();
  const rows = containers.map((one) => rowOf(containerRow(one, { nowMs, isTruncated })));
  const shown = ['ID', 'Image', 'Command', 'RunningFor', 'Status', 'Ports', 'Names'];
  if (hasSize) shown.push('Size');
  const labels = containers.map(labelsOf);
  context.out.write(listText(options, { columns: containerColumns, shown, rows, labels }));
}

/** Only the fields of `docker ps`. */
function rowOf(row: Row): Row {
  return Object.fromEntries(Object.keys(containerColumns).map((field) => [field, row[field] ?? '']));
}

/** With Swarm's labels, also outside a cluster: scripts for stacks find containers by them. */
function labelsOf({
  projectName,
  serviceName,
  slot,
  labels,
}: ContainerSummary): ContainerSummary['labels'] {
  if (projectName === null || serviceName === null) return labels;
  const service = serviceNameOf({ projectName, serviceName });
  return {
    'com.docker.stack.namespace': projectName,
    'com.docker.swarm.service.name': service,
    'com.docker.swarm.task.name': slotNameOf(service, slot ?? 1),
    ...labels,
  };
}
