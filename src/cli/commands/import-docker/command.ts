import { endDockerImport, importFromDocker, listDockerImports } from '../../../api/docker-import.ts';
import { isAppError } from '../../../base/app-error.ts';
import {
  applicationsOf,
  lostImagesOf,
  obstaclesOf,
  volumesOf,
} from '../../../docker/import/inventory.ts';
import {
  importFailure,
  type ImportRecord,
  namesOf,
  nextSteps,
} from '../../../model/backups/docker-import.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { realClock } from '../../../os/real-clock.ts';
import { dockerEngine } from '../../../wire/docker-engine/client.ts';
import { usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { followDeploy } from '../../follow-deploy.ts';
import { printModes, progressPrinter } from '../../print/modes.ts';
import { formatTable } from '../../print/table.ts';
import { runChange } from '../../run-change.ts';
import { copyImages } from './images.ts';
import { readInventory, socketOf } from './read-docker.ts';

type Call = (signal: AbortSignal) => AsyncIterable<ChangeEvent>;

const lookEveryMs = 250;
const phaseTexts: Readonly<Record<ImportRecord['phase'], string>> = {
  copying: 'copying while Docker serves',
  switching: 'switching to Flotilla',
  starting: 'starting in Flotilla',
  moved: 'moved; waits for --finish or --undo',
  undoing: 'undoing the import',
  returning: 'returning to Docker',
};

export const importDockerCommand: Definition = defineCommand('import-docker', run, (command) =>
  command
    .description(
      "Move Compose projects, stacks and containers from this machine's Docker, with their data; " +
        'without a name, list them',
    )
    .argument('[name...]')
    .option('--plan', 'Show what would move, and what would be left behind')
    .option('--undo', 'Return to Docker, with the newer data')
    .option('--finish', "Remove Docker's stopped containers; after this, --undo does not work")
    .option('--replace-newer', 'Import, or undo, even if that replaces newer data by older'),
);

async function run({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const [how, other] = (['plan', 'undo', 'finish'] as const).filter((one) => options[one] === true);
  if (other !== undefined) throw usage(`--${how} and --${other} can't be combined`, 'use one of them');
  if (how !== undefined && names.length === 0)
    throw usage(`--${how} needs a name`, 'to list them: flotilla import-docker');
  const permission = options['replaceNewer'] === true ? { replacesNewer: true } : {};
  if (permission.replacesNewer === true && (how === 'finish' || names.length === 0))
    throw usage('--replace-newer only applies to an import and to --undo', 'leave it out');
  const client = await context.daemon();
  const records = await client.call(listDockerImports, {});
  if (names.length === 0) return printList(context, records);
  if (how === 'undo' || how === 'finish') {
    for (const record of recordsNamed(records, names, how)) {
      const call: Call = (signal) =>
        client.events(endDockerImport, { id: record.id, body: { how, ...permission } }, signal);
      await (how === 'undo'
        ? followMove(context, { ...record, ...permission }, call)
        : follow(context, call));
    }
    return;
  }
  const earlier = names.map((name) => recordOf(records, name)).find((one) => one?.phase === 'moved');
  if (earlier !== undefined)
    throw importFailure(`${namesOf(earlier)} has been imported already`, nextSteps(earlier));
  const { planImport } = await import('./plan.ts');
  const planned = await followDeploy(planImport(context, names), {
    context,
    modes: printModes(context, {}),
  });
  const wanted = { ...planned, ...permission };
  await follow(context, (signal) =>
    client.events(importFromDocker, { body: { ...wanted, isDryRun: true } }, signal),
  );
  if (how === 'plan')
    return context.out.write(
      `Nothing has moved. To go on: ` +
        `flotilla import-docker ${permission.replacesNewer === true ? '--replace-newer ' : ''}${names.join(' ')}\n`,
    );
  await followMove(context, wanted, async function* (signal) {
    yield* client.events(importFromDocker, { body: yield* copyImages(client, wanted, signal) }, signal);
  });
}

function recordOf(records: readonly ImportRecord[], name: string | undefined): ImportRecord | undefined {
  return records.find(({ applications }) => applications.some((one) => one.name === name));
}

function recordsNamed(
  records: readonly ImportRecord[],
  names: readonly string[],
  how: string,
): Set<ImportRecord> {
  const find = (name: string): ImportRecord => {
    const record = recordOf(records, name);
    if (record === undefined)
      throw importFailure(`${name} has no unfinished import`, 'flotilla import-docker');
    if (record.applications.every((one) => names.includes(one.name))) return record;
    throw importFailure(
      `${name} has moved together with others`,
      `flotilla import-docker --${how} ${namesOf(record)}`,
    );
  };
  return new Set(names.map(find));
}

async function printList(context: CliContext, records: readonly ImportRecord[]): Promise<void> {
  const inventory = await readInventory(dockerEngine(await socketOf(context), realClock));
  const rows = applicationsOf(inventory).map((one) => {
    const { name, kind, containers } = one;
    const [phase, [obstacle]] = [recordOf(records, name)?.phase, obstaclesOf(one, inventory)];
    const lost = lostImagesOf(one, inventory);
    const readiness = lost === null ? 'possible' : `not yet: ${lost.reason}; ${lost.remedy}`;
    const outlook = obstacle === undefined ? readiness : `by hand: ${obstacle}`;
    const state = phase === undefined ? outlook : phaseTexts[phase];
    const running = containers.filter(({ isRunning }) => isRunning);
    return [name, kind, `${running.length}/${containers.length}`, String(volumesOf(one).length), state];
  });
  await context.out.write(formatTable(['NAME', 'KIND', 'RUNNING', 'VOLUMES', 'IMPORT'], rows));
}

async function follow(context: CliContext, call: Call): Promise<void> {
  const end = new AbortController();
  const unsubscribe = context.onInterrupt(() => end.abort());
  const printer = progressPrinter(context, printModes(context, {}), 'import');
  await runChange({ context, printer, call, signal: end.signal }).finally(unsubscribe);
}

/** Whatever happens, it ends by saying which engine has the applications. */
async function followMove(
  context: CliContext,
  moving: Pick<ImportRecord, 'applications'> & { readonly replacesNewer?: boolean | undefined },
  call: Call,
): Promise<void> {
  const names = namesOf(moving);
  const unknown = `The move of ${names} has not ended, and Flotilla keeps trying: see flotilla status`;
  let isNewest = moving.replacesNewer !== true;
  const outcome = async (): Promise<string> => {
    for (let looks = 0; ; looks += 1) {
      const record = recordOf(
        await (await context.daemon()).call(listDockerImports, {}),
        moving.applications[0]?.name,
      );
      const data = isNewest ? ', with the newest data' : '';
      if (record === undefined) return `Docker has ${names}${data}.`;
      if (record.phase === 'moved')
        return (
          `Flotilla has ${names}${data}. Don't start Docker's containers by hand.\n` +
          `Next, ${nextSteps(record)}`
        );
      if (record.failure !== undefined) return unknown;
      if (looks === 0)
        await context.err.write('Cancelling; press Ctrl-C to let that go on in the background.\n');
      await realClock.sleep(lookEveryMs);
    }
  };
  await follow(context, call)
    .catch((error: unknown) => {
      if (isAppError(error, 'DAEMON_IMPORT_NEWER_DATA')) isNewest = false;
      throw error;
    })
    .finally(async () => context.out.write(`${await outcome().catch(() => unknown)}\n`));
}
