import { dirname, join } from 'node:path';
import { isWithin } from '../../../base/absolute-path.ts';
import { isAppError } from '../../../base/app-error.ts';
import { isEqual } from '../../../base/record.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import { asStack } from '../../../deploy/as-stack.ts';
import type { Reporting } from '../../../deploy/events.ts';
import { type LoadedProject, loadProject, type ProjectSource } from '../../../deploy/load-project.ts';
import { prepare } from '../../../deploy/prepare.ts';
import { withSource } from '../../../deploy/revisions/keep-source.ts';
import { differingKeys } from '../../../docker/import/compare.ts';
import { describe, type Details } from '../../../docker/import/describe.ts';
import {
  type Application,
  type Container,
  isGeneratedName,
  named,
  replicasOf,
} from '../../../docker/import/inventory.ts';
import { declared, type Loaded } from '../../../docker/import/request.ts';
import { importFailure, manualWay } from '../../../model/backups/docker-import.ts';
import { plainDeploymentOptions } from '../../../model/deployment.ts';
import type { Service } from '../../../model/project.ts';
import { replicasIn } from '../../../model/services/service-kinds.ts';
import { ensureDir, readTextIfThere, renamePath, writeFileDurable } from '../../../os/files.ts';
import { readPlainFile } from '../../../os/plain-file.ts';
import { pathExistsSync } from '../../../os/sync-files.ts';
import { serviceHash } from '../../../spec/hash.ts';
import { printYaml } from '../../../spec/print/yaml.ts';
import { normalizeName } from '../../../spec/project-name.ts';
import { sourceOf } from '../../compose/project-source.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';

const fileBytesMax = 16 * 1024 ** 2;

/** Loads the files of an application if they describe what runs, and otherwise writes one that does. */
export async function* loadApplication(
  context: CliContext,
  application: Application,
  details: Details,
): Reporting<Loaded> {
  const isStack = application.kind === 'stack';
  const own = application.kind === 'compose' ? yield* ownFiles(context, application, details) : null;
  const loaded = own ?? (yield* writtenFile(context, application, details));
  const { project, configFiles } = loaded.deployment;
  yield {
    kind: 'note',
    text:
      `${application.name}: ${own === null ? 'written from what runs, please read' : 'as in'} ` +
      configFiles.join(', '),
  };
  const replicas = isStack ? [] : [...replicasOf(application)];
  const scale = replicas.flatMap(([name, { length }]) => {
    const service = project.services[name];
    return service === undefined || replicasIn(service) === length ? [] : [[name, length] as const];
  });
  const isPart = !isStack && replicas.length < Object.keys(project.services).length;
  const options = {
    ...plainDeploymentOptions,
    noStart: true,
    scale: Object.fromEntries(scale),
    ...(isPart && { services: replicas.map(([name]) => name), noDeps: true }),
  };
  const meant = {
    ...loaded,
    deployment: { ...loaded.deployment, project: isStack ? asStack(project).project : project },
  };
  const prepared = yield* prepare(
    meant,
    { deployment: options, mode: 'plan' },
    { client: await context.daemon() },
  );
  return { ...application, deployment: yield* withSource(prepared, loaded, isStack) };
}

function load(source: ProjectSource, application: Application): Reporting<LoadedProject> {
  const isStack = application.kind === 'stack';
  return loadProject(source, {
    isStack,
    services: isStack ? [] : [...replicasOf(application).keys()],
    contents: { withDependencies: false },
  });
}

async function* ownFiles(
  context: CliContext,
  application: Application,
  details: Details,
): Reporting<LoadedProject | null> {
  const { name, containers } = application;
  const label = (key: string): string =>
    containers.at(-1)?.labels[`com.docker.compose.project.${key}`] ?? '';
  const paths = (key: string): string[] =>
    label(key)
      .split(',')
      .filter((one) => one.startsWith('/'));
  const [cwd, file] = [label('working_dir'), paths('config_files')];
  const place = file[0] === undefined ? null : placeOf(file[0], details);
  let reason: string | undefined = 'its compose file is gone';
  if (place !== null)
    try {
      const flags = {
        file,
        projectName: name,
        projectDirectory: cwd,
        envFile: paths('environment_file'),
      };
      const loaded = yield* load({ ...sourceOf({ ...context, cwd }, flags), ...place }, application);
      [reason] = containers.flatMap(
        (one) => differenceOf(one, loaded, { ...details, all: containers }) ?? [],
      );
      reason ??= otherStorage(loaded, details);
      if (reason === undefined) return loaded;
    } catch (error) {
      if (!isAppError(error)) throw error;
      const { message } = error.reasons.find((one) => one.severity === 'error') ?? error;
      reason = `its files can't be loaded (${message})`;
    }
  yield { kind: 'warning', message: `${name} gets a new compose file, because ${reason}` };
  return null;
}

