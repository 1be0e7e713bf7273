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
  yield* up(
    context,
    { ...caller, nodeId, logins },
    {
      ...deployment,
      options: { ...deployment.options, resolveImage },
      logins: { ...deployment.logins, ...storedLogins(logins) },
    },
    { goal, imagesOn: caller.nodeId },
  );
}
