import { createPacer } from '../../../base/pacer.ts';
import type { CheckedDeployment } from '../../../manager/control.ts';
import { pathsOf } from '../../../model/data/mount-kinds.ts';
import type { InformedDeployment } from '../../../model/deployment.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import type { Surveyed } from '../../machine-survey/before-up.ts';
import { takeBackLeftDir } from '../../own-dirs/left-dirs.ts';
import { refuseUntrustedLinks } from '../../own-dirs/links.ts';
import { admitStart, imageGateOf } from '../../policy/admit.ts';
import { abandonedWarnings, movedVolumeWarnings } from '../anonymous-data.ts';
import type { CheckOptions } from '../check-on-nodes.ts';
import { ImageChoice } from '../image-choice.ts';
import { preflight, startedServices } from '../preflight.ts';
import type { DeploymentRequest } from './accept.ts';
import { hasList } from '../../../os/packed-files.ts';
import { factsFor } from './facts.ts';

/** A checked deployment, and the manager's decision about it. Nothing of it is stored yet. */
export type DeploymentPlan = Omit<DeploymentRequest, 'deployment'> & {
  /** As it was accepted. The permits are checked against this form. */
  readonly accepted: DeploymentRequest['deployment'];
  /** With the images that the decision is based on. */
  readonly deployment: InformedDeployment;
  readonly choice: ImageChoice;
  readonly checked: CheckedDeployment;
  readonly surveyed: Surveyed;
};

/** Throws if the deployment must not be made. It may report events, and return what it has found on the nodes. */
export type Check = (
  plan: DeploymentPlan,
) => AsyncGenerator<ChangeEvent, Surveyed | void> | Promise<void>;

/** The checks before the change, in their order. */
export const allChecks: readonly Check[] = [
  checkPolicies,
  checkFormerImages,
  surveyMachines,
  checkLinks,
  checkNeeds,
  checkImageVolumes,
  checkLeftDir,
  checkSplitPaths,
  checkContents,
];

/** For a deployment that brings its own data, or has none. */
export const checksWithoutData: readonly Check[] = allChecks.filter((one) => one !== surveyMachines);

/** Chooses the images, and runs the checks. This changes no application, but a single node may pull images. */
export async function* planDeployment(
  request: DeploymentRequest,
  checks: readonly Check[],
): AsyncGenerator<ChangeEvent, DeploymentPlan, undefined> {
  const { context, caller, isDryRun, imagesOn = caller.nodeId } = request;
  const choice = new ImageChoice(context, request.deployment, { ...caller, nodeId: imagesOn, isDryRun });
  await choice.fromNodes();
  const wanted = { ...request.deployment, nodeId: nodeOfPaths(request), images: choice.pins() };
  const deployment = { ...wanted, ...(await factsFor(context, wanted, caller.signal)) };
  const checked = await createPacer(context.clock)(() => context.control.check(deployment));
  const warnings = await choice.fromRegistries(checked);
  let plan: DeploymentPlan = {
    ...request,
    accepted: request.deployment,
    deployment,
    choice,
    checked,
    surveyed: { warnings: [] },
  };
  for (const check of checks) {
    const running = check(plan);
    const surveyed = running instanceof Promise ? await running : yield* running;
    if (surveyed !== undefined) plan = { ...plan, surveyed };
  }
  // An image that is missing everywhere is an error, which needs no warning before it.
  yield* warnings;
  return plan;
}

/** The deployment with what is known by now: the images that were fetched, and the nodes that have its files. */
export function pinned({ deployment, choice, surveyed }: DeploymentPlan): InformedDeployment {
  const { nodesWithFiles } = surveyed;
  return { ...deployment, images: choice.pins(), ...(nodesWithFiles && { nodesWithFiles }) };
}

/** Finds the node that the paths of a deployment refer to. */
function nodeOfPaths({ context: { queries }, caller, deployment }: DeploymentRequest): string {
  const before = deployment.redeploy && queries.get('project', deployment.project.name)?.nodeId;
  return before !== undefined && queries.get('node', before) !== null ? before : caller.nodeId;
}

