import type { Client } from '../../api/client.ts';
import { generateVariables, readVariables } from '../../api/revisions.ts';
import { isWrittenOutside, pathOf } from '../../model/data/mount-kinds.ts';
import type { Project } from '../../model/project.ts';
import type { Variables, VariableSet } from '../../model/revisions/variables.ts';
import { generatedVariablesIn } from '../../spec/print/add-to-file.ts';
import { lastOf, type Reporting } from '../events.ts';
import {
  type LoadedProject,
  type LoadOptions,
  loadProject,
  type ProjectSource,
} from '../load-project.ts';
import { ProjectError } from '../project-error.ts';

export type Generating = {
  /** null: nothing is stored, and the variables get a stand-in, as for a plan. */
  readonly client: Client<unknown> | null;
  readonly set?: VariableSet | undefined;
};

/**
 * Loads a project. If that needs variables which a service names in `x-generate`, the cluster generates them first.
 * Errors: those of `loadProject`; CLUSTER_PASSWORD_MISSING.
 */
export async function* loadGenerating(
  source: ProjectSource,
  options: LoadOptions,
  { client, set }: Generating,
): Reporting<LoadedProject> {
  let wanted: ReturnType<typeof generatedVariablesIn>;
  try {
    return yield* loadProject(source, options);
  } catch (error) {
    wanted = error instanceof ProjectError && source.isLeaderOlder !== true ? wantedBy(error) : [];
    if (wanted.length === 0) throw error;
  }
  const names = [...new Set(wanted.map((one) => one.name))];
  const standIns = Object.fromEntries(
    names.map((name) => [name, { value: 'to-be-generated', isSecret: true }]),
  );
  const trial = loadProject(withVariables(source, standIns), options);
  if (client === null) return yield* trial;
  const { project } = (await lastOf(trial)).deployment;
  const owners = set === 'tests' ? [] : wanted.map((one) => one.service);
  await client.call(generateVariables, {
    project: project.name,
    set,
    body: { names, ...dataOf(project, owners) },
  });
  const stored = await client.call(readVariables, { project: project.name, set });
  const variables = Object.fromEntries(Object.entries(stored).filter(([name]) => names.includes(name)));
  yield {
    kind: 'generated',
    text: `Generated the secret variable${names.length > 1 ? 's' : ''} ${names.join(', ')}${set ? ` for ${set}` : ''}`,
  };
  return yield* loadProject(withVariables(source, variables), options);
}

function wantedBy({ reasons, sources }: ProjectError): ReturnType<typeof generatedVariablesIn> {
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
