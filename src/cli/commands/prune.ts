import { pruneBuildCache } from '../../api/builds.ts';
import { pruneContainers } from '../../api/containers.ts';
import { pruneImages } from '../../api/image-transfers.ts';
import { pruneNetworks } from '../../api/networks.ts';
import { swarmStatus } from '../../api/swarm.ts';
import { pruneVolumes } from '../../api/volumes.ts';
import type { ValueOf } from '../../base/shape.ts';
import { humanSize } from '../../base/units.ts';
import { bytesOf } from '../../deploy/build/build-values.ts';
import type { Filters } from '../../docker/filters.ts';
import { labelFiltersOf } from '../../docker/prune-filters.ts';
import { text, usage } from '../compose/options.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { collectText, readFilters, untilFilter } from '../filters.ts';
import { confirmAsDocker, confirmPrune } from '../prompt.ts';
import { declareRefused } from '../refuse-flags.ts';
import { withTimeout } from './builders.ts';

// `system prune`, and the commands that remove one kind of the same objects.

/** What a step has removed, in Docker's words. */
type Pruned = { readonly text: string; readonly reclaimedBytes: number };

type Step = (client: ApiClient) => Promise<Pruned>;

type Selection = ReturnType<typeof labelFiltersOf> & { readonly untilMs: number | null };

const usualFilters = ['until', 'label', 'label!'];

export const containerPruneCommand: Definition = defineCommand(
  'container prune',
  runContainerPrune,
  (command) =>
    command
      .description('Remove all stopped containers that do not belong to an application')
      .option('--filter <filter>', 'Provide filter values (e.g. "until=24h")', collectText)
      .option('-f, --force', 'Do not prompt for confirmation'),
);

async function runContainerPrune({ options }: Parsed, context: CliContext): Promise<void> {
  const selection = selectionOf(readFilters(options['filter'], usualFilters), context);
  const warning = 'This will remove all stopped containers that belong to no application.';
  if (options['force'] !== true && !(await confirmPrune(context, warning))) return;
  await runSteps(context, [(client) => containers(client, selection)]);
}

export const networkPruneCommand: Definition = defineCommand(
  'network prune',
  runNetworkPrune,
  (command) =>
    command
      .description('Remove all unused networks')
      .option('--filter <filter>', 'Provide filter values (e.g. "until=24h")', collectText)
      .option('-f, --force', 'Do not prompt for confirmation'),
);

async function runNetworkPrune({ options }: Parsed, context: CliContext): Promise<void> {
  const selection = selectionOf(readFilters(options['filter'], usualFilters), context);
  const warning = 'This will remove all custom networks not used by at least one container.';
  if (options['force'] !== true && !(await confirmPrune(context, warning))) return;
  await context.out.write((await networks(await context.daemon(), selection)).text);
}

export const volumePruneCommand: Definition = defineCommand('volume prune', runVolumePrune, (command) =>
  command
    .description('Remove unused local volumes')
    .option('-a, --all', 'Remove all unused volumes, not just anonymous ones')
    .option('--filter <filter>', 'Provide filter values (e.g. "label=<label>")', collectText)
    .option('-f, --force', 'Do not prompt for confirmation'),
);

async function runVolumePrune({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], ['all', 'label', 'label!']);
  const areAll = options['all'] === true || filters.flag('all') === true;
  const what = areAll ? 'all local volumes' : 'anonymous local volumes';
  const warning = `This will remove ${what} not used by at least one container.`;
  if (options['force'] !== true && !(await confirmPrune(context, warning))) return;
  await runSteps(context, [(client) => volumes(client, filters, areAll)]);
}

export const imagePruneCommand: Definition = defineCommand('image prune', runImagePrune, (command) =>
  command
    .description('Remove unused images')
    .option('-a, --all', 'Remove all unused images, not just dangling ones')
    .option(
      '--filter <filter>',
      'Provide filter values (e.g. "until=24h", "label=key", "label!=key")',
      collectText,
    )
    .option('-f, --force', 'Do not prompt for confirmation'),
);

async function runImagePrune({ options }: Parsed, context: CliContext): Promise<void> {
  const selection = selectionOf(readFilters(options['filter'], usualFilters), context);
  const areAll = options['all'] === true;
  const warning = `This will remove ${imagesText(areAll)}.`;
  if (options['force'] !== true && !(await confirmPrune(context, warning))) return;
  await runSteps(context, [(client) => images(client, selection, areAll)]);
}

export const builderPruneCommand: Definition = defineCommand(
  'builder prune',
  runBuilderPrune,
  (command) =>
    declareRefused(withTimeout(command), {
      'min-free-space <bytes>': 'the cache is limited by its size: use --max-used-space',
    })
      .description('Remove build cache')
      .option('-a, --all', 'Remove all unused build cache, not just dangling ones')
      .option('--filter <filter>', 'Provide filter values (e.g. "until=24h")', collectText)
      .option('-f, --force', 'Do not prompt for confirmation')
      .option('--keep-storage <bytes>', 'Amount of disk space to keep for cache')
      .option('--max-used-space <bytes>', 'The same as --keep-storage')
      .option('--reserved-space <bytes>', 'The same as --keep-storage')
      .option('--verbose', 'Has no effect: everything that is removed is listed'),
);

