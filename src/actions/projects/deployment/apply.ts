import { isEqual } from '../../../base/record.ts';
import type { ControlResponse } from '../../../manager/control.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { share } from '../../images/shared-images.ts';
import { currentGateOf } from '../../policy/admit.ts';
import type { ImageGate } from '../../policy/gate.ts';
import { protectedVolumesOf } from '../anonymous-data.ts';
import { awaitMigrations } from '../releases.ts';
import { confined } from './accept.ts';
import { type DeploymentPlan, pinned } from './plan.ts';
import { isGuarded } from '../../../cluster/decide/harms/intent.ts';
import { workingRevision } from '../../../cluster/decide/releases/begin-release.ts';
import { imageCommandsOf } from '../deployed-images.ts';
import { factsFor } from './facts.ts';

/** A deployment whose images are there, and are allowed. */
export type Admitted = Omit<DeploymentPlan, 'checked'> & {
  /** Absent if something has changed since the plan, so that the manager has to decide again. */
  readonly checked: DeploymentPlan['checked'] | undefined;
  readonly gate: ImageGate | null;
};

export type Applied = Admitted & {
  readonly response: ControlResponse;
  /** The revision that worked before. */
  readonly before: RevisionObject | null;
  /** For an atomic deployment: the IDs of the routes that had a serving container before. */
  readonly servedRoutes: ReadonlySet<string> | null;
  /** Ends what the policies do for a deployment that has succeeded. */
  readonly keepImages?: (() => Promise<ChangeEvent[]>) | undefined;
};

/** A single node has pulled its images by now. In a cluster, the managers get those that no registry has. */
export async function* shareImages({
  context,
  caller,
  choice,
}: DeploymentPlan): AsyncGenerator<ChangeEvent, void, undefined> {
  if (context.queries.all('node').length < 2) return;
  for (const [source, names] of choice.unshared())
    for await (const event of share(context, { names, source, signal: caller.signal }))
      if (event.kind !== 'done') yield event;
}

/** Checks again what may have changed while the images were fetched, and lets the policies admit the images. */
export async function* admit(plan: DeploymentPlan): AsyncGenerator<ChangeEvent, Admitted, undefined> {
  const { context, caller, choice, deployment: planned } = plan;
  if (context.queries.all('node').length < 2) await choice.fromNodes();
  if (planned.options.isAtomic === true) yield* awaitMigrations(context, planned, caller.signal);
  const chosen = pinned(plan);
  // Containers may have written to the paths that were compared, and a pull may have revealed a database.
  const isOutdated =
    planned.missingFiles.length > 0 ||
    !isEqual(
      [chosen.images, await imageCommandsOf(context, chosen)],
      [planned.images, planned.imageCommands],
    );
  const present = isOutdated
    ? { ...chosen, ...(await factsFor(context, chosen, caller.signal)) }
    : chosen;
  const gate = await currentGateOf(context, caller);
  const deployment = gate === null ? present : yield* gate.admit(present, { isDryRun: false });
  const hasUnlisted = present.unlistedChanges.length > 0;
  if (hasUnlisted)
    yield* (await import('../../project-files/unlisted.ts')).keepFormerFiles(
      context,
      present,
      caller.signal,
    );
  const isAsPlanned =
    !isOutdated && !hasUnlisted && deployment === present && present.nodesWithFiles === undefined;
  return { ...plan, deployment, gate, checked: isAsPlanned ? plan.checked : undefined };
}

/** Stores the deployment. `lastCheck` runs right before the write, with no wait in between. */
export async function store(admitted: Admitted, lastCheck?: () => void): Promise<Applied> {
  const { context, caller, deployment, checked } = admitted;
  // A permit may have been withdrawn by now.
  await confined(context, admitted.accepted, { ...caller, isPlan: true });
  const { renewAnonVolumes, removeOrphans } = deployment.options;
  const dropped =
    renewAnonVolumes || removeOrphans
      ? await protectedVolumesOf(context, deployment.project.name, {
          areAllKept: isGuarded(deployment),
        })
      : [];
  lastCheck?.();
  const before = workingRevision(context.queries.view(), deployment.project.name);
  const routes =
    deployment.options.isAtomic === true ? context.queries.routed().flatMap((one) => one.routes) : null;
  const servedRoutes =
    routes &&
    new Set(
      routes.flatMap(({ id, servers }) => (servers.some((one) => one.state === 'serving') ? id : [])),
    );
  return {
    ...admitted,
    before,
    servedRoutes,
    response: await context.control.deploy(deployment, checked, dropped),
  };
}

/** Stores the deployment, and notes that the application uses its images from now on. */
export async function apply(admitted: Admitted, lastCheck?: () => void): Promise<Applied> {
  const applied = await store(admitted, lastCheck);
  admitted.choice.renewTags();
  return { ...applied, keepImages: admitted.gate?.keepImages() };
}
