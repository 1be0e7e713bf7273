import type { Command } from 'commander';
import { AppError } from '../../base/app-error.ts';
import { parseImageName } from '../../base/image-reference.ts';
import { parseExtraHosts } from '../../spec/short/extra-hosts.ts';
import {
  buildArgs,
  bytesOf,
  secretsOf,
  sshSourcesOf,
  ulimitsOf,
} from '../../deploy/build/build-values.ts';
import type { BuildInput } from '../../deploy/build/build-input.ts';
import { declareOtherFlags } from '../build/other-flags.ts';
import { collectText } from '../filters.ts';
import { notSupported } from '../refuse-flags.ts';
import { readOutputs } from '../build/outputs.ts';
import { runBuild } from '../../deploy/build/run-build.ts';
import { text, textList, usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { readDockerConfig } from '../docker-config.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { readPairs } from '../read-pairs.ts';
import { printModes } from '../print/modes.ts';
import { followDeploy } from '../follow-deploy.ts';
import { loginsOf } from '../registry-logins.ts';
import { writeOutputFile } from '../write-chunks.ts';

type Options = Readonly<Record<string, unknown>>;

export const buildCommand: Definition = defineCommand('build', runBuildCommand, declare);

async function runBuildCommand({ args: words, options }: Parsed, context: CliContext): Promise<void> {
  context.outlastReader?.();
  const call = text(options['call']) ?? 'build';
  if (!['build', 'check', 'lint'].includes(call))
    throw notSupported(`build --call ${call}`, 'use --call check to check a Dockerfile');
  const isCheck = options['check'] === true || call === 'check' || call === 'lint';
  const { outputs, names } = readOutputs(textList(options['output']), options['push'] === true);
  const input = buildInputFrom(words[0] ?? '', options, { context, isCheck, names });
  const { references } = input.settings;
  for (const one of references) refuseInvalidName(one);
  if (outputs.some((one) => one.kind === 'push') && references.length === 0)
    throw usage('a tag is needed to push the image: -t NAME');
  const isQuiet = options['quiet'] === true;
  const progress = text(options['progress']) ?? context.env['BUILDKIT_PROGRESS'] ?? 'auto';
  const modes = printModes(context, {
    progress: isQuiet ? 'quiet' : progress === 'rawjson' ? 'json' : progress,
  });
  const end = new AbortController();
  const { cwd, env } = context;
  const access = { client: await context.daemon(), logins: loginsOf(env), signal: end.signal };
  const build = runBuild(input, { ...access, cwd, env, stdin: lazyStdin(context), service: '' });
  const image = await followDeploy(build, { context, modes, end, isCheck });
  if (image === null) return context.err.write('Check complete, no errors found.\n');
  const isOnStdout = outputs.some((one) => one.kind !== 'push' && one.path === '-');
  if (isQuiet && !isOnStdout) context.out.write(`${image}\n`);
  else if (modes.progress !== 'json') context.err.write(`${[image, ...references].join('\n')}\n`);
  await writeFacts(options, { image, references });
  if (outputs.length === 0) return;
  const { writeOutputs } = await import('../build/write-outputs.ts');
  await writeOutputs(outputs, { context, image, references, isQuiet });
}

/** NOTE: the stream is only created if the build reads it. */
async function* lazyStdin(context: CliContext): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const chunk of context.stdin) yield Buffer.from(chunk);
}

/** Before the build, which can take minutes. */
function refuseInvalidName(reference: string): void {
  const name = parseImageName(reference);
  if (!name.ok) throw new AppError({ ...usage(name.message).toJSON(), fact: name.fact });
}

function declare(command: Command): Command {
  command
    .description('Build an image from a Dockerfile')
    .argument('<path|url|->')
    .option('--add-host <host:ip>', 'Add a custom host-to-IP mapping', collectText)
    .option('--build-arg <name=value>', 'Set build-time variables', collectText)
    .option(
      '--build-context <name=value>',
      'Additional build contexts: a path, a URL or docker-image://name',
      collectText,
    )
    .option(
      '--cache-from <source>',
      'External cache sources: an image, or type=registry|local',
      collectText,
    )
    .option('--cache-to <target>', 'Cache export destinations: type=inline|registry|local', collectText)
    .option('--check', 'Check the Dockerfile without building')
    .option('-f, --file <path>', 'Name of the Dockerfile (default: "PATH/Dockerfile")')
    .option('--iidfile <path>', 'Write the image ID to a file')
    .option('--label <name=value>', 'Set metadata for an image', collectText)
    .option('--metadata-file <path>', 'Write build result metadata to a file')
    .option(
      '--network <mode>',
      'Set the networking mode for the "RUN" instructions during build: default, none or host',
    )
    .option('--no-cache', 'Do not use cache when building the image')
    .option('--no-cache-filter <stages>', 'Do not cache specified stages', collectText)
    .option(
      '-o, --output <target>',
      'Output destination: a directory, "-", or type=local|tar|docker|oci|registry,dest=path',
      collectText,
    )
    .option('--platform <platform>', 'Set target platform for build')
    .option('--progress <mode>', 'Set type of progress output: auto, plain, tty, quiet or rawjson')
    .option('--pull', 'Always attempt to pull all referenced images')
    .option('--push', 'Push the image to its registry')
    .option('-q, --quiet', 'Suppress the build output and print image ID on success')
    .option(
      '--secret <fields>',
      'Secret to expose to the build: id=token,src=file or id=token,env=NAME',
      collectText,
    )
    .option('--shm-size <bytes>', 'Shared memory size for build containers')
    .option('--ssh <id[=socket|key]>', 'SSH agent socket or keys to expose to the build', collectText)
    .option('-t, --tag <name>', 'Name and optionally a tag for the image', collectText)
    .option('--target <stage>', 'Set the target build stage to build')
    .option('--ulimit <limit>', 'Ulimit options', collectText);
  return declareOtherFlags(command);
}

