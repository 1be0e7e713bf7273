import { type ListedNetwork, listNetworks } from '../../api/networks.ts';
import { formatFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { goTime } from '../print/image-rows.ts';
import { type Columns, labelsText, listText, type Row } from '../print/rows.ts';
import { collectText, readFilters } from '../filters.ts';
import { matchesNetwork, networkFilters } from '../../docker/networks/filters.ts';

const columns: Columns = {
  ID: 'NETWORK ID',
  Name: 'NAME',
  Driver: 'DRIVER',
  Scope: 'SCOPE',
  IPv4: 'IPV4',
  IPv6: 'IPV6',
  Internal: 'INTERNAL',
  Labels: 'LABELS',
  CreatedAt: 'CREATED AT',
};

export const networkLsCommand: Definition = defineCommand('network ls', runNetworkLs, (command) =>
  command
    .description('List networks')
    .option('-f, --filter <filter>', `Filter output: ${networkFilters.join(', ')}`, collectText)
    .option(...formatFlag)
    .option('--no-trunc', 'Do not truncate the output')
    .option('-q, --quiet', 'Only display network IDs'),
);

async function runNetworkLs({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], networkFilters);
  const client = await context.daemon();
  const networks = (await client.call(listNetworks, {}))
    .filter((one) => {
      const { id: Id, name: Name, driver: Driver, labels: Labels } = one;
      return matchesNetwork({ Id, Name, Driver, Labels, Scope: scopeOf(one) }, one.isInUse, filters);
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const rows = networks.map((one) => rowOf(one, options['trunc'] !== false));
  const shown = ['ID', 'Name', 'Driver', 'Scope'];
  const labels = networks.map((one) => one.labels);
  context.out.write(listText(options, { columns, shown, rows, labels }));
}

function rowOf(one: ListedNetwork, isTruncated: boolean): Row {
  return {
    ID: isTruncated ? one.id.slice(0, 12) : one.id,
    Name: one.name,
    Driver: one.driver,
    Scope: scopeOf(one),
    IPv4: 'true',
    IPv6: String(one.hasIpv6),
    Internal: String(one.isInternal),
    Labels: labelsText(one.labels),
    CreatedAt: goTime(one.createdMs),
  };
}

function scopeOf({ spansNodes }: ListedNetwork): string {
  return spansNodes ? 'swarm' : 'local';
}
