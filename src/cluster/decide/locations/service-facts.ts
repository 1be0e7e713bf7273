import type { ServiceFacts } from '../../../model/data/database-server.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { tasksOfService, type View } from '../../state/view.ts';

/** Adds the command of a service's image, as its containers have reported it, or as a deployment has found it. */
export function factsOf(
  view: View,
  { id, projectName, spec, specHash, image }: ServiceObject,
  imageCommands: PreparedDeployment['imageCommands'] = {},
): ServiceFacts {
  const reporter = tasksOfService(view, id).find(
    ({ status, specHash: own }) =>
      status.image !== undefined && (own === specHash || status.image.id === image?.id),
  );
  return { projectName, spec, imageCommand: reporter?.status.image ?? imageCommands[image?.id ?? ''] };
}
