import type { Client } from '../api/client.ts';
import { upProject } from '../api/deploy.ts';
import { shareImages } from '../api/image-transfers.ts';
import { AppError } from '../base/app-error.ts';
import { mountName } from '../model/data/mount-table.ts';
import { type DeploymentOptions, plainDeploymentOptions } from '../model/deployment.ts';
import type { Access } from './access.ts';
import { asStack } from './as-stack.ts';
import type { Reporting } from './events.ts';
import { deployedJobs, refuseManualJobs } from './job-runs.ts';
import type { LoadedProject, ProjectSource } from './load-project.ts';
import { withoutPulledBuilds } from './images.ts';
import { prepare, type Prepared, type PrepareOptions } from './prepare.ts';
import { locatedError } from './project-error.ts';
import { loadGenerating } from './revisions/generated-variables.ts';
import { keptScale, withSource } from './revisions/keep-source.ts';
import { openSource } from './revisions/open-source.ts';
import { planWithLogins, withKnownLists } from './older-leader.ts';
import { withLastTargets } from '../model/services/port-targets.ts';
import type { Project } from '../model/project.ts';

/** The defaults are those of `compose up --detach`. */
export type DeployOptions = Omit<Access, 'client'> &
  Pick<PrepareOptions, 'build' | 'mode' | 'complete'> & {
    readonly deployment?: Partial<DeploymentOptions>;
    /** The files mean what they mean to `stack deploy`. */
    readonly isStack?: boolean;
    /** What the daemon waits for, and for how long; null for no limit. */
    readonly goal?: 'created' | 'started' | 'healthy';
    readonly timeoutMs?: number | null;
  };

/**
 * Loads a project, builds or pulls its images, packs its files and deploys it.
 * Errors: ProjectError if the files have errors or the daemon rejects them; those of builds and of the API.
 */
export async function* deploy(
  source: ProjectSource,
  options: DeployOptions,
  client: Client<unknown>,
): Reporting {
  const deployment = optionsOf(options);
  const opened = yield* openSource(source, client);
  const isStack = options.isStack === true || opened.revision?.source.isStack === true;
  const loaded = yield* loadGenerating(
    opened,
    { ...deployment, isStack, contents: { withDependencies: !deployment.noDeps } },
    { client, isDryRun: (options.mode ?? 'change') !== 'change' },
  );
  yield* deployLoaded(loaded, { ...options, isStack }, client);
}

/** The same for a project that has been loaded. */
export async function* deployLoaded(
  loaded: LoadedProject,
  options: DeployOptions,
  client: Client<unknown>,
): Reporting {
  const deployment = optionsOf(options);
  const { project, disabledServices = [] } = loaded.deployment;
  // NOTE: `create` without services succeeds, as in Docker Compose.
  if (Object.keys(project.services).length === 0 && options.goal !== 'created')
    throw nothingSelected(disabledServices);
  refuseManualJobs(project, deployment.services);
  const { variables = {}, revision, origin } = loaded.source;
  const files = [...loaded.deployment.configFiles, ...loaded.found.envFiles];
  yield { kind: 'loaded', project, files: revision === undefined ? files : [] };
  // A committed `.env` has defaults, which are meant to be replaced.
  if (Object.keys(variables).length > 0 && origin === undefined)
    yield* (await import('./revisions/overruled-dotenv.ts')).reportOverruledDotenv(loaded);
  const plain = yield* withOneTargetPerPort(project);
  const stack = options.isStack === true ? asStack(plain) : { project: plain, warnings: [] };
  for (const message of stack.warnings) yield { kind: 'warning', message };
  const isLookedUp = (deployment.resolveImage ?? 'never') !== 'never' && options.build !== true;
  const isPulling = (options.mode ?? 'change') === 'change';
  const wanted = isLookedUp
    ? yield* withoutPulledBuilds(stack.project, isPulling, { ...options, client })
    : stack.project;
  const meant = { ...loaded, deployment: { ...loaded.deployment, project: wanted } };
  try {
    const scale = { ...keptScale(loaded), ...deployment.scale };
    const prepared = yield* prepare(
      meant,
      { ...options, deployment: { ...deployment, scale } },
      { ...options, client },
    );
    const kept = yield* withSource(prepared, loaded, options.isStack === true);
    const known = await withKnownLists(kept, prepared.placing);
    yield* send({ ...prepared, deployment: known }, options, client);
  } catch (error) {
    throw locatedError(error, loaded.files);
  }
}

function optionsOf({ goal, deployment }: DeployOptions): DeploymentOptions {
  return { ...plainDeploymentOptions, noStart: goal === 'created', ...deployment };
}

async function* send(
  { deployment, sharedImages, logins, sendFiles, travelling }: Prepared,
  { mode = 'change', goal = 'started', timeoutMs = null, signal }: DeployOptions,
  client: Client<unknown>,
): Reporting {
  const project = deployment.project.name;
  if (mode === 'plan') {
    const plan = await planWithLogins({ client, signal }, deployment, await logins());
    const variables = Object.keys(deployment.loadedFrom?.stored ?? {}).sort();
    const sent = travelling.map((one) => ({ ...one, path: mountName(one.path, deployment.workingDir) }));
    const more = { ...(variables.length > 0 && { variables }), ...(sent.length > 0 && { sent }) };
    return yield { kind: 'plan', plan: { ...plan, ...more } };
  }
  if (mode === 'change' && sharedImages.length > 0)
    for await (const event of client.events(shareImages, { body: { names: sharedImages } }, signal))
      yield { kind: 'progress', step: 'share', event };
  const body = {
    deployment,
    goal,
    timeoutMs,
    logins: await logins(),
    ...(mode === 'dry-run' ? { dryRun: true } : {}),
  };
  yield { kind: 'ready' };
  yield* sendFiles();
  for await (const event of client.events(upProject, { project, body }, signal))
    for (const one of event.kind === 'done' ? [...deployedJobs(deployment), event] : [event])
      yield { kind: 'progress', step: 'change', event: one };
}

function nothingSelected(disabled: readonly string[]): AppError {
  const names = [...disabled].sort().join(', ');
  const hint =
    names === ''
      ? 'the file has no services'
      : `no active profile enables ${names}: name a service, or select a profile with --profile`;
  return new AppError({ code: 'CLI_NO_SERVICE_SELECTED', message: 'no service selected', hint });
}

/** Gives each published port its last target, and warns of the others. An override file easily adds a second target. */
async function* withOneTargetPerPort(project: Project): Reporting<Project> {
  const services = { ...project.services };
  for (const [name, service] of Object.entries(project.services)) {
    const ports = withLastTargets(service.ports ?? []);
    for (const { published, target } of new Set(service.ports).difference(new Set(ports))) {
      services[name] = { ...service, ports };
      const message =
        `service ${name} publishes port ${published} again with another target; ` +
        `ignoring ${published}:${target}`;
      yield { kind: 'warning', message };
    }
  }
  return { ...project, services };
}
