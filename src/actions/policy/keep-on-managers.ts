import { messageOf } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { leaveOnAbort } from '../../base/shared-work.ts';
import type { PinnedImage } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { ManagerContext } from '../context.ts';
import { copyFromAnyNode } from '../images/node-images.ts';
import { providePinned } from '../scans/scan-images.ts';
import type { GateCaller, ImageUse } from './image-uses.ts';

const copyMsMax = 600_000;

/**
 * Starts to give these images to all managers, so that a service survives the loss of its node while its registry is
 * down (decision 0234). That continues if the client disconnects. Returns the function that waits for its
 * warnings.
 */
export function keepOnManagers(
  context: ManagerContext,
  uses: readonly (ImageUse & { readonly pin: PinnedImage })[],
  caller: GateCaller,
): () => Promise<ChangeEvent[]> {
  const signal = timeout(context.clock, copyMsMax);
  const others = context.queries
    .all('node')
    .filter((one) => one.role === 'manager' && one.status === 'ready' && one.id !== context.nodeId);
  const keep = async ({ reference, platform, pin }: (typeof uses)[number]): Promise<ChangeEvent[]> => {
    try {
      const { id } = await providePinned(context, pin, { platform, logins: caller.logins, signal });
      await Promise.all(others.map((one) => copyFromAnyNode(context, { id, node: one.id, signal })));
      return [];
    } catch (error) {
      const reason = messageOf(error);
      const message = `not every manager has ${reference}, so its failover may need the registry: ${reason}`;
      return [{ kind: 'warning', code: 'DAEMON_IMAGES_NOT_SHARED', message }];
    }
  };
  const kept = Promise.all([...new Map(uses.map((one) => [one.pin.id, one])).values()].map(keep));
  return async () => (await leaveOnAbort(kept, caller.signal).catch(() => [])).flat();
}
