import { AppError, isAppError } from '../../../base/app-error.ts';
import type { Diagnostic } from '../../../base/diagnostic.ts';
import type { Deployment } from '../../../model/deployment.ts';
import type { Plan } from '../../../model/plan.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import type { ManagerContext } from '../../context.ts';
import { imageGateOf } from '../../policy/admit.ts';
import { imageFacts, missingImages } from '../deployed-images.ts';
import { follow } from '../follow-change.ts';
import {
  accept,
  confined,
  placed,
  type DeployingCaller,
  type GivenDeployment,
  type DeploymentRequest,
  guardRestoredCopies,
  type UpOptions,
} from './accept.ts';
import { allChecks, type Check, checksWithoutData, pinned, planDeployment } from './plan.ts';

/* These calls reject what `up` would reject. They deploy to a simulated copy of the cluster, and change nothing. */

/** `up --dry-run`: the events that `up` would report. */
export async function* dryRunUp(
  context: ManagerContext,
  caller: DeployingCaller,
  given: GivenDeployment,
  { goal, timeoutMs }: UpOptions,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const request = await accept({
    context,
    caller,
    deployment: withoutRelease(given),
    goal,
    timeoutMs,
    isDryRun: true,
  });
  await guardRestoredCopies(request);
  yield* simulate(request, allChecks);
}

/** Throws what the deployment of a restore would throw. */
export async function tryRestore(
  context: ManagerContext,
  caller: DeployingCaller,
  given: GivenDeployment,
): Promise<void> {
  const request = await accept({
    context,
    caller,
    deployment: withoutRelease(given),
    goal: 'created',
    isDryRun: true,
  });
  await resultOf(simulate(request, checksWithoutData));
}

/** `up --plan`: what would change, and why. */
export async function describePlan(
  context: ManagerContext,
  caller: DeployingCaller,
  given: Deployment,
): Promise<Plan> {
  const wanted = await placed(context, withoutRelease(given), caller);
  const deployment = await confined(context, wanted, { ...caller, isPlan: true }).catch(
    (error: unknown) => refuseAll(context, given, error),
  );
  await context.refreshHost();
  const dryRun = context.dryRun(await imageFacts(context.engine, deployment), caller.signal);
  const { control } = dryRun;
  const request = {
    context: { ...context, control },
    caller,
    deployment,
    goal: 'started',
    isDryRun: true,
  } as const;
  const plan = await resultOf(planDeployment(request, allChecks));
  const gate = await imageGateOf(context, caller);
  const { warnings } = await control.deploy((await gate?.pinAsPlanned(pinned(plan))) ?? pinned(plan));
  const messages = [...warnings, ...plan.surveyed.warnings].map((one) => one.message);
  return {
    images: await missingImages(context.engine, deployment, plan.choice.settled()),
    ...dryRun.plan(deployment.project.name),
    ...(messages.length === 0 ? {} : { warnings: messages }),
  };
}

async function* simulate(
  request: DeploymentRequest,
  checks: readonly Check[],
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { context, caller, deployment, goal, timeoutMs = null } = request;
  const { control } = context.dryRun(await imageFacts(context.engine, deployment), caller.signal);
  const simulated = { ...context, control };
  const plan = yield* planDeployment({ ...request, context: simulated }, checks);
  for (const { name, action } of await missingImages(context.engine, deployment, plan.choice.settled()))
    yield {
      kind: 'progress',
      id: `Image ${name}`,
      status: 'done',
      text: action === 'pull' ? 'Pulled' : 'Built',
    };
  const gate = await imageGateOf(context, caller);
  const admitted = gate === null ? pinned(plan) : yield* gate.admit(pinned(plan), { isDryRun: true });
  yield* follow(simulated, caller, deployment.project.name, goal, timeoutMs, () =>
    control.deploy(admitted),
  );
}

/** Runs the steps to their end, without reporting their events. */
async function resultOf<Result>(steps: AsyncGenerator<ChangeEvent, Result, undefined>): Promise<Result> {
  let step = await steps.next();
  while (step.done !== true) step = await steps.next();
  return step.value;
}

/** A simulation assumes that nothing fails. */
function withoutRelease<Given extends Deployment>(deployment: Given): Given {
  return { ...deployment, options: { ...deployment.options, isAtomic: false } };
}

/** Adds the other errors of a deployment to its missing permits, so that one attempt shows all. */
async function refuseAll(
  { control }: ManagerContext,
  deployment: Deployment,
  error: unknown,
): Promise<never> {
  if (!isAppError(error, 'DAEMON_NOT_PERMITTED') || error.reasons.length === 0) throw error;
  const others = await control.check(deployment).then(
    () => [],
    (other: unknown) => (isAppError(other) ? other.reasons : []),
  );
  // An error about something that the caller may not use would tell what others have.
  const isOfPermitted = ({ path = '' }: Diagnostic): boolean =>
    path.startsWith('services.') &&
    error.reasons.every((one) => !path.startsWith(one.path ?? '') && !(one.path ?? '').startsWith(path));
  throw new AppError({
    ...error.toJSON(),
    reasons: [...error.reasons, ...others.filter(isOfPermitted)],
  });
}
