import { listRevisions } from '../../api/projects.ts';
import { isAppError } from '../../base/app-error.ts';
import { optionCommand } from '../../model/app-options.ts';
import { parentInName } from '../../model/confine/names.ts';
import type { Deployment } from '../../model/deployment.ts';
import { generatedName } from '../../model/generated-keys.ts';
import type { CommitJob } from '../../model/git.ts';
import { isPreview } from '../../model/git-previews.ts';
import type { Access } from '../access.ts';
import { deployLoaded } from '../deploy.ts';
import type { Reporting } from '../events.ts';
import { pushWithLogin } from '../images.ts';
import type { LoadedProject, ProjectSource } from '../load-project.ts';
import { overrideOf } from '../revisions/open-source.ts';
import { sourceFolder } from '../source-folder.ts';
import { Candidates } from './candidates.ts';
import { withComposeFile } from './commit-files.ts';
import { withIsolatedOverride } from './isolated-override.ts';
import { loadCheckout } from './load-checkout.ts';
import { withHints } from './log-lines.ts';
import { runTest } from './run-test.ts';
import { checkCommit } from './check-commit.ts';
import { generatedChoices, isFailedBuildStep, ownerAdvice } from './failure-advice.ts';
import { describeProject } from './describe-project.ts';
import { pullServiceImages } from './newer-images.ts';

/**
 * Builds, tests and deploys a checkout. Until the test has passed, the application, its data and the names of its
 * images stay as they are. The signal ends it, unless that point has passed.
 * Errors: those of `deploy`; DAEMON_GIT_TEST_FAILED.
 */
export async function* deployCommit(job: CommitJob, access: Access): Reporting {
  const { projectName, dir, commit } = job;
  // A test may have variables of production, which the code of a branch must not see.
  const testService = isPreview(projectName, job.variables) ? null : job.testService;
  const checkout: ProjectSource = {
    cwd: dir,
    checkoutDir: dir,
    origin: job.isUpload === true ? 'upload' : 'push',
    ignoredMounts: job.ignoredMounts?.map((one) => `${dir}/${one}`),
    env: { ...job.inputs?.variables, FLOTILLA_COMMIT: commit },
    variables: job.variables,
    override: job.override,
    leftOut: job.testService === null ? (job.formerTests ?? []) : [job.testService],
    projectName,
    file: job.files,
    skipsOverride: job.skipsOverride,
    profile: job.profiles,
    isJailed: true,
  };
  const parent = isPreview(projectName, job.variables) ? parentInName(projectName) : null;
  const { client } = access;
  const top = sourceFolder(dir);
  const owner = parent === null ? projectName : `${parent} --for previews`;
  const source = yield* withComposeFile(checkout, {
    ...job,
    top,
    owner: parent ?? projectName,
    variablesOf: owner,
    client,
  });
  const loaded = yield* loadCheckout(source, [], { owner, client });
  yield* describeProject({ ...job, owner: parent ?? projectName }, loaded, client);
  for (const name of job.formerTests ?? [])
    yield {
      kind: 'note',
      text: `A service called ${name} is left out, because it was the repository's test`,
    };
  // A test that has no variables gets an empty `.env`, where the application gets its own.
  const forTest = {
    ...source,
    variables: job.testVariables,
    hasDotenv: Object.keys(job.variables).length > 0,
  };
  if (testService !== null && hasChosen(job.variables) && !hasChosen(job.testVariables))
    yield {
      kind: 'warning',
      message:
        `the test gets none of production's variables; ` +
        `to give it some: flotilla env set ${projectName} --for tests KEY=VALUE`,
    };
  // Without a way out of its networks, a test can't reach what the override file names.
  const isTestOnline = job.testHasEgress !== false;
  const ofTests = { owner: projectName, set: 'tests' } as const;
  const tested =
    testService === null
      ? null
      : yield* loadCheckout(
          isTestOnline ? yield* withIsolatedOverride(forTest, ofTests) : forTest,
          [testService],
          {
            owner: `${projectName} --for tests`,
            client,
            set: 'tests',
          },
        );
  const candidates = new Candidates(loaded, tested, access);
  let newest = loaded;
  try {
    yield* checkCommit({ loaded, tested }, access);
    if (job.inputs?.pull === true) yield* pullServiceImages(loaded.deployment.project, access);
    yield* candidates.build(job);
    if (tested !== null && testService !== null)
      yield* runTest(candidates.rename(tested), { ...job, testService }, access);
    // A domain or a database that was added during the build must not go away, even until the next run.
    const override = await overrideOf(projectName, client);
    if (override !== source.override)
      newest = yield* loadCheckout({ ...loaded.source, override }, [], { owner, client });
    access.signal?.throwIfAborted();
  } catch (error) {
    await candidates.remove();
    if (isGenerated(loaded) && isFailedBuildStep(error))
      for (const message of generatedChoices(loaded.deployment.project))
        yield { kind: 'warning', message };
    else if (isFailedBuildStep(error)) yield* offerGeneratedFile(job, access);
    access.signal?.throwIfAborted();
    if (job.isUpload !== true || !isAppError(error, 'ENGINE_BUILD_FILES')) throw error;
    throw withHints(
      error,
      (hint) => `if Git ignores it, send it with flotilla deploy --include PATH; otherwise, ${hint}`,
    );
  }
  yield* rollOut(job, { loaded: newest, candidates }, { ...access, signal: undefined });
}

