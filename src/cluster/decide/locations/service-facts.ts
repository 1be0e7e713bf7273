import type { ImageCommand, ServiceFacts } from '../../../model/data/database-server.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { PinnedImage, ServiceObject } from '../../../model/objects.ts';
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

/** The image that a deployment gives a service, if it is chosen yet. */
export function imageOf(
  { versions, images }: PreparedDeployment,
  name: string,
): PinnedImage | undefined {
  return versions?.[name]?.image ?? images?.[name];
}

/** The command of that image, if the leader has it. */
export function nextCommandOf(deployment: PreparedDeployment, name: string): ImageCommand | undefined {
  return deployment.imageCommands?.[imageOf(deployment, name)?.id ?? ''];
}
