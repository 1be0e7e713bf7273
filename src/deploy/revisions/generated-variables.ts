import type { Client } from '../../api/client.ts';
import { changeVariables, generateVariables, readRevision, readVariables } from '../../api/revisions.ts';
import { isWrittenOutside, pathOf } from '../../model/data/mount-kinds.ts';
import type { Project } from '../../model/project.ts';
import { generatedNamesOf } from '../../model/revisions/settings.ts';
import type { Variables, VariableSet } from '../../model/revisions/variables.ts';
import { generatedVariablesIn } from '../../spec/print/add-to-file.ts';
import { type DeployEvent, type Reporting } from '../events.ts';
import {
  type LoadedProject,
  type LoadOptions,
  loadProject,
  type ProjectSource,
} from '../load-project.ts';
import { ProjectError } from '../project-error.ts';

export type Generating = {
  /** null: the daemon is not asked, and the variables get a stand-in. */
  readonly client: Client<unknown> | null;
  readonly set?: VariableSet | undefined;
  /** Nothing is stored, as for a plan. A variable that would be generated gets a stand-in. */
  readonly isDryRun?: boolean;
};

const standIn = 'to-be-generated';

type Asking = Generating & { readonly client: Client<unknown> };

/** A variable of `x-generate`, and the value that the running revision has for it. */
type Running = { readonly name: string; readonly value: string; readonly owners: readonly string[] };

/**
 * Loads a project with the variables that its services name in `x-generate`. One without a value takes that of the
 * running revision. Otherwise, the cluster generates it if it is required.
 * Errors: those of `loadProject`; CLUSTER_PASSWORD_MISSING.
 */
export async function* loadGenerating(
  source: ProjectSource,
  options: LoadOptions,
  generating: Generating,
): Reporting<LoadedProject> {
  const { client, set } = generating;
  const { loaded, events, required } = yield* loadWithStandIns(source, options);
  const { project } = loaded.deployment;
  const isAsked = client !== null && source.isLeaderOlder !== true;
  const running = isAsked && set !== 'tests' ? await runningValues(loaded, client) : [];
  const isUnset = (name: string): boolean =>
    required.some((one) => one.name === name) || (loaded.environment[name] ?? '') === '';
  const taken = running.filter((one) => isUnset(one.name));
  const wanted = required.filter(({ name }) => !taken.some((one) => one.name === name));
  const changed = running
    .filter((one) => !isUnset(one.name))
    .flatMap((one) => changeWarning(loaded, one));
  if (client === null || taken.length + required.length === 0) {
    yield* [...events, ...changed];
    return loaded;
  }
  const variables = {
    ...(yield* generate(project, wanted, { ...generating, client })),
    ...(yield* take(project, taken, { ...generating, client })),
  };
  yield* changed;
  return yield* loadProject(withVariables(source, variables), options);
}

type Wanted = ReturnType<typeof generatedVariablesIn>;

type FirstLoad = {
  readonly loaded: LoadedProject;
  /** The warnings of the loader. They are held back, because the project may be loaded again. */
  readonly events: readonly DeployEvent[];
  /** The variables that have got a stand-in, because the project can't be loaded without them. */
  readonly required: Wanted;
};

async function* loadWithStandIns(
  source: ProjectSource,
  options: LoadOptions,
  required: Wanted = [],
): Reporting<FirstLoad> {
  const events: DeployEvent[] = [];
  const loading = loadProject(
    required.length === 0 ? source : withVariables(source, standIns(required)),
    options,
  );
  try {
    for (let step = await loading.next(); ; step = await loading.next()) {
      if (step.done === true) return { loaded: step.value, events, required };
      events.push(step.value);
    }
  } catch (error) {
    const mayRetry = required.length === 0 && source.isLeaderOlder !== true;
    const wanted = mayRetry && error instanceof ProjectError ? wantedBy(error) : [];
    if (wanted.length > 0) return yield* loadWithStandIns(source, options, wanted);
    yield* events;
    throw error;
  }
}

function standIns(wanted: Wanted): Variables {
  return Object.fromEntries(wanted.map(({ name }) => [name, { value: standIn, isSecret: true }]));
}