/** Suggests a generated file for an application that has never run, and whose file the user has not chosen. */
async function* offerGeneratedFile(
  { projectName: project, files, isUpload, variables }: CommitJob,
  { client }: Access,
): Reporting {
  if (files.length > 0 || isPreview(project, variables)) return;
  // An error of this call would hide that of the build.
  const revisions = await client.call(listRevisions, { project }).catch(() => null);
  if (revisions === null || revisions.length > 0) return;
  const command = optionCommand({ owner: project, isUpload }, '--file none');
  yield {
    kind: 'warning',
    message: `if the repository's compose file is outdated, generate one: ${command}`,
  };
}

function isGenerated({ source }: LoadedProject): boolean {
  return source.file?.includes(generatedName) === true;
}

/** Whether somebody has set a variable. */
function hasChosen(variables: CommitJob['variables']): boolean {
  return Object.values(variables).some((one) => one.isGenerated !== true);
}

const containerFailures = [
  'CLUSTER_TASK_FAILED',
  'CLUSTER_UPDATE_FAILED',
  'CLUSTER_DEPENDENCY_FAILED',
] as const;

async function* rollOut(
  { projectName: project, commit, pushesImages, trialMs }: CommitJob,
  { loaded, candidates }: { readonly loaded: LoadedProject; readonly candidates: Candidates },
  access: Access,
): Reporting {
  const { client } = access;
  const newest = async (): Promise<string> =>
    JSON.stringify((await client.call(listRevisions, { project }))[0], ['number', 'deployedMs']);
  const before = await newest();
  const options = { ...access, deployment: { removeOrphans: true }, build: false };
  const built = candidates.asBuilt(loaded);
  try {
    // The next run may build while this one waits for its release, and needs the temporary names.
    await candidates.promote().finally(() => candidates.remove());
    if (pushesImages) {
      // The policies for images only see them now.
      yield* deployLoaded(built, { ...options, mode: 'plan' }, client);
      for (const name of candidates.namesToPush())
        for await (const event of pushWithLogin(name, access))
          yield { kind: 'progress', step: 'push', event };
    }
    const complete = (one: Deployment): Deployment => ({ ...one, commit });
    yield* deployLoaded(
      built,
      {
        ...options,
        deployment: { removeOrphans: true, isAtomic: true, trialMs },
        complete,
        goal: 'healthy',
      },
      client,
    );
  } catch (error) {
    if ((await newest()) === before) await candidates.demote();
    if (!containerFailures.some((code) => isAppError(error, code))) throw error;
    const advice = [
      ...(isGenerated(loaded) ? generatedChoices(loaded.deployment.project) : []),
      ...(await ownerAdvice(loaded, access)),
    ];
    for (const message of advice) yield { kind: 'warning', message };
    throw error;
  }
}
