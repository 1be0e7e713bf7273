import type { ServiceObject } from '../../../model/objects.ts';
import { servicesOfProject, type View } from '../../state/view.ts';

/**
 * The other services of an application that have the same image, and volumes of their own. Many files describe a
 * database cluster in that way, and its data keeps each member on its first node. Source: moby/moby#26826.
 */
export function kinOf(view: View, service: ServiceObject): ServiceObject[] {
  const own = writtenVolumeIds(service);
  if (own.length === 0 || view.tables.node.size < 2) return [];
  return servicesOfProject(view, service.projectName).filter((other) => {
    const ids =
      other.desired === 'removed' || !hasSameImage(service, other) ? [] : writtenVolumeIds(other);
    return other !== service && ids.some((id) => !own.includes(id));
  });
}

function hasSameImage(a: ServiceObject, b: ServiceObject): boolean {
  const [{ image, build }, other] = [a.spec, b.spec];
  if (build === undefined || other.build === undefined) return image === other.image;
  return JSON.stringify(build) === JSON.stringify(other.build);
}

function writtenVolumeIds({ spec, refs }: ServiceObject): string[] {
  return (spec.volumes ?? []).flatMap(({ type, source = '', read_only: isReadOnly }) =>
    type === 'volume' && isReadOnly !== true ? (refs.volumes[source] ?? []) : [],
  );
}
