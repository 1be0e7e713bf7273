import { type ContainerSummary, listContainers } from '../../api/containers.ts';
import { compareText } from '../../base/compare-text.ts';
import { containerStates } from '../../docker/containers/filters.ts';
import type { CliContext } from '../context.ts';
import { readFilters } from '../filters.ts';
import { composeColumns, containerRow } from '../print/container-rows.ts';
import { commandText } from '../print/human.ts';
import { formatRows } from '../print/rows.ts';
import { activeProjectOf, checkServices } from './project-name.ts';
import { text, textList } from './options.ts';
import type { ComposeFlags } from './flags.ts';

export async function ps(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const format = text(options['format']) ?? 'table';
  const filters = readFilters(options['filter'], ['status']);
  filters.add('status', textList(options['status']));
  // As in Docker Compose, an unknown status such as `stopped` matches nothing.
  for (const status of filters.values('status').filter((one) => !containerStates.includes(one)))
    await context.err.write(
      `warning: no container can have the status "${status}"; use one of ${containerStates.join(', ')}\n`,
    );
  const project = await activeProjectOf(context, flags, services);
  const client = await context.daemon();
  await checkServices(client, project, services);
  const all = filters.has('status') || options['all'] === true;
  // If all services have inactive profiles, the list is empty and all are shown, as in Docker Compose.
  const wanted =
    services.length === 0 && options['orphans'] === false ? (project.serviceNames ?? []) : services;
  const containers = (await client.call(listContainers, { project: project.name, all }))
    .map((one) => ({ ...one, serviceName: serviceOf(one) }))
    .filter((one) => wanted.length === 0 || wanted.includes(one.serviceName ?? ''))
    .filter((one) => filters.equals('status', one.state))
    // Containers of `compose run` are only listed with `--all` or a status.
    .filter((one) => all || one.labels['com.docker.compose.oneoff'] !== 'True')
    .sort((a, b) => compareText(a.name, b.name));
  if (options['quiet'] === true)
    return context.out.write(containers.map((one) => `${one.id}\n`).join(''));
  if (options['services'] === true)
    return context.out.write(
      [...new Set(containers.map((one) => `${one.serviceName ?? ''}\n`))].join(''),
    );
  const noTrunc = options['trunc'] === false;
  if (format === 'json')
    return context.out.write(
      containers
        .map((one) => `${JSON.stringify(jsonRow(one, { nowMs: context.nowMs(), noTrunc }))}\n`)
        .join(''),
    );
  const rows = containers.map((one) =>
    containerRow(one, { nowMs: context.nowMs(), isTruncated: !noTrunc }),
  );
  const shown = ['Name', 'Image', 'Command', 'Service', 'RunningFor', 'Status', 'Ports'];
  const labels = containers.map((one) => one.labels);
  const lists = { Publishers: containers.map(publishersOf) };
  context.out.write(formatRows(format, { columns: composeColumns, shown, rows, lists, labels }));
}

/** A container of `compose run` has a service of its own; it is shown with the one that it was made from. */
function serviceOf({ labels, serviceName }: ContainerSummary): string | null {
  return labels['com.docker.compose.service'] ?? serviceName;
}

/** One JSON object per line, with the fields of Docker Compose. */
function jsonRow(
  one: ContainerSummary,
  { nowMs, noTrunc }: { readonly nowMs: number; readonly noTrunc: boolean },
): Record<string, unknown> {
  const fields = {
    ...containerRow(one, { nowMs, isTruncated: !noTrunc }),
    Command: commandText(one.command, true),
    ExitCode: one.exitCode ?? 0,
    Publishers: publishersOf(one),
    Size: '0B',
  };
  return Object.fromEntries(Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function publishersOf({ ports }: ContainerSummary): object[] {
  return ports.map((port) => ({
    URL: port.hostIp ?? '',
    TargetPort: port.containerPort,
    PublishedPort: port.hostPort ?? 0,
    Protocol: port.protocol,
  }));
}
