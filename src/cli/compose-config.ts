import { AppError } from '../base/app-error.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { isRecord } from '../base/record.ts';
import type { Loaded, Phases } from '../spec/input.ts';
import { load, loadUntyped } from '../spec/load.ts';
import type { ComposeFlags } from './compose/flags.ts';
import { wordOf } from './compose/options.ts';
import { type CliContext, ExitWith } from './context.ts';
import { plainLine, plainText } from './print/plain-text.ts';
import { refuse, warn } from './project-diagnostics.ts';
import { hasError, invalidProject, withSources } from '../deploy/project-error.ts';
import { findProject, runLoader } from '../deploy/read-project.ts';
import type { ProjectFlags, Reader, ReadContext } from '../deploy/read-project.ts';
import { readerOf } from '../deploy/revisions/dotenv-reader.ts';
import { keepsDirectoryNames } from './stack-config.ts';
import { withStored } from './stored-source.ts';
import { writeOutputFile } from './write-chunks.ts';

/** What `config` needs from its caller. */
export type ConfigContext = ReadContext & {
  readonly out: { readonly write: (text: string) => void };
  readonly err: { readonly write: (text: string) => void; readonly isTty: boolean };
  /** Needed only to resolve image digests. */
  readonly daemon?: CliContext['daemon'];
  /** For the variables and the revisions of applications. */
  readonly daemonIfRunning?: CliContext['daemonIfRunning'];
};

type Options = Readonly<Record<string, unknown>>;

export async function config(
  context: ConfigContext,
  flags: ProjectFlags & Pick<ComposeFlags, 'allResources' | 'stack'>,
  services: readonly string[],
  given: Options,
): Promise<void> {
  const format = wordOf('--format', given['format'], ['yaml', 'json']) ?? '';
  const source = await withStored(context, { ...flags, cwd: context.cwd, env: context.env });
  const project = findProject(source, source);
  const reader = readerOf(source, project, source.reader);
  // A stack only gets its name when it is deployed.
  const nameResources = flags.stack === undefined || (await needsNames(context, project, reader));
  const options: Options = { ...given, allResources: flags.allResources, nameResources };
  const target = wordOf('--check-target', options['checkTarget'], ['laptop', 'cluster']);
  if (target !== undefined) {
    const loaded = await typedProject(context, project, reader, services, options);
    const { checkTarget } = await import('./check-target.ts');
    const checked = await checkTarget({ context, loaded, reader, target, format });
    await deliver(context, options, checked.text);
    if (checked.isRefused) throw new ExitWith(1);
    return;
  }
  const isUntyped = options['variables'] === true || options['interpolate'] === false;
  if (isUntyped && arePinned(options))
    throw new AppError({
      code: 'CLI_USAGE',
      message: 'image digests need the names of the images, with their variables',
      hint: 'remove --no-interpolate and --variables, or the digest flags',
    });
  const text = isUntyped
    ? await untypedText(context, project, reader, services, options, format)
    : await typedText(context, project, reader, services, options, format);
  await deliver(context, options, text);
}

async function deliver(context: ConfigContext, options: Options, text: string): Promise<void> {
  if (options['quiet'] === true) return;
  if (typeof options['output'] === 'string') await writeOutputFile(options['output'], text);
  else context.out.write(text);
}

type Found = ReturnType<typeof findProject>;

async function needsNames(context: ConfigContext, project: Found, reader: Reader): Promise<boolean> {
  const phases = { nameResources: false, resolveEnvironment: false };
  const result = runLoader(reader, ({ provided, links }) =>
    loadUntyped({ ...project.input, phases, provided, links }),
  );
  return (
    result.kind !== 'failed' && isRecord(result.model) && keepsDirectoryNames(context, result.model)
  );
}

async function typedText(
  context: ConfigContext,
  project: Found,
  reader: Reader,
  services: readonly string[],
  options: Options,
  format: string,
): Promise<string> {
  const loaded = await typedProject(context, project, reader, services, options);
  if (!arePinned(options)) return viewOf(loaded, options, format);
  const { imagesOnly, pinImages } = await import('./pin-images.ts');
  const pinned = await pinImages({ context, loaded, reader });
  if (options['lockImageDigests'] !== true || isView(options)) return viewOf(pinned, options, format);
  const images = imagesOnly(pinned.project);
  return format === 'json'
    ? `${JSON.stringify(images, null, 2)}\n`
    : (await import('../spec/print/yaml.ts')).printValueYaml(images, { escapeDollars: true });
}

