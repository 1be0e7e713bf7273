import { isRouted } from '../../../model/ingress/routes.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import type { Release } from '../../../model/revisions/release.ts';
import type { ProjectGraph } from '../facts.ts';

/** Within this time, a node has got a route and has reported whether its container listens for it. */
const checkMs = 2_000;

/**
 * When the silence of the nodes about closed ports can be trusted. A route can get another port while its containers
 * stay, and their last reports are then about the revision before.
 */
export function routesCheckedAtMs(
  { tasks }: ProjectGraph,
  { startedMs, fromRevision }: Release,
  services: readonly ServiceObject[],
): number {
  const hasOlderContainer = ({ name }: ServiceObject): boolean =>
    tasks.get(name)?.some((task) => task.createdMs < startedMs) === true;
  const isUnchecked = services.some(
    (one) => isRouted(one) && one.version > fromRevision && hasOlderContainer(one),
  );
  return isUnchecked ? startedMs + checkMs : 0;
}
