import { AppError } from '../../base/app-error.ts';
import { type OneOffOptions, runOneOff } from '../../deploy/one-off.ts';
import { parsePortShort } from '../../spec/short/port.ts';
import { splitShellWords } from '../../spec/short/shell-words.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { variablesOf } from '../env-file.ts';
import { followDeploy } from '../follow-deploy.ts';
import { printModes } from '../print/modes.ts';
import { refuse } from '../project-diagnostics.ts';
import { readPairs } from '../read-pairs.ts';
import { loginsOf } from '../registry-logins.ts';
import { followRun, isPull } from '../run/follow-run.ts';
import { volumeMount } from '../run/mount-flag.ts';
import { read } from '../service/read-flag.ts';
import { envLines, withEnvFiles } from './env-from-file.ts';
import type { ComposeFlags } from './flags.ts';
import { text, textList, usage } from './options.ts';
import { sourceOf } from './project-source.ts';
import { parseUpOptions } from './up-options.ts';

type Options = Readonly<Record<string, unknown>>;

/**
 * Runs a one-off container of a service, after starting the service's dependencies. Ends with its exit code.
 */
export async function run(
  context: CliContext,
  flags: ComposeFlags,
  call: {
    readonly service: string;
    readonly command: readonly string[];
    readonly options: Options;
    readonly isDependency?: boolean;
  },
): Promise<void> {
  const { service, command, options } = call;
  const isDetached = options['detach'] === true;
  const up = parseUpOptions(flags, [service], { ...options, detach: true });
  const modes = printModes(context, flags);
  const isInteractive = options['interactive'] !== false;
  const isTty = options['tty'] !== false && context.out.isTty && context.stdin.isTTY === true;
  const end = new AbortController();
  const wanted: OneOffOptions = {
    service,
    deployment: up.deployment,
    build: up.build,
    replaced: { ...replacedBy(options, command), tty: isTty, stdin_open: isInteractive },
    added: addedBy(options, context, flags),
    hasServicePorts: options['servicePorts'] === true,
    hasAliases: options['useAliases'] === true,
    isAutoRemoved: options['rm'] === true,
    isAttached: !isDetached,
    logins: loginsOf(context.env),
    signal: end.signal,
    ...(call.isDependency === true
      ? {}
      : { runJob: (job) => runDependency(context, flags, { job, options }) }),
  };
  const source = sourceOf(context, flags);
  const all =
    flags.allResources === true
      ? await (await import('./all-resources.ts')).withAllResources(context, flags, { ...up, source })
      : null;
  await all?.createUnused();
  const { connection, containerName, locate } = await followDeploy(
    runOneOff(all?.source ?? source, wanted, await context.daemon()),
    { context, modes, end, isBuildQuiet: !up.hasBuildProgress },
  );
  try {
    throw await followRun({
      context,
      connection,
      isTty: isTty && !isDetached,
      isInteractive: isInteractive && !isDetached,
      modes,
      isProxying: !isDetached && !isTty,
      isShown: (event) =>
        options['quiet'] !== true &&
        !(event.kind === 'warning' && event.code === 'CLUSTER_ORPHANS' && !up.hasOrphanWarnings) &&
        !(isPull(event) && options['quietPull'] === true) &&
        !(event.kind === 'progress' && event.id === `Container ${containerName}`),
      onContainer: ({ id }) => {
        if (isDetached) context.out.write(`${id}\n`);
      },
    });
  } catch (error) {
    return refuse(context, locate(error));
  }
}

/** A job that another one depends on. Errors: CLUSTER_RUN_FAILED. */
async function runDependency(
  context: CliContext,
  flags: ComposeFlags,
  {
    job,
    options: { build, pull, quiet, quietBuild, quietPull },
  }: { readonly job: string; readonly options: Options },
): Promise<void> {
  const options = { build, pull, quiet, quietBuild, quietPull, interactive: false, tty: false };
  await run(context, flags, { service: job, command: [], options, isDependency: true }).catch(
    (error: unknown) => {
      if (!(error instanceof ExitWith)) throw error;
      if (error.exitCode === 0) return;
      throw new AppError({
        code: 'CLUSTER_RUN_FAILED',
        message: `job ${job}, which has to run first, has ended with ${error.exitCode}`,
      });
    },
  );
}

function replacedBy(options: Options, command: readonly string[]): OneOffOptions['replaced'] {
  const entrypoint = text(options['entrypoint']);
  const words = splitShellWords(entrypoint ?? '');
  if (!words.ok) throw usage(`--entrypoint: ${words.message}`);
  const [name, user, workdir] = [text(options['name']), text(options['user']), text(options['workdir'])];
  return {
    ...(name === null ? {} : { container_name: name }),
    ...(entrypoint === null ? {} : { entrypoint: words.value }),
    ...(command.length === 0 ? {} : { command }),
    ...(user === null ? {} : { user }),
    ...(workdir === null ? {} : { working_dir: workdir }),
  };
}

function addedBy(
  options: Options,
  context: CliContext,
  flags: ComposeFlags,
): NonNullable<OneOffOptions['added']> {
  const { cwd, env } = context;
  const lines = envLines(context, flags, options);
  return {
    ports: textList(options['publish']).flatMap((one) => read('publish', one, parsePortShort)),
    environment: withEnvFiles(variablesOf(lines, env), textList(options['envFromFile']), cwd),
    labels: readPairs('label', [...textList(options['label']), ...textList(options['labels'])]),
    volumes: [...textList(options['volume']), ...textList(options['volumes'])].map((one) =>
      volumeMount(one, cwd),
    ),
    cap_add: textList(options['capAdd']),
    cap_drop: textList(options['capDrop']),
  };
}