async function runBuilderPrune({ options }: Parsed, context: CliContext): Promise<void> {
  const untilMs = untilFilter(readFilters(options['filter'], ['until']), context.nowMs());
  const areAll = options['all'] === true;
  const what = areAll ? 'all build cache' : 'all dangling build cache';
  const question = `WARNING! This will remove ${what}. Are you sure you want to continue? [y/N] `;
  if (options['force'] !== true && !(await confirmAsDocker(context, question))) return;
  const keep = text(options['keepStorage'] ?? options['maxUsedSpace'] ?? options['reservedSpace']);
  const keepBytes = keep === null ? null : bytesOf('--keep-storage', keep);
  await runSteps(context, [(client) => buildCache(client, { areAll, untilMs, keepBytes })]);
}

export const systemPruneCommand: Definition = defineCommand('system prune', runSystemPrune, (command) =>
  command
    .description('Remove unused data')
    .option('-a, --all', 'Remove all unused images, not just dangling ones')
    .option('--filter <filter>', 'Provide filter values (e.g. "label=key")', collectText)
    .option('-f, --force', 'Do not prompt for confirmation')
    .option('--volumes', 'Prune anonymous volumes'),
);

async function runSystemPrune({ options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], usualFilters);
  const selection = selectionOf(filters, context);
  const areAll = options['all'] === true;
  const withVolumes = options['volumes'] === true;
  if (withVolumes && filters.has('until'))
    throw usage('the "until" filter is not supported with "--volumes"');
  if (options['force'] !== true && !(await confirmPrune(context, warning(areAll, withVolumes)))) return;
  const isWorker = (await (await context.daemon()).call(swarmStatus, {})).role === 'worker';
  if (isWorker)
    await context.err.write(
      'This node is a worker: containers, networks and volumes are pruned on a manager.\n',
    );
  const steps: Step[] = [];
  if (!isWorker)
    steps.push(
      (client) => containers(client, selection),
      (client) => networks(client, selection),
    );
  if (!isWorker && withVolumes) steps.push((client) => volumes(client, filters, false));
  steps.push((client) => images(client, selection, areAll));
  // Steps of builds have no labels.
  if (!filters.has('label') && !filters.has('label!'))
    steps.push((client) => buildCache(client, { areAll, untilMs: selection.untilMs, keepBytes: null }));
  await runSteps(context, steps);
}

function warning(areAll: boolean, withVolumes: boolean): string {
  const lines = [
    'all stopped containers that belong to no application',
    'all networks not used by at least one container',
    ...(withVolumes ? ['all anonymous volumes not used by at least one container'] : []),
    imagesText(areAll),
    areAll ? 'all build cache' : 'unused build cache',
  ];
  return `This will remove:\n${lines.map((line) => `  - ${line}\n`).join('')}`;
}

function imagesText(areAll: boolean): string {
  return areAll ? 'all images without at least one container associated to them' : 'all dangling images';
}

function selectionOf(filters: Filters, { nowMs }: CliContext): Selection {
  return { untilMs: untilFilter(filters, nowMs()), ...labelFiltersOf(filters) };
}

async function runSteps(context: CliContext, steps: readonly Step[]): Promise<void> {
  const client = await context.daemon();
  let totalBytes = 0;
  for (const step of steps) {
    const pruned = await step(client);
    await context.out.write(pruned.text);
    totalBytes += pruned.reclaimedBytes;
  }
  await context.out.write(`Total reclaimed space: ${humanSize(totalBytes)}\n`);
}

async function containers(client: ApiClient, body: Selection): Promise<Pruned> {
  const { removed, reclaimedBytes } = await client.call(pruneContainers, { body });
  return { text: deletedText('Containers', removed), reclaimedBytes };
}

async function networks(client: ApiClient, body: Selection): Promise<Pruned> {
  const { removed } = await client.call(pruneNetworks, { body });
  return { text: deletedText('Networks', removed), reclaimedBytes: 0 };
}

async function volumes(client: ApiClient, filters: Filters, areAll: boolean): Promise<Pruned> {
  const body = { areAll, ...labelFiltersOf(filters) };
  const { removed, reclaimedBytes } = await client.call(pruneVolumes, { body });
  return { text: deletedText('Volumes', removed), reclaimedBytes };
}

async function images(client: ApiClient, selection: Selection, areAll: boolean): Promise<Pruned> {
  const body = { ...selection, areAll };
  const { untagged, deleted, kept, reclaimedBytes } = await client.call(pruneImages, { body });
  const lines = [
    ...untagged.map((one) => `untagged: ${one}`),
    ...deleted.map((one) => `deleted: ${one}`),
  ];
  return { text: deletedText('Images', lines) + keptText(kept), reclaimedBytes };
}

async function buildCache(
  client: ApiClient,
  body: ValueOf<typeof pruneBuildCache.body.shape>,
): Promise<Pruned> {
  const { removed, reclaimedBytes } = await client.call(pruneBuildCache, { body });
  return { text: deletedText('build cache objects', removed), reclaimedBytes };
}

/** Like Docker's; nothing if nothing was removed. */
function deletedText(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : `Deleted ${title}:\n${lines.join('\n')}\n\n`;
}

/** One line about the unused images that were not removed; '' if there are none. */
function keptText(kept: readonly string[]): string {
  if (kept.length === 0) return '';
  const [what, them] = kept.length === 1 ? ['1 image', 'it'] : [`${kept.length} images`, 'them'];
  const ids = kept.map((id) => id.replace(/^sha256:/, '').slice(0, 12));
  return (
    `Kept ${what} that applications may need for a rollback or on another node; to remove ${them} anyway: ` +
    `flotilla rmi -f ${ids.join(' ')}\n`
  );
}