/** Finds the running values of `x-generate`. It skips a variable that the project has got from the stored ones. */
async function runningValues(
  { deployment: { project }, source, environment }: LoadedProject,
  client: Client<unknown>,
): Promise<Running[]> {
  const named = Object.entries(project.services).flatMap(([service, one]) =>
    generatedNamesOf(one).map((name) => ({ service, name })),
  );
  const isSettled = (name: string): boolean => {
    const stored = source.variables?.[name];
    return stored !== undefined && stored.value !== standIn && stored.value === environment[name];
  };
  const open = named.filter((one) => !isSettled(one.name));
  if (open.length === 0) return [];
  const { revision } = await client.call(readRevision, { project: project.name });
  if (revision?.source == null) return [];
  const values = (await import('./revision-values.ts')).valuesOfRevision(revision, project.name);
  return [...Map.groupBy(open, (one) => one.name)].flatMap(([name, some]) => {
    const value = values.get(name) ?? '';
    const owners = some.map((one) => one.service).filter((one) => hasData(project, one));
    // `env rm` asks for a new value, unless data needs the former one.
    const isRemoved = Object.hasOwn(revision.source?.stored ?? {}, name) && owners.length === 0;
    return value === '' || isRemoved ? [] : [{ name, value, owners }];
  });
}

function changeWarning(
  { deployment: { project }, environment, found }: LoadedProject,
  { name, value, owners }: Running,
): DeployEvent[] {
  if (owners.length === 0 || environment[name] === value) return [];
  const origin = found.given.has(name) ? 'your shell or --env-file' : 'your .env';
  const message =
    `${origin} changes ${name}, but the data of ${owners.join(' and ')} may only accept the value that runs now. ` +
    `To keep that value, deploy without ${name}. If you have changed it in the data, too, store the new one: ` +
    `flotilla env set ${project.name} --secret ${name}=VALUE`;
  return [{ kind: 'warning', message, question: `Change ${name}?` }];
}

async function* take(
  project: Project,
  taken: readonly Running[],
  { client, isDryRun }: Asking,
): Reporting<Variables> {
  const variables = Object.fromEntries(
    taken.map(({ name, value }) => [name, { value, isSecret: true }]),
  );
  if (taken.length === 0 || isDryRun === true) return variables;
  await client.call(changeVariables, { project: project.name, body: { variables } });
  const names = Object.keys(variables);
  yield { kind: 'generated', text: `Stored the running value as the secret ${variablesText(names)}` };
  return storedOf(names, await client.call(readVariables, { project: project.name }));
}

async function* generate(
  project: Project,
  wanted: Wanted,
  { client, set, isDryRun }: Asking,
): Reporting<Variables> {
  if (wanted.length === 0 || isDryRun === true) return standIns(wanted);
  const names = [...new Set(wanted.map((one) => one.name))];
  const owners = set === 'tests' ? [] : wanted.map((one) => one.service);
  await client.call(generateVariables, {
    project: project.name,
    set,
    body: { names, ...dataOf(project, owners) },
  });
  const stored = await client.call(readVariables, { project: project.name, set });
  yield {
    kind: 'generated',
    text: `Generated the secret ${variablesText(names)}${set ? ` for ${set}` : ''}`,
  };
  return storedOf(names, stored);
}

function storedOf(names: readonly string[], all: Variables): Variables {
  return Object.fromEntries(Object.entries(all).filter(([name]) => names.includes(name)));
}

function variablesText(names: readonly string[]): string {
  return `variable${names.length > 1 ? 's' : ''} ${names.join(', ')}`;
}

function wantedBy({ reasons, sources }: ProjectError): Wanted {
  const missing = reasons.flatMap(({ fact }) => (fact?.kind === 'variable-required' ? fact.name : []));
  if (missing.length === 0) return [];
  return Object.values(sources)
    .flatMap(generatedVariablesIn)
    .filter((one) => missing.includes(one.name));
}

function withVariables(source: ProjectSource, added: Variables): ProjectSource {
  // A missing `.env` has the variables, so the reader must not remember it.
  for (const [path, found] of [...(source.reader?.provided ?? []), ...(source.reader?.data ?? [])])
    if (found.kind === 'missing') source.reader?.provided.delete(path);
  return { ...source, variables: { ...source.variables, ...added } };
}

function hasData(project: Project, service: string): boolean {
  const { volumes, servicesWithPaths } = dataOf(project, [service]);
  return volumes.length + servicesWithPaths.length > 0;
}

/** Where these services keep data that may have an earlier password. */
function dataOf(
  { services, volumes }: Project,
  owners: readonly string[],
): Record<'volumes' | 'servicesWithPaths', string[]> {
  const own = Object.entries(services).filter(([name]) => owners.includes(name));
  return {
    volumes: own
      .flatMap(([, one]) => one.volumes ?? [])
      .flatMap(({ source = '' }) => volumes?.[source]?.name ?? []),
    servicesWithPaths: own.flatMap(([name, one]) =>
      one.volumes?.some((mount) => pathOf(mount) !== null && isWrittenOutside(mount)) ? name : [],
    ),
  };
}
