import type { Client } from '../../api/client.ts';
import { rollbackProject } from '../../api/projects.ts';
import { AppError } from '../../base/app-error.ts';
import { base64FromBytes, bytesFromBase64 } from '../../base/base64.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Build, Project } from '../../model/project.ts';
import { hasOverride } from '../../model/revisions/settings.ts';
import type { StoredRevision } from '../../model/revisions/stored-revision.ts';
import { dotenvText } from '../../model/revisions/variables.ts';
import { generatedVariablesIn } from '../../spec/print/add-to-file.ts';
import type { Logins } from '../access.ts';
import { deploy } from '../deploy.ts';
import type { Reporting } from '../events.ts';
import { ProjectError } from '../project-error.ts';
import { fromRevision } from './from-revision.ts';
import { valuesOfRevision } from './revision-values.ts';
import type { RollbackJob } from '../../model/source-jobs.ts';
import { limitedJson } from '../../base/json-limits.ts';

/** The variables that `formerValues` doesn't name, because they only describe how a revision was deployed. */
const unnamed: readonly string[] = ['HOME', 'PWD', 'FLOTILLA_COMMIT', 'COMPOSE_DISABLE_ENV_FILE'];

/**
 * Deploys the code of a revision with the present settings, as an atomic deployment that builds nothing.
 * Errors: those of `deploy`; CLUSTER_SETTINGS_UNFIT before anything has changed.
 */
export async function* rollBack(job: RollbackJob, client: Client<unknown>, logins: Logins): Reporting {
  const { projectName, target, variables, override = '', isDryRun, timeoutMs } = job;
  if (target.isAmended || (target.source === null && override === ''))
    return yield* asItWas(job, client);
  for (const lack of target.lacks)
    yield { kind: 'warning', message: `revision ${target.number} of ${projectName} lacks ${lack}` };
  const env = generatedValues(job);
  const source = fromRevision(withDotenvValues(target, env), {
    cwd: '/',
    env,
    projectName,
    variables,
    override,
  });
  yield* formerValues(job, env);
  const complete = (one: Deployment): Deployment => ({
    ...one,
    redeploy: { keptImages: one.redeploy?.keptImages ?? [], restores: target.number },
    baseRevision: target.newest,
  });
  const deployment = { isAtomic: true, noRerun: true, removeOrphans: true };
  const mode = isDryRun ? 'dry-run' : 'change';
  const options = {
    deployment,
    build: false,
    complete,
    goal: 'healthy',
    timeoutMs,
    mode,
    logins,
  } as const;
  let isLoaded = false;
  try {
    for await (const event of deploy(source, options, client)) {
      yield event;
      if (event.kind !== 'loaded') continue;
      isLoaded = true;
      yield* builtInValues(event.project, target);
      yield* chosenImages(event.project, target);
    }
  } catch (error) {
    throw error instanceof ProjectError && !isLoaded ? unfit(job, error.reasons) : error;
  }
}

/** Restores a revision as a whole, because its files don't describe it. It refuses if a setting has changed since. */
async function* asItWas(job: RollbackJob, client: Client<unknown>): Reporting {
  const { projectName: project, target, running, variables, override, isDryRun, timeoutMs } = job;
  const { source, number: revision } = target;
  const [before, present] = [
    valuesOfRevision(target, project),
    valuesOfRevision(running, project, variables),
  ];
  const used = [
    ...Object.keys({ ...source?.stored, ...running.source?.stored }),
    ...generatedNames(target),
  ];
  const isChanged = (name: string): boolean =>
    before.has(name) && before.get(name) !== present.get(name);
  if (source !== null && (used.some(isChanged) || !hasOverride(source, override)))
    throw new AppError({
      code: 'CLUSTER_SETTINGS_UNFIT',
      message:
        `revision ${revision} was changed without its files, as by \`service update\`, ` +
        "so it can't get the settings that have changed since",
      hint:
        'choose another revision, or restore it with its settings: ' +
        `flotilla compose -p ${project} rollback ${revision}`,
    });
  const body = { revision, wait: true, timeoutMs, dryRun: isDryRun };
  for await (const event of client.events(rollbackProject, { project, body }))
    yield { kind: 'progress', step: 'change', event };
}

function generatedNames({ source }: StoredRevision): string[] {
  const texts = Object.values(source?.files ?? {}).map((one) => decodeSaved(bytesFromBase64(one ?? '')));
  return texts
    .flatMap((text) => (text.includes('x-generate') ? generatedVariablesIn(text) : []))
    .map((one) => one.name);
}