async function typedProject(
  context: ConfigContext,
  project: Found,
  reader: Reader,
  services: readonly string[],
  options: Options,
): Promise<Loaded> {
  const phases = phasesOf(options);
  const result = runLoader(reader, ({ provided, links }) =>
    load({ ...project.input, services, phases, provided, links }),
  );
  const diagnostics = [...project.diagnostics, ...result.diagnostics];
  if (result.kind === 'failed' || hasError(diagnostics))
    return refuse(context, invalidProject(diagnostics, reader));
  await warn(context, withSources(diagnostics, reader));
  const same = await sameNames(result, options);
  if (same.length > 0) return refuse(context, invalidProject(same, reader));
  return result;
}

const nameLists = ['services', 'volumes', 'networks', 'models', 'profiles', 'images'] as const;

/** These need no env files, which a checkout often lacks. */
function isNameList(options: Options): boolean {
  return nameLists.some((name) => options[name] === true);
}

/** Whether a list is printed instead of the model. */
function isView(options: Options): boolean {
  return (
    isNameList(options) ||
    options['environment'] === true ||
    ['hash', 'graph'].some((name) => typeof options[name] === 'string')
  );
}

async function viewOf(loaded: Loaded, options: Options, format: string): Promise<string> {
  const graph = wordOf('--graph', options['graph'], ['dot', 'mermaid', 'json']);
  if (graph !== undefined) {
    const [{ graphOf }, { printGraph }] = await Promise.all([
      import('../graph/graph.ts'),
      import('../graph/print.ts'),
    ]);
    return printGraph(graphOf(loaded.project), graph);
  }
  const list = nameLists.find((name) => options[name] === true);
  const view = await import('../spec/config-view.ts');
  if (list !== undefined)
    return view
      .namesOf(loaded, list)
      .map((name) => `${plainLine(name)}\n`)
      .join('');
  if (options['environment'] === true)
    return plainText(view.environmentText(loaded.environment, format === 'json' ? 'json' : 'lines'));
  if (typeof options['hash'] === 'string') {
    const hashes = view.hashesOf(loaded.project, options['hash']);
    if ('unknown' in hashes)
      throw new AppError({ code: 'SPEC_UNDEFINED', message: `no such service: ${hashes.unknown}` });
    return hashes.lines.map((line) => `${line}\n`).join('');
  }
  if (format === 'json') {
    const { printJson } = await import('../spec/print/json.ts');
    return `${printJson(loaded.project, { indent: 2, escapeDollars: true })}\n`;
  }
  return (await import('../spec/print/yaml.ts')).printYaml(loaded.project, { escapeDollars: true });
}

/** Prints the model without interpolation. */
async function untypedText(
  context: ConfigContext,
  project: Found,
  reader: Reader,
  services: readonly string[],
  options: Options,
  format: string,
): Promise<string> {
  const phases = { ...phasesOf(options), interpolate: false, resolveEnvironment: false };
  const result = runLoader(reader, ({ provided, links }) =>
    loadUntyped({ ...project.input, services, phases, provided, links }),
  );
  const diagnostics = [...project.diagnostics, ...result.diagnostics];
  if (result.kind === 'failed' || hasError(diagnostics))
    return refuse(context, invalidProject(diagnostics, reader));
  await warn(context, withSources(diagnostics, reader));
  if (options['variables'] === true)
    return plainText(
      (await import('../spec/config-view.ts')).variablesText(
        result.model,
        format === 'json' || format === 'yaml' ? format : 'table',
      ),
    );
  if (format === 'json') {
    const { printValueJson } = await import('../spec/print/json.ts');
    return `${printValueJson(result.model, { indent: 2, escapeDollars: false })}\n`;
  }
  return (await import('../spec/print/yaml.ts')).printValueYaml(result.model, { escapeDollars: false });
}

function arePinned(options: Options): boolean {
  return options['resolveImageDigests'] === true || options['lockImageDigests'] === true;
}

function phasesOf(options: Options): Partial<Phases> {
  return {
    normalize: options['normalize'] !== false,
    nameResources: options['nameResources'] === true,
    resolvePaths: options['pathResolution'] !== false,
    checkConsistency: options['consistency'] !== false,
    resolveEnvironment: options['envResolution'] !== false && !isNameList(options),
    discardEnvFiles: true,
    dropUnused: options['allResources'] !== true,
  };
}

async function sameNames(loaded: Loaded, options: Options): Promise<Diagnostic[]> {
  if (options['consistency'] === false) return [];
  const { findSameNames } = await import('../spec/consistency/consistency.ts');
  return findSameNames(loaded.project.services).map((one) => ({
    severity: 'error',
    code: one.code,
    message: one.message,
    line: 0,
    column: 0,
    ...loaded.locate(one.path),
  }));
}
