import { compareText } from '../../base/compare-text.ts';
import type { NodeObject, ServiceObject } from '../../model/objects.ts';
import { hasEnded } from '../state/node-use.ts';
import {
  allOf,
  get,
  revisionsOfProject,
  servicesOfProject,
  tasksOfService,
  type View,
} from '../state/view.ts';
import { isLeaving } from './facts.ts';
import { nodeBindingOf } from './node-bindings.ts';
import { unmetConstraint } from './schedule/filters.ts';
import { versionsOf } from './revisions.ts';
import { formerCode } from './revisions/former-code.ts';

/** The image of a service that could move to another node, but whose containers are all on one. */
export type LoneImage = {
  readonly id: string;
  readonly service: ServiceObject;
  readonly node: NodeObject;
  /** One of these should have a copy. They may run the service, and the first one is preferred. */
  readonly others: readonly NodeObject[];
};

const othersMax = 3;

/** The images that a failover would have to pull, unless another node has a copy. */
export function loneImagesOf(view: View, services: readonly ServiceObject[]): LoneImage[] {
  const active = activeNodes(view);
  return services.flatMap((service) => {
    const { image, spec, run, desired } = service;
    if (image == null || run !== undefined || desired !== 'running' || spec.deploy?.mode === 'global')
      return [];
    const tasks = tasksOfService(view, service.id).filter(
      (one) => !isLeaving(one) && !hasEnded(one) && one.status.image?.id === image.id,
    );
    const node = get(view, 'node', tasks[0]?.nodeId ?? '');
    if (node?.status !== 'ready' || tasks.some((one) => one.nodeId !== node.id)) return [];
    if (tasks.every((one) => nodeBindingOf(view, service, one) !== null)) return [];
    const mayRun = (one: NodeObject): boolean =>
      one.id !== node.id &&
      one.architecture === node.architecture &&
      unmetConstraint(spec.deploy?.placement?.constraints ?? [], one) === undefined;
    const others = inOrderFor(image.id, active.filter(mayRun)).slice(0, othersMax);
    return others.length === 0 ? [] : { id: image.id, service, node, others };
  });
}

/** An image that a rollback needs. Two of these nodes should have it, and the first ones are preferred. */
export type FormerImage = { readonly id: string; readonly nodes: readonly NodeObject[] };

/** Lists the images of each application's default rollback that no service of that application has now. */
export function formerImagesOf(view: View): FormerImage[] {
  const active = activeNodes(view);
  if (active.length < 2) return [];
  const ids = allOf(view, 'project').flatMap(({ name }) => {
    const [last] = revisionsOfProject(view, name);
    const target = last && formerCode(view, last);
    const present = new Set(servicesOfProject(view, name).map((one) => one.image?.id));
    return Object.values(target === undefined ? {} : versionsOf(view, target)).flatMap(({ image }) =>
      image == null || present.has(image.id) ? [] : image.id,
    );
  });
  return [...new Set(ids)].map((id) => ({ id, nodes: inOrderFor(id, active) }));
}

function activeNodes(view: View): NodeObject[] {
  return allOf(view, 'node').filter((one) => one.status === 'ready' && one.availability === 'active');
}

/** Managers come first, because they have the built images already. Different images go to different nodes. */
function inOrderFor(imageId: string, nodes: readonly NodeObject[]): NodeObject[] {
  const first = (Number.parseInt(imageId.slice(-6), 16) || 0) % nodes.length;
  return [...nodes.slice(first), ...nodes.slice(0, first)].sort((a, b) => compareText(a.role, b.role));
}