/** A tool such as Portainer names the paths in its own container. null: the file is nowhere. */
function placeOf(file: string, { containers }: Details): Pick<ProjectSource, 'fileAt'> | null {
  if (pathExistsSync(file)) return {};
  for (const mount of containers.flatMap((one) => one.objects('Mounts'))) {
    const [inside = '/', outside = '/'] = [mount.text('Destination'), mount.text('Source')];
    const onHost = (path: string): string => join(outside, path.slice(inside.length));
    if (isWithin(inside, file) && pathExistsSync(onHost(file)))
      return {
        fileAt: (path) =>
          isWithin(inside, path) ? readPlainFile(onHost(path), { maxBytes: fileBytesMax }) : undefined,
      };
  }
  return null;
}

function differenceOf(
  container: Container,
  loaded: LoadedProject,
  { all, images }: Pick<Details, 'images'> & { readonly all: readonly Container[] },
): string | undefined {
  const { name, serviceName, labels, mounts, networks, restart } = container;
  const { project } = loaded.files;
  const service = project.services[serviceName];
  if (service === undefined) return `its files lack the service ${serviceName}`;
  // Each version of Compose has a hash of its own, so only an equal one says something.
  const isSameHash = [service, withContainerIds(service, all)]
    .map(serviceHash)
    .includes(labels['com.docker.compose.config-hash'] ?? '');
  const keys = isSameHash ? [] : differingKeys(container, { project, service, all }, { images });
  if (keys.length > 0)
    return plainLine(
      `${name} was created from other files or variables than the present ones: it differs in ${keys.join(', ')}`,
    );
  // The hash has neither the names of volumes and networks, nor what was changed later.
  const [lacking] = [
    ...networks.filter((one) => !declared(loaded, 'networks').includes(one)),
    ...mounts.flatMap(({ type, source }) =>
      type === 'volume' && !isGeneratedName(source) && !declared(loaded, 'volumes').includes(source)
        ? source
        : [],
    ),
    ...(restart !== 'no' && (service.restart ?? service.deploy?.restart_policy) === undefined
      ? [`restart: ${restart}`]
      : []),
  ];
  return lacking === undefined ? undefined : `its files lack ${lacking}, which ${name} has`;
}

/** Docker keeps a volume as it was created, whatever the file says by now. */
function otherStorage({ files }: LoadedProject, { volumes }: Details): string | undefined {
  const changed = Object.values(files.project.volumes ?? {}).find(
    ({ name = '', external, driver_opts: options = {} }) =>
      external !== true && !isEqual(options, named(volumes, name)?.textMap('Options') ?? options),
  );
  return changed && `the volume ${changed.name} has other driver_opts than its files say`;
}

/** Compose resolves references to other services before it takes the hash. */
function withContainerIds(service: Service, all: readonly Container[]): Service {
  const idOf = (name: string | undefined): string =>
    all.find((one) => one.serviceName === name)?.id ?? '';
  const modes = (['network_mode', 'ipc', 'pid'] as const).flatMap((key) =>
    service[key]?.startsWith('service:') === true
      ? [[key, `container:${idOf(service[key].split(':')[1])}`]]
      : [],
  );
  const from = service.volumes_from?.map((one) => idOf(one.split(':')[0]));
  return { ...service, ...Object.fromEntries(modes), ...(from && { volumes_from: from }) };
}

/** The user's changes to this file count, as long as the application in Docker stays the same. */
async function* writtenFile(
  context: CliContext,
  application: Application,
  details: Details,
): Reporting<LoadedProject> {
  const projectName = normalizeName(application.name);
  const text = textOf(application, projectName, details);
  const path = join(context.cwd, `${projectName}-from-docker`, 'compose.yaml');
  const heading = `# Written by flotilla import-docker (${sha256Hex(text).slice(0, 12)}). It may contain passwords.\n`;
  const before = await readTextIfThere(path);
  if (before?.startsWith(heading) !== true) {
    if (before !== null) {
      const aside = `${path}.${sha256Hex(before).slice(0, 6)}`;
      await renamePath(path, aside);
      yield {
        kind: 'warning',
        message: `the former ${path} describes something else, and is now ${aside}`,
      };
    }
    await ensureDir(dirname(path), 0o755);
    await writeFileDurable(path, heading + text);
  }
  return yield* load({ cwd: dirname(path), env: {}, file: [path], projectName }, application);
}

function textOf(application: Application, projectName: string, details: Details): string {
  try {
    return printYaml(describe(application, projectName, details), { escapeDollars: true });
  } catch (error) {
    throw isAppError(error)
      ? importFailure(`${application.name} can't be moved: ${error.message}`, manualWay)
      : error;
  }
}