/** For scripts: the image ID, and the metadata of `docker build --metadata-file`. */
async function writeFacts(
  options: Options,
  { image, references }: { readonly image: string; readonly references: readonly string[] },
): Promise<void> {
  const [idFile, metadataFile] = [text(options['iidfile']), text(options['metadataFile'])];
  if (idFile !== null) await writeOutputFile(idFile, image);
  const metadata = {
    'containerimage.config.digest': image,
    'containerimage.digest': image,
    'image.name': references.join(','),
  };
  if (metadataFile !== null)
    await writeOutputFile(metadataFile, `${JSON.stringify(metadata, null, 2)}\n`);
}

function buildInputFrom(
  path: string,
  options: Options,
  {
    context,
    isCheck,
    names,
  }: {
    readonly context: CliContext;
    readonly isCheck: boolean;
    readonly names: readonly string[];
  },
): BuildInput {
  const { env } = context;
  const hosts = parseExtraHosts(textList(options['addHost']));
  if (!hosts.ok) throw usage(hosts.message);
  const network = text(options['network']) ?? 'default';
  if (network !== 'default' && network !== 'none' && network !== 'host')
    throw usage(`network mode "${network}" not supported by builds: use default, none or host`);
  const target = text(options['target']);
  const platform = text(options['platform']) ?? env['DOCKER_DEFAULT_PLATFORM'] ?? '';
  if (platform.includes(','))
    throw usage(
      `--platform=${platform}: an image can only have one platform: build one for each, with its own tag`,
    );
  const shmSize = text(options['shmSize']);
  const { sshSockets, sshKeys } = sshSourcesOf(textList(options['ssh']), context);
  return {
    context: path,
    dockerfile: text(options['file']),
    inline: null,
    contexts: contextsOf(textList(options['buildContext'])),
    sshKeys,
    cache: { from: textList(options['cacheFrom']), to: textList(options['cacheTo']) },
    settings: {
      references: [...textList(options['tag']), ...names],
      args: {
        ...readDockerConfig(env).proxyVariables,
        ...buildArgs(textList(options['buildArg']), env),
      },
      labels: readPairs('label', options['label']),
      network,
      platform,
      noCache: options['cache'] === false,
      noCacheStages: textList(options['cacheFilter']).flatMap((one) => one.split(',')),
      pull: options['pull'] === true,
      check: isCheck,
      extraHosts: hosts.value.map((one) => ({
        name: one.slice(0, one.indexOf('=')),
        ip: one.slice(one.indexOf('=') + 1),
      })),
      secrets: secretsOf(textList(options['secret']), context),
      allowsHostNetwork: textList(options['allow']).includes('network.host'),
      sshSockets,
      resources: resourcesOf(options),
      ulimits: ulimitsOf(textList(options['ulimit'])),
      ...(target === null ? {} : { target }),
      ...(shmSize === null ? {} : { shmSizeBytes: bytesOf('--shm-size', shmSize) }),
    },
  };
}

/** Limits for each RUN instruction. */
function resourcesOf(options: Options): NonNullable<BuildInput['settings']['resources']> {
  const found: [string, number | string][] = [];
  const take = (flag: string, name: string, read: (value: string) => number | string): void => {
    const value = text(options[flag]);
    if (value !== null) found.push([name, read(value)]);
  };
  const integerFlag =
    (flag: string) =>
    (value: string): number => {
      if (/^-?\d{1,15}$/.test(value)) return Number(value);
      throw usage(`invalid argument "${value}" for "${flag}" flag: it must be a whole number`);
    };
  take('memory', 'memoryBytes', (value) => bytesOf('--memory', value));
  take('memorySwap', 'memorySwapBytes', (value) =>
    value === '-1' ? -1 : bytesOf('--memory-swap', value),
  );
  take('cpuShares', 'cpuShares', integerFlag('--cpu-shares'));
  take('cpuPeriod', 'cpuPeriodUs', integerFlag('--cpu-period'));
  take('cpuQuota', 'cpuQuotaUs', integerFlag('--cpu-quota'));
  take('cpusetCpus', 'cpusetCpus', (value) => value);
  take('cpusetMems', 'cpusetMems', (value) => value);
  return Object.fromEntries(found);
}

function contextsOf(given: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    given.map((one) => {
      const cut = one.indexOf('=');
      if (cut <= 0) throw usage(`invalid context value: ${one}, expected key=value`);
      return [one.slice(0, cut), one.slice(cut + 1)];
    }),
  );
}
