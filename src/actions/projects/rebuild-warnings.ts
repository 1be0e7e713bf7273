import { join } from 'node:path';
import { isWithin, relativePath } from '../../base/absolute-path.ts';
import { isEqual } from '../../base/record.ts';
import { filledTargetsOf } from '../../cluster/decide/harms/covered-data.ts';
import { anonymousTargets } from '../../cluster/decide/locations/mounts.ts';
import { openDiskTree } from '../../engine/build/disk-tree.ts';
import { digestOf } from '../../engine/build/tree-digest.ts';
import type { Engine } from '../../engine/engine.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { keepDataKey } from '../../model/generated-keys.ts';
import type { ImageInfo } from '../../model/container.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { dirPathInside } from '../../os/rootfs.ts';
import { measureTrees, type TreeSize } from '../../os/tree-size.ts';
import type { ManagerContext } from '../context.ts';

/** A service whose image a run has built again. */
type Rebuilt = {
  readonly present: ServiceObject;
  readonly spec: Service;
  readonly before: ImageInfo;
  readonly next: ImageInfo;
  /** The targets of the new volumes that get the former files. */
  readonly filled: readonly string[];
};

/** Warns where a new build and the volumes of its service don't fit. It only sees the images of this node. */
export async function* rebuildWarnings(
  { queries, engine }: ManagerContext,
  deployment: PreparedDeployment,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { project, images = {} } = deployment;
  const filled = filledTargetsOf(queries.view(), deployment);
  for (const present of queries.services(project.name)) {
    const [spec, beforeId, nextId] = [
      project.services[present.name],
      present.image?.id,
      images[present.name]?.id,
    ];
    if (spec?.build === undefined || beforeId == null || nextId == null || nextId === beforeId) continue;
    const [before, next] = [await engine.images.get(beforeId), await engine.images.get(nextId)];
    if (before === null || next === null) continue;
    const rebuilt = { present, spec, before, next, filled: filled.get(present.name) ?? [] };
    for (const message of [...strandedVolumes(rebuilt), ...(await hiddenFiles(engine, rebuilt))])
      yield { kind: 'warning', code: 'CLUSTER_DATA_HIDDEN', message };
  }
}

/** Names the volumes that stay in the former working directory, where a relative path no longer finds them. */
function strandedVolumes({ present: { name, projectName }, spec, before, next }: Rebuilt): string[] {
  const [from = '/', to = '/'] = [before, next].map(
    ({ config }) => spec.working_dir || config.workingDir || '/',
  );
  return (from === '/' ? [] : namedTargets(spec))
    .filter((target) => isWithin(from, target) && !(isWithin(from, to) && isWithin(to, target)))
    .map(
      (target) =>
        `${name} now works in ${to}, but its volume stays at ${target}. If it looks for those files in ` +
        `${join(to, relativePath(from, target))}, change the mount in the compose file, ` +
        `or in the override file: flotilla override show -p ${projectName}`,
    );
}

/** Names the new files that the container won't see, because it inherits a volume in their place. */
async function hiddenFiles(engine: Engine, rebuilt: Rebuilt): Promise<string[]> {
  const { present, before, next } = rebuilt;
  const messages: string[] = [];
  for (const [target, advice] of [...inheritedAnonymous(rebuilt), ...volumesForData(rebuilt)])
    if (!isEqual(await filesIn(engine, before.id, target), await filesIn(engine, next.id, target)))
      messages.push(
        `the build has changed files in ${target}, but ${present.name} keeps the former ones. ${advice}`,
      );
  return messages;
}

type Inherited = readonly [target: string, advice: string];

function inheritedAnonymous({ present, spec, before, next, filled }: Rebuilt): Inherited[] {
  // A container that starts beside the former one gets new volumes.
  if (spec.deploy?.update_config?.order === 'start-first') return [];
  const former = anonymousTargets(present.spec, before.config);
  const adviceFor = (target: string): string => {
    if (filled.includes(target)) return 'Its new volume there gets them from the anonymous one';
    return anonymousTargets(spec, undefined).includes(target)
      ? 'They are in an anonymous volume. If that has no data, remove it from the compose file'
      : 'The image declares a volume there, so put the files elsewhere, or mount them from your project';
  };
  return [...anonymousTargets(spec, next.config), ...filled]
    .filter((one) => former.includes(one))
    .map((target) => [target, adviceFor(target)]);
}

/** The named volumes of a service that is generated, or has got one from `volume add`. */
function volumesForData({ present, spec }: Rebuilt): Inherited[] {
  const advice = 'That directory is a volume, so move the files of your project to another one';
  const former = namedTargets(present.spec);
  return (spec[keepDataKey] === true ? namedTargets(spec) : [])
    .filter((one) => former.includes(one))
    .map((target) => [target, advice]);
}

function namedTargets({ volumes = [] }: Service): string[] {
  return volumes.flatMap(({ type, source, target = '' }) => (type === 'volume' && source ? target : []));
}

const digestedMax = { sizeBytes: 20_000_000, fileCount: 1000 };

/** What tells a directory of an image from another: its digest, or its size and times if it is too large for that. */
function filesIn(engine: Engine, imageId: string, dir: string): Promise<TreeSize | string | undefined> {
  return engine.withImageFiles(imageId, async (mounted) => {
    const path = dirPathInside(mounted, dir);
    const size = path === null ? undefined : (await measureTrees([path])).get(path);
    if (path === null || !size?.fileCount) return undefined;
    if (size.sizeBytes > digestedMax.sizeBytes || size.fileCount > digestedMax.fileCount) return size;
    const tree = openDiskTree(path);
    const top = tree.node('');
    return top === null ? undefined : digestOf(tree, top, { include: null, exclude: null });
  });
}
