import { isEqual } from '../../base/record.ts';
import { anonymousTargets } from '../../cluster/decide/locations/mounts.ts';
import type { Engine } from '../../engine/engine.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { dirPathInside } from '../../os/rootfs.ts';
import { measureTrees, type TreeSize } from '../../os/tree-size.ts';
import type { ManagerContext } from '../context.ts';

/**
 * Names the files of a new build that its container won't see, because it inherits an anonymous volume in their place.
 * It can only look at the images that this node has.
 */
export async function* hiddenBuildWarnings(
  { queries, engine }: ManagerContext,
  { project, images = {} }: PreparedDeployment,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const running = new Map(queries.tasks(project.name).map((one) => [one.serviceName, one.status.image]));
  for (const { name, spec: present } of queries.services(project.name)) {
    const [spec, before, nextId] = [project.services[name], running.get(name), images[name]?.id];
    if (spec?.build === undefined || before === undefined || nextId == null || nextId === before.id)
      continue;
    // A container that starts beside the former one gets new volumes.
    if (spec.deploy?.update_config?.order === 'start-first') continue;
    const next = await engine.images.get(nextId);
    if (next === null || (await engine.images.get(before.id)) === null) continue;
    const former = anonymousTargets(present, before);
    for (const target of anonymousTargets(spec, next.config).filter((one) => former.includes(one)))
      if (!isEqual(await measureIn(engine, before.id, target), await measureIn(engine, nextId, target)))
        yield {
          kind: 'warning',
          code: 'CLUSTER_DATA_HIDDEN',
          message:
            `the build has changed files in ${target}, but ${name} keeps those of its anonymous volume there. ` +
            (anonymousTargets(spec, undefined).includes(target)
              ? 'If that volume has no data, remove it from the compose file'
              : 'The image declares that volume, so put the files elsewhere, or mount them from your project'),
        };
  }
}

function measureIn(engine: Engine, imageId: string, dir: string): Promise<TreeSize | undefined> {
  return engine.withImageFiles(imageId, async (mounted) => {
    const path = dirPathInside(mounted, dir);
    return path === null ? undefined : (await measureTrees([path])).get(path);
  });
}
