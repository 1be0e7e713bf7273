import type { RegistryLogin } from '../../api/image-transfers.ts';
import { checkNeedsOnNode, type Need } from '../../api/needs.ts';
import { isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { parseImageName } from '../../base/image-reference.ts';
import type { CheckedDeployment } from '../../manager/control.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Service } from '../../model/project.ts';
import { type AskingParts, askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';
import type { Node } from '../node.ts';
import { heldPorts, hostNeeds } from './needs.ts';
import { possibleNodesAfter } from './possible-nodes.ts';

type Parts = AskingParts & Pick<Context, 'queries' | 'nodeId'>;

export type CheckOptions = {
  readonly checked: CheckedDeployment;
  readonly signal: AbortSignal;
  readonly logins?: readonly RegistryLogin[] | undefined;
  /** Asks no registry. */
  readonly isDryRun?: boolean;
  /** The references of images that need no check, and of those that have to be pulled again: see `ImageChoice`. */
  readonly settled?: ReadonlySet<string>;
  readonly moved?: ReadonlySet<string>;
};

/** What one service needs, and the nodes that are asked for it. */
type Question = { readonly needs: readonly Need[]; readonly nodeIds: readonly string[] };

/** Node → the needs that it doesn't meet. A node that is too old, silent or unreachable has no entry. */
type Answers = ReadonlyMap<string, readonly Diagnostic[]>;

/** A node or registry that takes longer is not held against the deployment. */
const answerMsMax = 10_000;
/** The same for this node's own attempt: a firewall may drop its requests to a registry that other nodes reach. */
const ownRegistryMsMax = 2_000;
/** Once every service has a node, the other answers can only add warnings. */
const warningMsMax = 500;

/**
 * Asks the nodes of a cluster for what the services need and didn't need before. It is an error only if every node
 * that could get a service says no: the scheduler moves a container away from a node that rejects it. Pulls nothing.
 */
export async function checkOnNodes(
  parts: Parts,
  deployment: Deployment,
  services: readonly (readonly [name: string, service: Service])[],
  options: CheckOptions,
): Promise<Diagnostic[]> {
  const { queries } = parts;
  const held = heldPorts(queries, deployment.project);
  const deployed = new Map(queries.services(deployment.project.name).map((one) => [one.name, one.spec]));
  const nodesFor = possibleNodesAfter(options.checked, deployment.project.name);
  const questions = (
    needsOf: (name: string, service: Service, before?: Service) => Need[],
  ): Question[] =>
    services.flatMap(([name, service]) => {
      const needs = needsOf(name, service, deployed.get(name));
      const nodeIds = needs.length === 0 ? [] : nodesFor(name);
      return nodeIds.length === 0 ? [] : [{ needs, nodeIds }];
    });
  const ofHosts = questions((name, service, before) => {
    if (deployment.options.noStart) return [];
    const known = before === undefined ? [] : hostNeeds(name, before, held);
    const sources = new Set([
      ...Object.keys(deployment.files ?? {}),
      ...known.flatMap((one) => ('source' in one ? one.source : [])),
    ]);
    return hostNeeds(name, service, held).filter((one) => !('source' in one && sources.has(one.source)));
  });
  const ofImages = questions((name, { image: reference, platform }, before) =>
    options.isDryRun === true ||
    reference === undefined ||
    reference === before?.image ||
    options.settled?.has(reference) === true
      ? []
      : [
          {
            kind: 'image',
            path: `services.${name}.image`,
            reference,
            ...(platform === undefined ? {} : { platform }),
          },
        ],
  );
  const found = await Promise.all([
    checkHosts(parts, ofHosts, options),
    checkImages(parts, ofImages, options),
  ]);
  return found.flat();
}

async function checkHosts(
  parts: Parts,
  questions: readonly Question[],
  options: CheckOptions,
): Promise<Diagnostic[]> {
  const answers = await ask(parts, questions, {
    ...options,
    msMax: answerMsMax,
    lateMsMax: warningMsMax,
  });
  return questions.flatMap((question) => {
    const errors = errorsOf(parts, question, answers);
    if (errors.length > 0) return errors;
    // The service will run, but users expect its port on every node.
    const ports = question.needs.filter((one) => one.kind === 'port' && one.hostIp === '');
    return question.nodeIds.flatMap((id) =>
      (unmet(ports, answers.get(id)) ?? []).map((one): Diagnostic => ({
        ...one,
        severity: 'warning',
        message: `node ${parts.node(id).hostname}: ${one.message}`,
      })),
    );
  });
}

/** This node tries first. Usually that settles it, with one request to the registry, and no login leaves this node. */
async function checkImages(
  parts: Parts,
  all: readonly Question[],
  options: CheckOptions,
): Promise<Diagnostic[]> {
  const here = all.map(({ needs }) => ({ needs, nodeIds: [parts.nodeId] }));
  const own = await ask(parts, here, { ...options, msMax: ownRegistryMsMax, lateMsMax: 0 });
  const open = all.filter(({ needs }) => unmet(needs, own.get(parts.nodeId))?.length !== 0);
  const answers = await ask(parts, open, { ...options, msMax: answerMsMax, lateMsMax: 0 });
  return open.flatMap((question) => errorsOf(parts, question, answers));
}

/** Calls each node once, all at the same time. `lateMsMax`: how long to wait after every question got a yes. */
async function ask(
  parts: Parts,
  questions: readonly Question[],
  {
    msMax,
    lateMsMax,
    logins = [],
    signal,
  }: CheckOptions & { readonly msMax: number; readonly lateMsMax: number },
): Promise<Answers> {
  const answers = new Map<string, readonly Diagnostic[]>();
  if (questions.length === 0) return answers;
  const enough = Promise.withResolvers<void>();
  const cancels: (() => void)[] = [];
  const isMet = (one: Question): boolean =>
    one.nodeIds.some((id) => unmet(one.needs, answers.get(id))?.length === 0);
  const askOne = async ({ id, call }: Node, late: AbortSignal): Promise<void> => {
    const needs = questions.flatMap((one) => (one.nodeIds.includes(id) ? one.needs : []));
    const registries = new Set(needs.map(registryOf));
    const body = { needs, logins: logins.filter((one) => registries.has(one.registry)) };
    const problems = await call(checkNeedsOnNode, { body }, late).then(() => [], reasonsOf);
    if (late.aborted) return;
    answers.set(id, problems);
    if (questions.every(isMet)) cancels.push(parts.clock.after(lateMsMax, enough.resolve, true));
  };
  const ids = new Set(questions.flatMap((one) => one.nodeIds));
  const nodes = parts.queries.all('node').filter((one) => ids.has(one.id));
  await askNodes(parts, { nodes, msMax, signal, enough: enough.promise, ask: askOne });
  for (const cancel of cancels) cancel();
  return answers;
}

/** A node refuses the call with the needs that it doesn't meet. */
function reasonsOf(error: unknown): readonly Diagnostic[] {
  if (!isAppError(error) || error.reasons.length === 0) throw error;
  return error.reasons;
}

function registryOf(need: Need): string | null {
  const name = need.kind === 'image' ? parseImageName(need.reference) : null;
  return name?.ok === true ? name.value.domain : null;
}

/** The problems in one node's answer that concern these needs; undefined without an answer. */
function unmet(
  needs: readonly Need[],
  answer: readonly Diagnostic[] | undefined,
): Diagnostic[] | undefined {
  return answer?.filter((problem) => needs.some((need) => need.path === problem.path));
}

/** The problems of one node, if all nodes have some. A node that reached the registry knows best. */
function errorsOf({ node }: Parts, { needs, nodeIds }: Question, answers: Answers): Diagnostic[] {
  const refusals = nodeIds.map((id) => ({
    name: node(id).hostname,
    problems: unmet(needs, answers.get(id)) ?? [],
  }));
  const shown = refusals.find((one) => one.problems[0]?.code !== 'ENGINE_REGISTRY_DOWN') ?? refusals[0];
  if (shown === undefined || refusals.some((one) => one.problems.length === 0)) return [];
  const others = refusals.filter((one) => one !== shown).map((one) => one.name);
  const rest =
    others.length === 0 ? '' : `; the service can't run on ${others.sort().join(', ')} either`;
  return shown.problems.map((one) => ({ ...one, message: `node ${shown.name}: ${one.message}${rest}` }));
}
