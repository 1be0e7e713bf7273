import { containerLogs, listContainers, waitForContainer } from '../../api/containers.ts';
import { downProject } from '../../api/projects.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Access } from '../access.ts';
import { deployLoaded } from '../deploy.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { withHints } from './log-lines.ts';
import { testProject } from './test-project.ts';
import type { CommitJob } from '../../model/git.ts';

/** Runs a service to its end in an application of its own. Errors: DAEMON_GIT_TEST_FAILED; those of `deploy`. */
export async function* runTest(
  loaded: LoadedProject,
  job: CommitJob & { readonly testService: string },
  access: Access,
): Reporting {
  const { testService: service, testHasEgress, projectName } = job;
  const { client, signal } = access;
  if (testHasEgress === undefined)
    yield {
      kind: 'warning',
      message:
        "the test can reach other hosts, such as production's database; " +
        `to prevent that: flotilla git update ${projectName} --no-test-egress`,
    };
  const project = testProject(loaded.deployment.project, {
    service,
    dir: job.dir,
    hasEgress: testHasEgress !== false,
  });
  const deployment = { ...loaded.deployment, project, serviceHashes: {} };
  // An interrupted run may have left it.
  await remove(project.name, access);
  try {
    yield* deployLoaded({ ...loaded, deployment }, { ...access, build: false }, client);
    const containers = await client.call(listContainers, { project: project.name, all: true }, signal);
    // NOTE: the container of an interrupted run stays listed while its node is lost.
    const newestFirst = containers.toSorted((a, b) => b.createdMs - a.createdMs);
    const name = newestFirst.find((one) => one.serviceName === service)?.id ?? service;
    for await (const { text } of client.events(containerLogs, { name, follow: true }, signal))
      yield { kind: 'output', service, text };
    let exitCode = null;
    for await (const event of client.events(waitForContainer, { name }, signal))
      exitCode = event.exitCode;
    if (exitCode !== 0)
      throw new AppError({
        code: 'DAEMON_GIT_TEST_FAILED',
        message: `the test ${service} has exited with ${exitCode}`,
        hint:
          testHasEgress === false
            ? `if it needs the internet: flotilla git update ${projectName} --test-egress`
            : undefined,
      });
  } catch (error) {
    throw isAppError(error) ? yield* withOutput(error, access) : error;
  } finally {
    await remove(project.name, access);
  }
}

/** The containers of a test are about to be removed, so this shows the output that the hints of an error point to. */
async function* withOutput(error: AppError, { client, signal }: Access): Reporting<AppError> {
  const namesByHint = new Map<string | undefined, string>();
  for (const { hint, fact } of [error, ...error.reasons])
    if (fact?.kind === 'see-logs') namesByHint.set(hint, fact.container);
  if (namesByHint.size === 0) return error;
  for (const name of namesByHint.values())
    for await (const { text } of client.events(containerLogs, { name }, signal))
      yield { kind: 'output', service: name, text };
  return withHints(error, (hint) =>
    namesByHint.has(hint) ? `the output of ${namesByHint.get(hint)} is above` : hint,
  );
}

async function remove(project: string, { client }: Access): Promise<void> {
  try {
    const body = { graceMs: 0, volumes: true, removeOrphans: true };
    for await (const _ of client.events(downProject, { project, body }));
  } catch (error) {
    if (!isAppError(error, 'CLUSTER_PROJECT_NOT_FOUND')) throw error;
  }
}
