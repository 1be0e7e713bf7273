import { AppError } from '../../base/app-error.ts';
import type { FormerImage } from '../../cluster/decide/lone-images.ts';
import { askNodes, type NodeResult } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';
import type { NodeObject, ServiceObject } from '../../model/objects.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { imagesOn } from './node-images.ts';

const answerMsMax = 3_000;

/** Asks nodes whether they have an image. */
export function findImageOn(
  context: ManagerContext,
  { id, nodes }: FormerImage,
): Promise<NodeResult<boolean>[]> {
  return askNodes(context, {
    nodes,
    msMax: answerMsMax,
    ask: async (node, late) => (await imagesOn(node).find(id, [], late)).id === id,
  });
}

export function holdersIn(results: readonly NodeResult<boolean>[]): NodeObject[] {
  return results.flatMap((one) => (one.kind === 'answer' && one.answer ? one.node : []));
}

/** Refuses a rollback that needs an image which no registry and no running node has. Errors: DAEMON_IMAGE_NOT_FOUND. */
export async function requireFormerImages(
  context: ManagerContext,
  deployment: PreparedDeployment,
  started: readonly Pick<ServiceObject, 'name' | 'image'>[],
): Promise<void> {
  const { queries } = context;
  const { project, restores, completed = [] } = deployment;
  const present = queries.services(project.name);
  for (const { name, image } of started) {
    if (image?.digest !== null || completed.includes(name)) continue;
    if (present.some((one) => one.name === name && one.image?.id === image.id)) continue;
    const results = await findImageOn(context, { id: image.id, nodes: queries.all('node') });
    if (!results.every((one) => one.kind === 'down' || (one.kind === 'answer' && !one.answer))) continue;
    const down = results.flatMap((one) => (one.kind === 'down' ? one.node.hostname : []));
    throw new AppError({
      code: 'DAEMON_IMAGE_NOT_FOUND',
      message: `no running node has the image that ${name} had in revision ${restores}; nothing was changed`,
      hint:
        (down.length === 0 ? '' : `start ${down.join(' and ')}, which may have it, or `) +
        'deploy the code of that revision again, which builds the image',
    });
  }
}
