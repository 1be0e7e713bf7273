import { canUpdateInPlace } from '../../cluster/decide/live-update.ts';
import { runningImage } from '../../cluster/decide/docker-clients/kept-copies.ts';
import { losesLastNetwork } from '../../cluster/decide/service-change.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { serviceNameOf } from '../../model/services/names.ts';
import { isJob } from '../../model/services/service-kinds.ts';
import type { ChangeEvent, Goal } from '../../model/progress.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { storedLogins } from '../images/image-transfers.ts';
import { outdatedCopies } from '../project-files/in-place.ts';
import { up } from './deployment/up.ts';
import { servicePut, type ServicePut } from '../../cluster/decide/docker-clients/service-put.ts';

type Options = {
  /** By default, a job has to complete, and containers that replace others have to keep running for a moment. */
  readonly goal?: Goal;
  readonly resolveImage: 'always' | 'changed' | 'never';
  readonly logins: Parameters<typeof storedLogins>[0];
};

/**
 * Stores the definition of one service, and follows the change. Errors: those of `up`; CLUSTER_VERSION_OUTDATED if
 * somebody else has changed the service in the meantime.
 */
export async function* writeService(
  context: ManagerContext,
  caller: Caller,
  { goal, resolveImage, logins, ...wanted }: ServicePut & Options,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { queries } = context;
  const deployment = servicePut(queries.view(), wanted);
  // The files of the application stay where they are.
  const nodeId = queries.get('project', wanted.projectName)?.nodeId ?? caller.nodeId;
  // A forced update brings the deployed files again, and not those that have been edited since.
  for (const { cause, fix } of wanted.isForced ? await outdatedCopies(context, wanted.projectName) : [])
    yield { kind: 'warning', code: 'CLI_REMOTE_MOUNT', message: `${cause}; ${fix}` };
  const { projectName, serviceName, spec } = wanted;
  const service = queries.services(projectName).find((one) => one.name === serviceName);
  if (service !== undefined) yield* lastNetworkWarning(context, service, deployment);
  const isInPlace =
    !wanted.isForced &&
    resolveImage !== 'always' &&
    service?.desired === 'running' &&
    service.spec.image === spec.image &&
    canUpdateInPlace(service, { spec, refs: service.refs });
  // A change that needs no new containers, such as a scale, keeps their image although its tag was built again.
  const image = isInPlace ? runningImage(queries.view(), service) : null;
  const isToProve = isJob(spec) || (wanted.version !== null && !isInPlace);
  yield* up(
    context,
    { ...caller, nodeId, logins },
    {
      ...deployment,
      ...(image && { images: { [serviceName]: image } }),
      options: { ...deployment.options, resolveImage },
      logins: { ...deployment.logins, ...storedLogins(logins) },
    },
    { goal: goal ?? (isToProve ? 'healthy' : 'started'), imagesOn: caller.nodeId },
  );
}

function* lastNetworkWarning(
  { queries }: ManagerContext,
  service: ServiceObject,
  { project }: Deployment,
): Generator<ChangeEvent, void, undefined> {
  if (!losesLastNetwork(service, project.services[service.name] ?? service.spec)) return;
  const network = queries.get('network', Object.values(service.refs.networks)[0] ?? '')?.name;
  const name = serviceNameOf({ projectName: project.name, serviceName: service.name });
  yield {
    kind: 'warning',
    code: 'CLUSTER_NETWORK_NOT_FOUND',
    message:
      `service ${name} has no network left, so nothing reaches it, not even through a published port. ` +
      `To connect it again: flotilla service update --network-add ${network} ${name}`,
  };
}
