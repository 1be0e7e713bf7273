import { createData, type DataSummary, inspectData, listData, removeData } from '../../api/data.ts';
import { dataFilters, dataJson, matchesData } from '../../docker/swarm/data.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { formatFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { eachName } from '../each-name.ts';
import { inspectEach } from '../inspect-each.ts';
import { readInput } from '../open-input.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { prettyData } from '../print/data-text.ts';
import { spanText } from '../print/human.ts';
import { type Columns, labelsText, listText, type Row } from '../print/rows.ts';
import { readPairs } from '../read-pairs.ts';
import { declareRefused } from '../refuse-flags.ts';
import { defineGroup } from '../define-group.ts';
import { collectText, readFilters } from '../filters.ts';

type Kind = 'secret' | 'config';

/** `flotilla secret …`, with the flags, columns and messages of `docker secret`. */
export const secretCommand: Definition = groupOf('secret');

/** `flotilla config …`, as `docker config`. */
export const configCommand: Definition = groupOf('config');

function groupOf(kind: Kind): Definition {
  return defineGroup({
    name: kind,
    about: `Manage ${kind}s. Compose files refer to them with \`external: true\``,
    commands: {
      create: async () => createCommand(kind),
      inspect: async () => inspectCommand(kind),
      ls: async () => lsCommand(kind),
      rm: async () => rmCommand(kind),
    },
    aliases: { list: 'ls', remove: 'rm' },
  });
}

function createCommand(kind: Kind): Definition {
  return defineCommand(`${kind} create`, runCreate.bind(null, kind), (command) => {
    command
      .description(`Create a ${kind} from a file or standard input`)
      .argument(`<${kind}>`)
      .argument(kind === 'secret' ? '[file|-]' : '<file|->')
      .option('-l, --label <list>', `${kind === 'secret' ? 'Secret' : 'Config'} labels`, collectText);
    return declareRefused(command, {
      'template-driver <string>': 'the content is stored as it is: write the values into the file',
      ...(kind === 'secret'
        ? { '-d, --driver <string>': 'the store keeps secrets: remove the flag' }
        : {}),
    });
  });
}

async function runCreate(
  kind: Kind,
  { args: given, options }: Parsed,
  context: CliContext,
): Promise<void> {
  const [name = '', file = '-'] = given;
  const data = await readInput(file, context, { what: `a ${kind}`, maxBytes: limits.dataFileBytesMax });
  const client = await context.daemon();
  const { id } = await client.call(createData, {
    kind,
    body: {
      name,
      labels: readPairs('label', options['label']),
      dataBase64: base64FromBytes(data),
    },
  });
  context.out.write(`${id}\n`);
}

const columns: Columns = {
  ID: 'ID',
  Name: 'NAME',
  Driver: 'DRIVER',
  CreatedAt: 'CREATED',
  UpdatedAt: 'UPDATED',
  Labels: 'LABELS',
};

function lsCommand(kind: Kind): Definition {
  return defineCommand(`${kind} ls`, runLs.bind(null, kind), (command) =>
    command
      .description(`List ${kind}s`)
      .option('-f, --filter <filter>', `Filter output: ${dataFilters.join(', ')}`, collectText)
      .option(...formatFlag)
      .option('-q, --quiet', 'Only display IDs'),
  );
}

async function runLs(kind: Kind, { options }: Parsed, context: CliContext): Promise<void> {
  const filters = readFilters(options['filter'], dataFilters);
  const client = await context.daemon();
  const found = (await client.call(listData, { kind })).filter((one) => matchesData(one, filters));
  const rows = found.map((one) => rowOf(one, Date.now()));
  const shown = ['ID', 'Name', ...(kind === 'secret' ? ['Driver'] : []), 'CreatedAt', 'UpdatedAt'];
  const labels = found.map((one) => one.labels);
  context.out.write(listText(options, { columns, shown, rows, labels }));
  if (options['quiet'] === true || options['format'] !== 'table') return;
  for (const [name, versions] of Map.groupBy(found, (one) => one.name)) {
    const used = versions.flatMap((one) => (one.isInUse === true ? one.id : []));
    if (versions.length > 1 && used.length > 0)
      context.err.write(`${name} has ${versions.length} versions. In use: ${used.join(', ')}\n`);
  }
}

function rowOf(one: DataSummary, nowMs: number): Row {
  return {
    ID: one.id,
    Name: one.name,
    Driver: '',
    CreatedAt: `${spanText(nowMs - one.createdMs)} ago`,
    UpdatedAt: `${spanText(nowMs - one.updatedMs)} ago`,
    Labels: labelsText(one.labels),
  };
}

function inspectCommand(kind: Kind): Definition {
  return defineCommand(`${kind} inspect`, runInspect.bind(null, kind), (command) =>
    command
      .description(`Display detailed information on one or more ${kind}s`)
      .argument(`<${kind}...>`)
      .option('-f, --format <format>', "json or 'TEMPLATE', a Go template")
      .option('--pretty', 'Print the information in a human friendly format'),
  );
}

function runInspect(kind: Kind, parsed: Parsed, context: CliContext): Promise<void> {
  return inspectEach(parsed, context, {
    read: (client, name) => client.call(inspectData, { kind, name }),
    pretty: prettyData,
    inspected: dataJson,
  });
}

function rmCommand(kind: Kind): Definition {
  return defineCommand(`${kind} rm`, runRm.bind(null, kind), (command) =>
    command.description(`Remove one or more ${kind}s`).argument(`<${kind}...>`),
  );
}

async function runRm(kind: Kind, { args: names }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  await eachName(context, names, async (name) => {
    await client.call(removeData, { kind, name });
    context.out.write(`${name}\n`);
  });
}
