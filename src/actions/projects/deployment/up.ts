import { isGuarded } from '../../../cluster/decide/harms/intent.ts';
import { filledTargetsOf } from '../../../cluster/decide/harms/covered-data.ts';
import { lockData, requireDeployable } from '../../../manager/data-lock.ts';
import { hasOwnData } from '../../../cluster/decide/locations/own-data.ts';
import { keepsData } from '../../../model/generated-keys.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import type { ManagerContext } from '../../context.ts';
import {
  accept,
  type DeployingCaller,
  type GivenDeployment,
  type DeploymentRequest,
  guardRestoredCopies,
  storable,
  type UpOptions,
} from './accept.ts';
import { admit, type Admitted, type Applied, apply, shareImages, store } from './apply.ts';
import { allChecks, checksWithoutData, planDeployment } from './plan.ts';
import {
  deploymentRemarks,
  followDeployment,
  oneOffRemarks,
  pausedContainers,
  restoreRemarks,
} from './remarks.ts';

type Events = AsyncGenerator<ChangeEvent, void, undefined>;

/**
 * Plans a deployment, applies it, and follows it. A feature that can refuse a deployment adds a check to plan.ts, and
 * one that has something to say afterwards adds a remark to remarks.ts.
 */
export async function* up(
  context: ManagerContext,
  caller: DeployingCaller,
  given: GivenDeployment,
  options: UpOptions,
): Events {
  const { name } = given.project;
  requireDeployable(context, name);
  const request = await begin(context, caller, given, options);
  await guardRestoredCopies(request);
  if (given.run !== undefined) return yield* upOneOff(request);

  const plan = yield* planDeployment(request, allChecks);
  yield* shareImages(plan);
  const admitted = yield* admit(plan);
  using _lock = await lockData(context, { operation: 'deployment', project: name });
  // A restore may have begun while the images were fetched.
  const applyNow = (ready: Admitted): Promise<Applied> =>
    apply(ready, () => requireDeployable(context, name));
  const { project, configFiles } = admitted.deployment;
  const mayCopyFiles =
    Object.values(project.services).some((one) => keepsData(one, configFiles)) ||
    context.queries.services(name).some((one) => hasOwnData(context.queries.view(), one)) ||
    (isGuarded(admitted.deployment) &&
      filledTargetsOf(context.queries.view(), admitted.deployment).size > 0);
  if (!mayCopyFiles) return yield* followDeployment(await applyNow(admitted), deploymentRemarks);
  yield* (await import('../../own-data/in-deployments.ts')).keepingData(admitted, applyNow);
}

/** Creates the containers of a backup. The restore has the lock, and brings the data. */
export async function* upForRestore(
  context: ManagerContext,
  caller: DeployingCaller,
  given: GivenDeployment,
): Events {
  const request = await begin(context, caller, given, { goal: 'created' });
  const plan = yield* planDeployment(request, checksWithoutData);
  yield* shareImages(plan);
  const applied = await apply(yield* admit(plan));
  yield* followDeployment(applied, restoreRemarks);
}

/** A one-off container is no revision of its application, so it needs no lock, and its images stay where they are. */
async function* upOneOff(request: DeploymentRequest): Events {
  const { project } = request.deployment;
  const hasMounts = Object.values(project.services).some((one) => (one.volumes ?? []).length > 0);
  const plan = yield* planDeployment(request, hasMounts ? allChecks : checksWithoutData);
  const admitted = yield* admit(plan);
  // Nobody reads the events of a one-off container after its end.
  yield* pausedContainers(admitted);
  const applied = await store(admitted, () => requireDeployable(request.context, project.name));
  yield* followDeployment(applied, oneOffRemarks);
}

async function begin(
  context: ManagerContext,
  caller: DeployingCaller,
  given: GivenDeployment,
  options: UpOptions,
): Promise<DeploymentRequest> {
  const { goal, timeoutMs, imagesOn } = options;
  const deployment = await storable(context, given);
  const request = await accept({
    context,
    caller,
    deployment,
    goal,
    timeoutMs,
    imagesOn,
    isDryRun: false,
  });
  context.engine.containers.expectStart();
  return request;
}
