import { findNewerImages, updateImages } from '../../api/sources.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import { up } from './deployment/up.ts';
import { withoutEnd } from './including-guests.ts';
import { presentRevisionOf } from './sources.ts';
import { servicePut } from '../../cluster/decide/docker-clients/service-put.ts';

/** Tags that have moved since their services were deployed. */
export const newerImageActions: readonly Action[] = [
  managerAction(findNewerImages, async ({ queries, engine }, { project }, { signal }) => {
    const asked = new Map<string, Promise<string>>();
    const compare = async ({ name: service, spec, image: deployed }: ServiceObject) => {
      const image = spec.image ?? '';
      const latest = asked.get(image) ?? engine.images.pin({ reference: image, signal });
      asked.set(image, latest);
      try {
        const digest = digestOf(await latest);
        // One image can have several digests: that of an index also changes with the images of other platforms.
        const local = await engine.images.get(deployed?.id ?? '');
        const known = [deployed?.digest ?? '', ...(local?.repoDigests ?? [])].map(digestOf);
        return { service, image, isNewer: !known.includes(digest) };
      } catch (error) {
        if (!isAppError(error)) throw error;
        return { service, image, isNewer: false, problem: error.message };
      }
    };
    return Promise.all(queries.services(project).filter(followsTag).map(compare));
  }),

  managerAction(updateImages, async function* (context, { project, body }, caller) {
    const services = body.services.map((name) => serviceToUpdate(context, project, name));
    for (const { name } of services) yield* withoutEnd(update(context, caller, project, name));
    yield { kind: 'done' as const };
  }),
];

/** Its image came from a registry, and its definition names no digest. */
function followsTag({ spec, image, run, desired }: ServiceObject): boolean {
  const isFromRegistry = spec.build === undefined && image?.digest != null;
  return (
    isFromRegistry && run === undefined && desired === 'running' && spec.image?.includes('@') === false
  );
}

function digestOf(reference: string): string {
  return reference.slice(reference.indexOf('@') + 1);
}

function serviceToUpdate({ queries }: ManagerContext, projectName: string, name: string): ServiceObject {
  const found = queries.services(projectName).find((one) => one.name === name && followsTag(one));
  if (found !== undefined) return found;
  throw new AppError({
    code: 'CLUSTER_SERVICE_NOT_FOUND',
    message: `${projectName} has no running service ${name} that follows a tag in a registry`,
    hint: 'flotilla service ls',
  });
}

function update(
  context: ManagerContext,
  caller: Caller,
  projectName: string,
  serviceName: string,
): AsyncIterable<ChangeEvent> {
  const { queries } = context;
  const { spec } = serviceToUpdate(context, projectName, serviceName);
  const deployment = servicePut(queries.view(), { projectName, serviceName, spec, isForced: false });
  const options = { ...deployment.options, pull: 'always' as const };
  const source = presentRevisionOf(queries, projectName)?.source;
  // The files of the application stay where they are.
  const nodeId = queries.get('project', projectName)?.nodeId ?? caller.nodeId;
  return up(
    context,
    { ...caller, nodeId },
    { ...deployment, options, ...(source && { source }) },
    { goal: 'started' },
  );
}