async function checkPolicies(plan: DeploymentPlan): Promise<void> {
  const { context, caller, deployment, isDryRun } = plan;
  const gate = await imageGateOf(context, caller);
  if (gate === null) return;
  await gate.checkEarly(pinned(plan), isDryRun);
  if (!deployment.options.noRecreate) return;
  const services = startedServices(deployment).map(([name]) => name);
  await admitStart(context, caller, { projectName: deployment.project.name, services });
}

async function checkFormerImages({ context, deployment, checked }: DeploymentPlan): Promise<void> {
  if (deployment.restores === undefined) return;
  const started = checked.decision.changes.flatMap((one) =>
    one.kind === 'put' && one.object.kind === 'service' && one.object.desired === 'running'
      ? one.object
      : [],
  );
  const { requireFormerImages } = await import('../../images/former-images.ts');
  await requireFormerImages(context, deployment, started);
}

async function* surveyMachines(plan: DeploymentPlan): AsyncGenerator<ChangeEvent, Surveyed | void> {
  if (plan.checked.decision.changes.length === 0) return undefined;
  const { surveyBeforeUp } = await import('../../machine-survey/before-up.ts');
  const surveyed = await surveyBeforeUp(plan.context, plan.deployment, optionsOf(plan));
  for (const one of surveyed.warnings) yield { kind: 'warning', ...one };
  yield* abandonedWarnings(plan.context, plan.deployment.project.name, plan.checked.decision.changes);
  return surveyed;
}

async function* checkLinks(plan: DeploymentPlan): AsyncGenerator<ChangeEvent, void> {
  const { context, caller, deployment, checked, isDryRun } = plan;
  const starting = checked.decision.changes.flatMap((change) => {
    const object = change.kind === 'put' ? change.object : null;
    return object?.kind === 'service' ? object.name : object?.kind === 'task' ? object.serviceName : [];
  });
  const call = { starting, isDryRun, signal: caller.signal };
  for (const { code, message, hint } of await refuseUntrustedLinks(context, deployment, call))
    yield { kind: 'warning', code, message: `${message}; ${hint}` };
}

async function* checkLeftDir({
  context,
  deployment,
  isDryRun,
}: DeploymentPlan): AsyncGenerator<ChangeEvent, void> {
  const { name: projectName, services } = deployment.project;
  const paths = Object.values(services).flatMap((one) => pathsOf(one));
  yield* takeBackLeftDir(context, { projectName, paths, isDryRun });
}

/** Warns of paths that two applications share on the laptop only. A deployer must not learn of other applications. */
async function* checkSplitPaths({
  context,
  deployment,
}: DeploymentPlan): AsyncGenerator<ChangeEvent, void> {
  if (deployment.isRemote !== true || deployment.isConfined === true) return;
  const { splitPathWarnings } = await import('../../project-files/split-paths.ts');
  yield* splitPathWarnings(context.queries.view(), deployment);
}

/** Gives the managers the contents of the files that are too large for the store. */
async function* checkContents({
  context,
  caller,
  deployment,
  isDryRun,
}: DeploymentPlan): AsyncGenerator<ChangeEvent, void> {
  if (isDryRun || !Object.values(deployment.files ?? {}).some(({ parts }) => hasList(parts[0] ?? '')))
    return;
  yield* (await import('../../project-files/contents.ts')).shareContents(
    context,
    deployment,
    caller.signal,
  );
}

function checkNeeds(plan: DeploymentPlan): AsyncGenerator<ChangeEvent, void> {
  const { context, deployment, choice } = plan;
  return preflight(context, deployment, {
    ...optionsOf(plan),
    settled: choice.settled(),
    moved: choice.moved(),
  });
}

async function* checkImageVolumes(plan: DeploymentPlan): AsyncGenerator<ChangeEvent, void> {
  yield* movedVolumeWarnings(plan.context, pinned(plan));
  if (plan.deployment.commit !== undefined && !plan.isDryRun)
    yield* (await import('../rebuild-warnings.ts')).rebuildWarnings(plan.context, pinned(plan));
}

function optionsOf({ caller, checked, isDryRun }: DeploymentPlan): CheckOptions {
  return { ...caller, checked, isDryRun };
}
