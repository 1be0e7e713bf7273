import { inspectContainer } from '../../api/containers.ts';
import { inspectImage } from '../../api/images.ts';
import { inspectNetwork } from '../../api/networks.ts';
import { inspectVolume } from '../../api/volumes.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { noSuch } from '../../base/error-fact.ts';
import type { Shape } from '../../base/shape.ts';
import { versionMax } from '../../docker/versions.ts';
import { text, wordOf } from '../compose/options.ts';
import { volumeNameIn } from '../volume-name.ts';
import { type ApiClient, type CliContext, ExitWith } from '../context.ts';
import type { swarmKinds } from '../inspect-swarm.ts';
import { needPlatform, platformFlag } from '../image-platform.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { printError } from '../print/error.ts';
import { formatPrinter } from '../print/go-template.ts';

type Inspect = (client: ApiClient, name: string, hasSize: boolean) => Promise<unknown>;

/** Of the objects that are printed as the API returns them. */
const shapes: Readonly<Record<string, Shape<unknown>>> = {
  container: inspectContainer.response.shape,
  image: inspectImage.response.shape,
  volume: inspectVolume.response.shape,
  network: inspectNetwork.response.shape,
};

/** In the order in which a name is looked up, if no type is given. */
const kinds: Readonly<Record<string, Inspect>> = {
  container: (client, name, size) => client.call(inspectContainer, size ? { name, size } : { name }),
  image: (client, name) => client.call(inspectImage, { name }),
  volume: (client, name) => client.call(inspectVolume, { name }),
  network: ofNetwork({ isDocker: false }),
  service: ofSwarm('service'),
  task: ofSwarm('task'),
  node: ofSwarm('node'),
  secret: ofSwarm('secret'),
  config: ofSwarm('config'),
};

/** With all fields of Docker's API, which scripts may name in a template. */
const asDockerShows: Inspect = async (client, name, size) => {
  const found = await client.call(inspectContainer, size ? { name, size } : { name });
  return (await import('../../docker/containers/inspect.ts')).dockerContainer(found, versionMax);
};

function ofNetwork(style: { readonly isDocker: boolean }): Inspect {
  return async (client, name) => {
    const network = await client.call(inspectNetwork, { name });
    const { shownPools } = await import('../../docker/networks/networks.ts');
    return { ...network, IPAM: shownPools(network.IPAM, style) };
  };
}

/** Loaded when nothing else has the name. */
function ofSwarm(kind: keyof typeof swarmKinds): Inspect {
  return async (client, name) => (await import('../inspect-swarm.ts')).swarmKinds[kind](client, name);
}

const sizeFlag = ['-s, --size', 'Display total file sizes of containers'] as const;
const formatFlag = ['-f, --format <format>', "json or 'TEMPLATE', a Go template"] as const;

/** Prints a JSON list, like Docker. Each missing name is an error, and the exit code is then 1. */
export const inspectCommand: Definition = defineCommand('inspect', runInspect, (command) =>
  command
    .description(
      'Return low-level information on containers, images, volumes, networks, services and others',
    )
    .argument('<name...>')
    .option(...formatFlag)
    .option(...sizeFlag)
    .option('--type <type>', 'Only inspect objects of the given type'),
);

async function runInspect({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const type = wordOf('--type', options['type'], Object.keys(kinds));
  const wanted = type === undefined ? Object.keys(kinds) : [type];
  const hasSize = options['size'] === true;
  await inspectAll(names, { wanted, format: text(options['format']), hasSize }, context);
}

export const imageInspectCommand: Definition = defineCommand(
  'image inspect',
  runImageInspect,
  (command) =>
    command
      .description('Display detailed information on one or more images')
      .argument('<image...>')
      .option(...platformFlag)
      .option(...formatFlag),
);

async function runImageInspect({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  if (options['platform'] !== undefined)
    for (const name of names) await needPlatform(await context.daemon(), name, options['platform']);
  await inspectAll(
    names,
    { wanted: ['image'], format: text(options['format']), hasSize: false },
    context,
  );
}

/** `flotilla container inspect` and so on. */
export const containerInspectCommand: Definition = inspectOf('container');
export const networkInspectCommand: Definition = inspectOf('network');
export const volumeInspectCommand: Definition = inspectOf('volume');

function inspectOf(kind: 'container' | 'network' | 'volume'): Definition {
  const run = async ({ args: names, options }: Parsed, context: CliContext): Promise<void> => {
    const hasSize = options['size'] === true;
    const given =
      kind === 'volume' ? await Promise.all(names.map((one) => volumeNameIn(context, one))) : names;
    return inspectAll(given, { wanted: [kind], format: text(options['format']), hasSize }, context);
  };
  return defineCommand(`${kind} inspect`, run, (command) =>
    (kind === 'container' ? command.option(...sizeFlag) : command)
      .description(`Display detailed information on one or more ${kind}s`)
      .argument(`<${kind}...>`)
      .option(...formatFlag)
      .option('-v, --verbose', 'Has no effect: everything is always shown'),
  );
}

/**
 * Prints a JSON list, or one line per object with a template. Reports each missing name, and the exit code is
 * then 1.
 */
async function inspectAll(
  names: readonly string[],
  {
    wanted,
    format,
    hasSize,
  }: {
    readonly wanted: readonly string[];
    readonly format: string | null;
    readonly hasSize: boolean;
  },
  context: CliContext,
): Promise<void> {
  const print = format === null ? null : formatPrinter(format);
  const client = await context.daemon();
  const readers: typeof kinds =
    context.isCalledDocker === true
      ? { ...kinds, container: asDockerShows, network: ofNetwork({ isDocker: true }) }
      : kinds;
  const found: Found[] = [];
  let isMissing = false;
  for (const name of names) {
    const one = await findFirst(wanted, async (kind) => readers[kind]?.(client, name, hasSize));
    if (one !== null) found.push(one);
    else {
      isMissing = true;
      printError(
        context.err,
        new AppError({
          code: 'CLI_NO_SUCH_OBJECT',
          ...noSuch(wanted.length === 1 ? `${wanted[0]}` : 'object', name),
        }),
        { isColoured: false, isCalledDocker: context.isCalledDocker === true },
      );
    }
  }
  const lines =
    print === null
      ? [
          JSON.stringify(
            found.map((one) => one.value),
            null,
            4,
          ),
        ]
      : found.map(({ kind, value }) => print(value, shapes[kind]));
  context.out.write(lines.map((line) => `${line}\n`).join(''));
  if (isMissing) throw new ExitWith(1);
}

type Found = { readonly kind: string; readonly value: unknown };

async function findFirst(
  kinds: readonly string[],
  call: (kind: string) => Promise<unknown>,
): Promise<Found | null> {
  for (const kind of kinds) {
    try {
      return { kind, value: await call(kind) };
    } catch (error) {
      if (!isAppError(error) || !(isUnknown(error) || (kinds.length > 1 && isForManagers(error))))
        throw error;
    }
  }
  return null;
}

function isUnknown({ code }: AppError): boolean {
  return code.endsWith('_NOT_FOUND') || code === 'CLI_NO_SUCH_OBJECT';
}

/** A worker doesn't know them. */
function isForManagers({ code }: AppError): boolean {
  return code === 'DAEMON_NOT_MANAGER';
}
