import { isWithin } from '../../base/absolute-path.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { pathsOf } from '../../model/data/mount-kinds.ts';
import { filledPathOf } from '../../model/data/file-keys.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Project } from '../../model/project.ts';
import {
  type RevisionSource,
  sourceCharsMax,
  sourceListCharsMax,
} from '../../model/revisions/revision-source.ts';
import { valuesOf } from '../../model/revisions/variables.ts';
import { replicasIn } from '../../model/services/service-kinds.ts';
import type { Provided } from '../../spec/input.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import type { Delivered } from '../mounts/shared-below.ts';

/** Adds what the project was loaded from to its deployment, so that the revision is complete. */
export async function* withSource(
  { deployment, notes }: { readonly deployment: Deployment; readonly notes: Delivered['notes'] },
  loaded: LoadedProject,
  isStack: boolean,
): Reporting<Deployment> {
  const { source, found, files } = loaded;
  const { project, workingDir, checkoutDir, configFiles, options } = deployment;
  // A test is deployed under another name than its files have.
  if (source.isLeaderOlder === true || project.name !== files.project.name) return deployment;
  // Files that were made from the definitions of an earlier release have no variables left, so it still lacks them.
  if (source.revision?.definition !== undefined && source.texts === undefined && !source.override)
    return deployment;
  const { kept, omitted, leftChars } = filesOf(loaded);
  for (const path of omitted)
    yield { kind: 'warning', message: `${path} is too large to keep, so the revision lacks it` };
  const services = Object.entries(files.project.services);
  const loadedFrom: RevisionSource = {
    workingDir,
    ...(checkoutDir === undefined ? {} : { checkoutDir }),
    ...(deployment.isRemote === true && { isRemote: true }),
    ...notes,
    configFiles,
    profiles: [...new Set(found.profiles)].filter((one) => one !== ''),
    isStack,
    leftOut: source.leftOut ?? [],
    files: {},
    omitted,
    readsDotenv: files.reader.provided.has(`${workingDir}/.env`),
    links: Object.fromEntries(files.reader.links),
    packed: Object.fromEntries(
      Object.entries(deployment.files ?? {}).map(([path, one]) => [path, one.digest]),
    ),
    copies: {},
    ...variablesOf(loaded),
    home: found.input.home,
    proxyVariables: source.proxyVariables ?? {},
    builds: { ...buildsOf(files.project), ...keptBuilds(deployment, loaded) },
    scale: Object.fromEntries(
      services.flatMap(([name, one]) => {
        const replicas = options.scale[name];
        return replicas === undefined ? [] : [[name, { replicas, inFile: replicasIn(one) }]];
      }),
    ),
  };
  if (JSON.stringify([loadedFrom, Object.keys(kept)]).length > sourceListCharsMax / 2) {
    yield {
      kind: 'warning',
      message: 'the project has too many variables or files, so the revision lacks them',
    };
    return deployment;
  }
  if (!hasPaths(files.project)) return { ...deployment, loadedFrom: { ...loadedFrom, files: kept } };
  const { copiesOf, filesInPlace } = await import('./mounted-copies.ts');
  const copies = copiesOf(deployment, source.revision, leftChars);
  const { inPlace, inWritable } =
    source.revision?.source ?? (await filesInPlace(deployment, source.env));
  return {
    ...deployment,
    loadedFrom: {
      ...loadedFrom,
      files: kept,
      copies,
      ...(inPlace && { inPlace }),
      ...(inWritable && { inWritable }),
    },
  };
}

/** Projects that only have volumes don't load the code for paths. */
export function hasPaths({ services }: Project): boolean {
  return Object.values(services).some((one) => pathsOf(one).length > 0);
}

/** The `--scale` of the revision that a project was loaded from, for services whose number was not edited. */
export function keptScale({ source, files: { project } }: LoadedProject): Record<string, number> {
  return Object.fromEntries(
    Object.entries(source.revision?.source.scale ?? {}).flatMap(([name, { replicas, inFile }]) => {
      const service = project.services[name];
      return service !== undefined && replicasIn(service) === inFile ? [[name, replicas]] : [];
    }),
  );
}

/** Service → its `build` section, as JSON with sorted keys. */
export function buildsOf({ services }: Pick<Project, 'services'>): Record<string, string> {
  const sorted = (_: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return Object.fromEntries(
    Object.entries(services).flatMap(([name, { build }]) =>
      build === undefined ? [] : [[name, JSON.stringify(build, sorted)]],
    ),
  );
}

/** An image that stays is still the result of its former `build`, so the next deployment notices a change. */
function keptBuilds({ redeploy }: Deployment, { source, files }: LoadedProject): Record<string, string> {
  return Object.fromEntries(
    Object.entries(source.revision?.source.builds ?? {}).filter(
      ([name]) =>
        redeploy?.keptImages.includes(name) === true &&
        files.project.services[name]?.build !== undefined,
    ),
  );
}

function filesOf({ source, files: { reader } }: LoadedProject): {
  readonly kept: RevisionSource['files'];
  readonly omitted: readonly string[];
  readonly leftChars: number;
} {
  // Files that were added in the editor stay, even if only a container reads them.
  const { packed = {}, files: former = {} } = source.revision?.source ?? {};
  const paths = Object.keys(packed).map((key) => filledPathOf(key) ?? key);
  const mounted = Object.keys(former).filter(
    (file) => former[file] !== null && paths.some((path) => isWithin(path, file)),
  );
  for (const path of [...(source.texts?.keys() ?? []), ...mounted])
    if (!reader.provided.has(path)) reader.readData(path);
  const kept: Record<string, string | null> = {};
  const omitted: string[] = [];
  let leftChars = sourceCharsMax;
  for (const [path, one] of new Map<string, Provided>([...reader.provided, ...reader.data])) {
    if (one.kind === 'missing') kept[path] = null;
    if (one.kind === 'too-large') omitted.push(path);
    if (one.kind !== 'file') continue;
    const bytes = typeof one.content === 'string' ? new TextEncoder().encode(one.content) : one.content;
    const chars = Math.ceil(bytes.length / 3) * 4;
    if (bytes.length > limits.dataFileBytesMax || chars > leftChars) omitted.push(path);
    else [kept[path], leftChars] = [base64FromBytes(bytes), leftChars - chars];
  }
  return { kept, omitted, leftChars };
}

function variablesOf({
  source,
  found,
}: LoadedProject): Pick<RevisionSource, 'given' | 'shadowed' | 'stored' | 'secretNames'> {
  const own = new Map(Object.entries(valuesOf(source.variables ?? {})));
  const [given, shadowed, stored] = [
    new Map<string, string>(),
    new Map<string, string>(),
    new Map<string, string>(),
  ];
  for (const name of [...found.used].sort()) {
    if (name === 'COMPOSE_PROJECT_NAME' || name === 'COMPOSE_PROFILES') continue;
    const [value, ownValue] = [found.given.get(name), own.get(name)];
    const isGiven = value !== undefined && value !== ownValue;
    if (isGiven) given.set(name, value);
    if (ownValue !== undefined) (isGiven ? shadowed : stored).set(name, ownValue);
  }
  if (!found.usesDotenv) given.set('COMPOSE_DISABLE_ENV_FILE', 'true');
  return {
    given: Object.fromEntries(given),
    shadowed: Object.fromEntries(shadowed),
    stored: Object.fromEntries(stored),
    secretNames: [...stored.keys(), ...shadowed.keys()].filter(
      (name) => source.variables?.[name]?.isSecret === true,
    ),
  };
}
