import type { Command } from 'commander';
import { createMissingVolumes } from '../../api/missing-volumes.ts';
import { runContainer } from '../../api/runs.ts';
import { AppError } from '../../base/app-error.ts';
import { withoutServiceName } from '../../model/released-texts.ts';
import type { StandaloneContainer } from '../../model/deployment.ts';
import type { Service } from '../../model/project.ts';
import { pathExistsSync, writeFresh } from '../../os/sync-files.ts';
import { absolutePath, isWithin } from '../../base/absolute-path.ts';
import { pathsOf } from '../../model/data/mount-kinds.ts';
import { text, textList, usage, wordOf } from '../compose/options.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { defaultDetachKeys, detachKeys } from '../detach-keys.ts';
import { collectText } from '../filters.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { declareIgnored } from '../refuse-flags.ts';
import { loginsForPull } from '../registry-logins.ts';
import { declareContainerFlags } from '../run/container-flags.ts';
import { wantedVolume } from '../run/mount-flag.ts';
import { runExitCode } from '../run/run-exit-code.ts';
import { serviceOfFlags } from '../run/service-of-flags.ts';

type Options = Readonly<Record<string, unknown>>;

export const runCommand: Definition = withExitCode(
  defineCommand('run', runRun, (command) =>
    declare(command, 'Create and run a new container from an image')
      .option('-a, --attach <stream>', 'Attach to STDIN, STDOUT or STDERR', collectText)
      .option('-d, --detach', 'Run container in background and print container ID')
      .option('--detach-keys <keys>', 'Override the key sequence for detaching a container')
      .option('--sig-proxy', 'Proxy received signals to the process', true),
  ),
);

async function runRun({ args: words, options }: Parsed, context: CliContext): Promise<void> {
  throw await run(words, options, context);
}

export const createCommand: Definition = withExitCode(
  defineCommand('create', runCreate, (command) =>
    declareIgnored(declare(command, 'Create a new container'), {
      '-a, --attach <stream>': '`start --attach` attaches to all streams',
    }),
  ),
);

async function runCreate({ args: words, options }: Parsed, context: CliContext): Promise<void> {
  throw await start(words, options, { context, streams: null, isStarted: false });
}

function declare(command: Command, about: string): Command {
  return declareContainerFlags(
    command.description(about).passThroughOptions().argument('<image>').argument('[command...]'),
  );
}

/** Like `docker run`: exit codes above 124 are not the program's. */
function withExitCode(definition: Definition): Definition {
  return {
    ...definition,
    run: (args, context) =>
      definition.run(args, context).catch((error: unknown) => {
        throw error instanceof AppError ? new ExitWith(runExitCode(error), withoutPlace(error)) : error;
      }),
  };
}

/** There is no compose file, so neither a service nor a path such as `services.web.ports[0]` is printed. */
function withoutPlace({ code, message, hint, fact, cause }: AppError): AppError {
  return new AppError({ code, message: withoutServiceName(message), hint, fact, cause });
}

type Stream = 'stdin' | 'stdout' | 'stderr';

function run(words: readonly string[], options: Options, context: CliContext): Promise<ExitWith> {
  const attached = textList(options['attach']).map((one) =>
    wordOf('--attach', one.toLowerCase(), ['stdin', 'stdout', 'stderr']),
  );
  if (options['detach'] === true && attached.length > 0)
    throw usage("--attach and --detach can't be combined");
  if (options['rm'] === true && (text(options['restart']) ?? 'no') !== 'no')
    throw usage("--rm and --restart can't be combined");
  const all: readonly Stream[] = [
    ...(options['interactive'] === true ? (['stdin'] as const) : []),
    'stdout',
    'stderr',
  ];
  const streams = new Set(attached.length === 0 ? all : attached);
  return start(words, options, {
    context,
    streams: options['detach'] === true ? null : streams,
    isStarted: true,
  });
}

function withSharedVolumes(service: Service, names: readonly string[]): Service {
  return names.length === 0
    ? service
    : { ...service, volumes_from: names.map((one) => `container:${one}`) };
}

async function start(
  words: readonly string[],
  options: Options,
  how: {
    readonly context: CliContext;
    /** null: the container runs in the background. */
    readonly streams: ReadonlySet<Stream> | null;
    readonly isStarted: boolean;
  },
): Promise<ExitWith> {
  const { context, streams } = how;
  const cidFile = text(options['cidfile']);
  const cidPath = cidFile === null ? null : absolutePath(cidFile, context.cwd);
  if (cidPath !== null && pathExistsSync(cidPath))
    throw usage(`--cidfile ${cidFile ?? ''} exists: remove it, or use another one`);
  const described = serviceOfFlags(words, options, context);
  const client = await context.daemon();
  for (const source of client.remoteHost === undefined ? [] : pathsOf(described))
    if (isWithin(context.cwd, source))
      await context.err.write(
        `WARN ${source} is a path on ${client.remoteHost}; nothing is sent from this machine\n`,
      );
  const service = withSharedVolumes(described, textList(options['volumesFrom']));
  const container: StandaloneContainer = {
    name: text(options['name']),
    service,
    run: {
      isAutoRemoved: options['rm'] === true,
      hasInputOnce: options['interactive'] === true && streams !== null,
    },
    hasAllPorts: options['publishAll'] === true,
  };
  const logins = await loginsForPull([service.image ?? ''], context.env);
  await createMissingVolumes(client.call, textList(options['mount']).flatMap(wantedVolume));
  const isAttached = streams !== null;
  const connection = await client.connect(runContainer, {
    body: { container, isStarted: how.isStarted, isAttached, logins },
  });
  // Loaded while the daemon creates the container.
  const { followRun, isPull } = await import('../run/follow-run.ts');
  const isTty = options['tty'] === true;
  return await followRun({
    context,
    connection,
    isTty,
    isInteractive: streams?.has('stdin') === true && options['interactive'] === true,
    ...(streams === null ? {} : { outputs: new Set([...streams].filter((one) => one !== 'stdin')) }),
    detachKeys: detachKeys(text(options['detachKeys']) ?? defaultDetachKeys),
    isProxying: isAttached && !isTty && options['sigProxy'] !== false,
    isShown: (event) =>
      event.kind === 'warning'
        ? event.code === 'CLUSTER_TIED_TO_NODE'
        : isPull(event) && options['quiet'] !== true,
    onContainer: ({ id }) => {
      if (cidPath !== null) writeFresh(cidPath, id);
      if (!isAttached) context.out.write(`${id}\n`);
    },
  });
}
