import { surveyNode } from '../../api/needs.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { refusalOf } from '../../base/refusal.ts';
import type { Warning } from '../../manager/control.ts';
import { finishedImports, importRecords } from '../../model/backups/docker-import.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import {
  type Claims,
  type Conflict,
  fixOf,
  subnetClaims,
  writeKey,
} from '../../model/machine-survey.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';
import type { CheckOptions } from '../projects/check-on-nodes.ts';
import { isAtRest } from '../projects/needs.ts';
import { surveyMsMax, findFiles } from './find-files.ts';
import { seedKey } from '../../model/data/file-keys.ts';
import { claimsAfter, type ServiceClaims } from '../../cluster/decide/locations/claims.ts';

export type Surveyed = Pick<PreparedDeployment, 'nodesWithFiles'> & {
  readonly warnings: readonly Warning[];
};

type Survey = {
  readonly deployment: PreparedDeployment;
  readonly services: readonly ServiceClaims[];
  readonly answers: ReadonlyMap<string, readonly Conflict[]>;
};

const codes = {
  data: 'DOCKER_HAS_DATA',
  writer: 'DOCKER_SAME_PATH',
  subnet: 'NET_SUBNET_ON_LINK',
  silence: 'DOCKER_NO_ANSWER',
} as const;

/** Looks at the machines that a deployment may use. Errors: those of `refusalOf`, for harm that is certain and new. */
export async function surveyBeforeUp(
  context: Context,
  deployment: PreparedDeployment,
  { checked, signal }: CheckOptions,
): Promise<Surveyed> {
  const affected = new Set(checked.decision.services);
  const all = claimsAfter(checked.view, checked.decision.changes, deployment.project.name).filter(
    ({ service }) => affected.has(service.name) && service.desired !== 'removed',
  );
  // The files in the directory of a shell travel to whichever node gets their path.
  const travels = ({ source }: { readonly source: string }): boolean =>
    deployment.isRemote !== true &&
    deployment.isConfined !== true &&
    deployment.files?.[seedKey(source)] !== undefined;
  const searching = all.map((one) => ({
    ...one,
    unlocated: one.unlocated.filter((path) => !travels(path)),
  }));
  const choices = await findFiles(context, searching, signal);
  const services = all.map((one) => {
    const chosen = choices.get(one.service.name)?.nodeIds ?? [];
    return chosen.length === 0 ? one : { ...one, nodeIds: () => chosen };
  });
  const claimsOn = claimsOf(context, { deployment, services });
  const hasClaims = ({ id }: { readonly id: string }): boolean =>
    Object.values(claimsOn(id)).some((list) => list.length > 0);
  const results = await askNodes(context, {
    nodes: context.queries.all('node').filter(hasClaims),
    msMax: surveyMsMax,
    signal,
    ask: (node, late) => node.call(surveyNode, { body: claimsOn(node.id) }, late),
  });
  const answers = answersOf(results);
  const found = diagnosticsOf(context, { deployment, services, answers });
  const errors = found.filter((one) => one.severity === 'error');
  if (errors.length > 0) throw refusalOf(errors);
  const elsewhere = [...choices.values()].flatMap((one) => one.messages).join('; ');
  return {
    ...(choices.size > 0 && {
      nodesWithFiles: new Map([...choices].map(([name, one]) => [name, one.nodeIds])),
    }),
    warnings: [
      ...found.map(({ code, message, hint }) => ({ code, message: `${message}; ${hint}` })),
      ...(elsewhere === '' ? [] : [{ code: 'CLUSTER_FILES_ELSEWHERE', message: elsewhere } as const]),
    ],
  };
}

/** Returns the claims on a node. Most of them are the same for all nodes. */
function claimsOf(
  { queries }: Context,
  { deployment, services }: Omit<Survey, 'answers'>,
): (nodeId: string) => Claims {
  const { name } = deployment.project;
  const isFirst =
    deployment.run === undefined &&
    queries.services(name).length === 0 &&
    queries.all('volume').every((one) => one.projectName !== name);
  const volumes = [...new Set(services.flatMap((one) => one.volumes))];
  const subnets = [
    ...new Map(services.flatMap((one) => one.subnets).map((one) => [one.subnet, one])).values(),
  ];
  const writers = services.filter((one) => one.writes.length > 0);
  return (nodeId) => ({
    projects: isFirst && nodeId === deployment.nodeId ? [name] : [],
    volumes,
    writes: writers.flatMap((one) => (one.nodeIds().includes(nodeId) ? one.writes : [])),
    subnets,
  });
}

function diagnosticsOf(context: Context, survey: Survey): Diagnostic[] {
  const isCluster = context.queries.all('node').length > 1;
  const memory = {
    finished: context.queries.records(finishedImports).map((one) => one.value),
    unfinished: context.queries.records(importRecords).map((one) => one.value),
    services: context.queries.services(survey.deployment.project.name),
  };
  return [...survey.answers].flatMap(([nodeId, conflicts]) =>
    conflicts.flatMap((conflict) => {
      const severity = severityOf(context, { ...conflict, nodeId }, survey);
      const message = (isCluster ? `node ${context.node(nodeId).hostname}: ` : '') + conflict.message;
      return severity === null
        ? []
        : {
            severity,
            code: codes[conflict.kind],
            message,
            hint: fixOf(conflict, memory),
            line: 0,
            column: 0,
          };
    }),
  );
}

/** What may be intended is said once. What already runs stays deployable. */
function severityOf(
  { queries }: Context,
  { kind, key, isHarmful, nodeId }: Conflict & { readonly nodeId: string },
  { deployment, services, answers }: Survey,
): 'error' | 'warning' | null {
  const writer = services.find((one) => one.writes.some((claim) => writeKey(claim) === key));
  const isKnown =
    kind === 'subnet'
      ? queries
          .all('network')
          .flatMap(subnetClaims)
          .some((one) => one.subnet === key)
      : writer?.formerKeys.includes(key) === true;
  if (!isHarmful) return isKnown ? null : 'warning';
  const isRunning =
    writer?.wasRunning !== false && !queries.tasks(deployment.project.name).every(isAtRest);
  if (isKnown && isRunning) return 'warning';
  const isCertain =
    writer === undefined
      ? services.some(
          (one) => one.subnets.some(({ subnet }) => subnet === key) && one.nodeIds().includes(nodeId),
        )
      : !deployment.options.noStart &&
        (writer.service.spec.deploy?.mode === 'global' ||
          writer
            .nodeIds()
            .every((id) => answers.get(id)?.some((one) => one.key === key && one.isHarmful)));
  return isCertain ? 'error' : 'warning';
}