/** The present values of the variables of `x-generate`, where the revision has others. They need not be stored. */
function generatedValues({
  projectName,
  target,
  running,
  variables,
}: RollbackJob): Record<string, string> {
  const former = valuesOfRevision(target, projectName, variables);
  const present = valuesOfRevision(running, projectName, variables);
  return Object.fromEntries(
    [...generatedNames(target), ...generatedNames(running)].flatMap((name) => {
      const value = present.get(name) ?? '';
      return value === '' || value === former.get(name) ? [] : [[name, value]];
    }),
  );
}

/** Adds values to the `.env` of a revision, because a service may have that as its env file. */
function withDotenvValues(
  revision: StoredRevision,
  values: Readonly<Record<string, string>>,
): StoredRevision {
  const { source } = revision;
  const path = `${source?.workingDir}/.env`;
  const content = source?.files[path];
  if (source?.readsDotenv !== true || content == null || Object.keys(values).length === 0)
    return revision;
  const text = `${decodeSaved(bytesFromBase64(content))}\n${dotenvText(values)}`;
  const files = { ...source.files, [path]: base64FromBytes(new TextEncoder().encode(text)) };
  return { ...revision, source: { ...source, files } };
}

/** Names the variables that came from a shell or an env file. They go back, unless they have been stored since. */
async function* formerValues(job: RollbackJob, kept: Readonly<Record<string, string>>): Reporting {
  const { projectName, target, running, variables } = job;
  const present = valuesOfRevision(running, projectName, variables);
  const next = [...valuesOfRevision(target, projectName, variables)].filter(
    ([name]) => !Object.hasOwn(kept, name) && !unnamed.includes(name),
  );
  const given = new Map(Object.entries(target.source?.given ?? {}));
  const replaced = next.flatMap(([name, value]) => ((given.get(name) ?? value) === value ? [] : name));
  if (replaced.length > 0)
    yield {
      kind: 'warning',
      message:
        `these variables were stored after revision ${target.number}, so they don't get its values back: ` +
        `${replaced.sort().join(', ')} ` +
        `(to restore those too: flotilla compose -p ${projectName} rollback ${target.number})`,
    };
  const names = next.flatMap(([name, value]) =>
    (present.get(name) ?? value) === value || replaced.includes(name) ? [] : name,
  );
  if (names.length === 0) return;
  yield {
    kind: 'warning',
    message:
      'these variables came from --var, a shell or an env file, ' +
      `so they get their values of revision ${target.number} ` +
      `back: ${names.sort().join(', ')} (to keep a value, store it: flotilla env set ${projectName} KEY=VALUE)`,
  };
}

/** Names the build arguments that the present settings would change. */
async function* builtInValues({ services }: Project, { source, number }: StoredRevision): Reporting {
  for (const [name, { build }] of Object.entries(services)) {
    const text = source?.builds[name];
    if (build === undefined || text === undefined) continue;
    // NOTE: `buildsOf` has written it.
    const [former, present] = [
      (JSON.parse(limitedJson(text, 'the build of a revision')) as Build).args ?? {},
      build.args ?? {},
    ];
    const changed = Object.keys({ ...former, ...present }).filter((key) => former[key] !== present[key]);
    if (changed.length > 0)
      yield {
        kind: 'warning',
        message: `the image of ${name} was built with the values of revision ${number}: ${changed.sort().join(', ')}`,
      };
  }
}

/** Names the services whose image doesn't go back, because a setting names it. */
async function* chosenImages(
  { services }: Project,
  { images, imagesByName = {}, number }: StoredRevision,
): Reporting {
  for (const [name, { image }] of Object.entries(services))
    if (image !== undefined && Object.hasOwn(images, name) && !Object.hasOwn(imagesByName, image))
      yield {
        kind: 'warning',
        message:
          `${name} gets ${image} and not its image of revision ${number}, because a stored variable or the ` +
          'override file chooses it',
      };
}

function unfit({ projectName, target }: RollbackJob, reasons: ProjectError['reasons']): AppError {
  return new AppError({
    code: 'CLUSTER_SETTINGS_UNFIT',
    message:
      `the present settings of ${projectName} don't fit the code of revision ${target.number}; ` +
      'nothing was changed',
    hint:
      'change the settings, or restore the revision with its former settings: ' +
      `flotilla compose -p ${projectName} rollback ${target.number}`,
    reasons,
  });
}
