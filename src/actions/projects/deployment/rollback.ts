import { requireDeployable } from '../../../manager/data-lock.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import type { Caller } from '../../caller.ts';
import type { ManagerContext } from '../../context.ts';
import { refuseProxyConflicts, routeEvents } from '../../ingress/in-deployments.ts';
import { refuseUntrustedLinks } from '../../own-dirs/links.ts';
import { admitRollback } from '../../policy/admit.ts';
import { follow } from '../follow-change.ts';
import { startedServices } from '../preflight.ts';
import { confined } from './accept.ts';
import { isLimited } from '../../../model/access/user.ts';
import { rollbackDeployment } from '../../../cluster/decide/rollback.ts';
import { storedRevision } from '../../../cluster/decide/revisions/stored-revision.ts';
import { noFacts } from '../../../model/data/harm-facts.ts';
import { factsFor } from './facts.ts';

type RollbackRequest = {
  readonly revision?: number | undefined;
  readonly wait?: boolean | undefined;
  readonly timeoutMs?: number | null | undefined;
  readonly dryRun?: boolean | undefined;
};

export async function* rollback(
  context: ManagerContext,
  caller: Caller,
  projectName: string,
  { revision, wait: isWaiting = false, timeoutMs = null, dryRun: isDryRun = false }: RollbackRequest,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const control = isDryRun ? context.dryRun(new Map(), caller.signal).control : context.control;
  const wanted = { projectName, number: revision ?? null, usesCopies: isLimited(caller.user) };
  const deployment = rollbackDeployment(context.queries.view(), wanted);
  if (deployment !== null) await confined(context, deployment, caller);
  requireDeployable(context, projectName);
  await admitRollback(context, caller, deployment);
  const facts = deployment === null ? noFacts : await factsFor(context, deployment, caller.signal);
  const restored = deployment && { deployment, services: startedServices(deployment) };
  if (deployment !== null)
    await checkFormerVersions(context, deployment, { isDryRun, signal: caller.signal });
  const { unrestoredFiles } = await import('../../project-files/unrestored.ts');
  const number =
    deployment?.restores ?? storedRevision(context.queries.view(), projectName, null)?.number ?? 0;
  const { warnings, ending } = await unrestoredFiles(
    context,
    { project: projectName, number },
    caller.signal,
  );
  // After another deployment in the meantime, the previous revision is not the one that was checked.
  const latest = rollbackDeployment(context.queries.view(), wanted);
  if (latest !== null) await confined(context, latest, caller);
  const goal = isWaiting ? 'healthy' : 'started';
  const result = await control.rollback({
    ...wanted,
    ...facts,
    request: { user: caller.user?.name, goal },
  });
  const id = `Revision ${result.restored}`;
  yield* warnings;
  yield { kind: 'progress', id, status: 'working', text: 'Restoring' };
  for await (const event of follow(
    { ...context, control },
    caller,
    projectName,
    goal,
    timeoutMs,
    async () => result,
  )) {
    if (event.kind === 'done' && restored !== null && !isDryRun)
      yield* routeEvents(context, restored, caller);
    if (event.kind === 'done') yield { kind: 'progress', id, status: 'done', ...ending };
    yield event;
  }
}

/** Throws if the nodes can't run the versions that a rollback brings back. */
export async function checkFormerVersions(
  context: ManagerContext,
  deployment: PreparedDeployment,
  call: { readonly isDryRun: boolean; readonly signal: AbortSignal },
): Promise<void> {
  const { project, options, versions = {} } = deployment;
  await refuseProxyConflicts(
    context,
    { deployment, services: startedServices(deployment) },
    call.signal,
  );
  const present = new Map(context.queries.services(project.name).map((one) => [one.name, one.specHash]));
  const starting = Object.entries(versions).flatMap(([name, { specHash }]) =>
    present.get(name) === specHash ? [] : name,
  );
  await refuseUntrustedLinks(context, deployment, { ...call, starting });
  const { requireFormerImages } = await import('../../images/former-images.ts');
  const started = Object.entries(versions).flatMap(([name, version]) =>
    options.scale[name] === 0 ? [] : { ...version, name },
  );
  await requireFormerImages(context, deployment, started);
}
