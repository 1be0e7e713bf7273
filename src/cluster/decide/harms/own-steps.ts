import { graphOf } from '../../../graph/graph.ts';
import { completedBefore } from '../../../graph/order.ts';
import { ownCommandOf } from '../../../model/data/database-server.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { Service } from '../../../model/project.ts';
import type { View } from '../../state/view.ts';
import { placesWrittenInFile, touches, type WrittenPlace } from '../locations/written-places.ts';

/* The nodes report the state before a change. A step of the change, such as a migration, may alter that state. */

/**
 * Lists the services whose steps end before the service `name` starts: the one-offs that it waits for, and the service
 * itself if it has `pre_start`.
 */
export function stepsBefore({ project, completed = [] }: PreparedDeployment, name: string): string[] {
  const hasOwnSteps = (project.services[name]?.pre_start ?? []).length > 0;
  const oneOffs = completedBefore(graphOf(project), name).filter((one) => !completed.includes(one));
  return hasOwnSteps ? [...oneOffs, name] : oneOffs;
}

/** Whether a step has all these places before a server opens them, so that it may convert or copy their files. */
export function isPreparedByStep(
  view: View,
  deployment: PreparedDeployment,
  { name, places }: { readonly name: string; readonly places: readonly Pick<WrittenPlace, 'source'>[] },
): boolean {
  const { project } = deployment;
  const steps = stepsBefore(deployment, name);
  return Object.entries(project.services).some(([step, spec]) => {
    const hasEarlierCommand = step === name && mayTouchFilesFirst(spec);
    if (!steps.includes(step) && !hasEarlierCommand) return false;
    const services = { ...project.services, [step]: withWritableMounts(spec) };
    const mounted = placesWrittenInFile(view, { ...project, services }, step);
    return places.every((one) => touches(mounted, one));
  });
}

/** Whether a server's own command first runs a script, or does something with one of its mounts. */
function mayTouchFilesFirst(spec: Service): boolean {
  const earlier = ownCommandOf(spec)
    .trim()
    .split(/[;&\n]/)
    .slice(0, -1)
    .join('\n');
  return (
    /PGDATA|\.sh\b/.test(earlier) ||
    (spec.volumes ?? []).some(({ target }) => target !== undefined && earlier.includes(target))
  );
}

/** A step may read the files that it copies from a read-only mount. */
function withWritableMounts(spec: Service): Service {
  return { ...spec, volumes: (spec.volumes ?? []).map((one) => ({ ...one, read_only: false })) };
}
