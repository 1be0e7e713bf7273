import { canUpdateInPlace } from '../../cluster/decide/live-update.ts';
import { runningImage } from '../../cluster/decide/docker-clients/kept-copies.ts';
import type { PinnedImage } from '../../model/objects.ts';
import type { ChangeEvent, Goal } from '../../model/progress.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { storedLogins } from '../images/image-transfers.ts';
import { outdatedCopies } from '../project-files/in-place.ts';
import { up } from './deployment/up.ts';
import { servicePut, type ServicePut } from '../../cluster/decide/docker-clients/service-put.ts';

type Options = {
  readonly goal: Goal;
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
  const image = wanted.isForced || resolveImage === 'always' ? null : imageToKeep(context, wanted);
  yield* up(
    context,
    { ...caller, nodeId, logins },
    {
      ...deployment,
      ...(image && { images: { [wanted.serviceName]: image } }),
      options: { ...deployment.options, resolveImage },
      logins: { ...deployment.logins, ...storedLogins(logins) },
    },
    { goal, imagesOn: caller.nodeId },
  );
}

/** A change that needs no new containers, such as a scale, keeps their image although its tag was built again. */
function imageToKeep(
  { queries }: ManagerContext,
  { projectName, serviceName, spec }: ServicePut,
): PinnedImage | null {
  const service = queries.services(projectName).find((one) => one.name === serviceName);
  const canStay =
    service?.desired === 'running' && canUpdateInPlace(service, { spec, refs: service.refs });
  return canStay && service.spec.image === spec.image ? runningImage(queries.view(), service) : null;
}
