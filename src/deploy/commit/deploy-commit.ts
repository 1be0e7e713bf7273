import { listRevisions } from '../../api/projects.ts';
import { AppError } from '../../base/app-error.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { CommitJob } from '../../model/git.ts';
import type { Access } from '../access.ts';
import { deployLoaded } from '../deploy.ts';
import type { Reporting } from '../events.ts';
import { pushWithLogin } from '../images.ts';
import { type LoadedProject, loadProject, type ProjectSource } from '../load-project.ts';
import { Candidates } from './candidates.ts';
import { runTest } from './run-test.ts';

const rolloutMsMax = 15 * 60_000;

/**
 * Builds, tests and deploys a checkout. Until the test has passed, the application, its data and the names of its
 * images stay as they are. The signal ends it, unless that point has passed.
 * Errors: those of `deploy`; DAEMON_GIT_TEST_FAILED.
 */
export async function* deployCommit(job: CommitJob, access: Access): Reporting {
  const { projectName, dir, testService, commit } = job;
  const source: ProjectSource = {
    cwd: dir,
    env: { FLOTILLA_COMMIT: commit, ...job.variables },
    projectName,
    file: job.files,
    profile: job.profiles,
    isJailed: true,
  };
  const contents = { withDependencies: true };
  const loaded = withoutService(yield* loadProject(source, { services: [], contents }), testService);
  const tested =
    testService === null ? null : yield* loadProject(source, { services: [testService], contents });
  const candidates = new Candidates(loaded, tested, access);
  const options = { ...access, deployment: { removeOrphans: true }, build: false };
  const tryOut = async function* (): Reporting {
    // Builds take minutes: what the daemon would reject after them is rejected before.
    yield* deployLoaded(loaded, { ...options, mode: 'plan' }, access.client);
    yield* candidates.build();
    if (tested !== null && testService !== null)
      yield* runTest(candidates.rename(tested), testService, access);
  };
  try {
    try {
      yield* tryOut();
    } catch (error) {
      throw access.signal?.aborted === true ? access.signal.reason : error;
    }
    access.signal?.throwIfAborted();
    yield* rollOut(job, { loaded, candidates }, { ...access, signal: undefined });
  } finally {
    await candidates.remove();
  }
}

async function* rollOut(
  { projectName: project, commit, pushesImages }: CommitJob,
  { loaded, candidates }: { readonly loaded: LoadedProject; readonly candidates: Candidates },
  access: Access,
): Reporting {
  const { client } = access;
  const newest = async (): Promise<string> =>
    JSON.stringify((await client.call(listRevisions, { project }))[0]);
  const before = await newest();
  const options = { ...access, deployment: { removeOrphans: true }, build: false };
  const built = candidates.asBuilt(loaded);
  try {
    await candidates.promote();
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
      { ...options, complete, goal: 'healthy', timeoutMs: rolloutMsMax },
      client,
    );
  } catch (error) {
    if ((await newest()) === before) await candidates.demote();
    throw error;
  }
}

/** The test service is not part of the application, even without a profile. */
function withoutService(loaded: LoadedProject, name: string | null): LoadedProject {
  const { deployment } = loaded;
  const others = Object.entries(deployment.project.services).filter(([own]) => own !== name);
  const dependent = others.find(([, one]) => name !== null && Object.hasOwn(one.depends_on ?? {}, name));
  if (dependent !== undefined)
    throw new AppError({
      code: 'CLI_USAGE',
      message: `service ${dependent[0]} depends on the test service ${name}, which is not deployed`,
      hint: 'remove it from depends_on',
    });
  return {
    ...loaded,
    deployment: {
      ...deployment,
      project: { ...deployment.project, services: Object.fromEntries(others) },
    },
  };
}
