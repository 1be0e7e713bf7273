import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { builtImageId, furtherImagesOf } from '../model/services/borrowed.ts';
import type { ContainerSpec } from '../model/container-spec.ts';
import { displacedFromOf } from '../model/task-move.ts';
import type { TaskImage } from '../model/task-object.ts';
import { provideImage } from './provide-image.ts';
import { pullCredentials } from './pull-logins.ts';
import type { SharedImages } from './shared-images.ts';
import { checkArchitecture, taskImageOf } from './task-image.ts';

export type FetchedImages = {
  /** null if the service's definition is gone. */
  readonly own: TaskImage | null;
  /** The IDs of the images that it mounts or runs before its start, by their names. */
  readonly further: ReadonlyMap<string, string>;
};

/** Pulls the images of a task, or gets them from another node. */
export async function fetchImages(
  { engine, shared }: { readonly engine: Engine; readonly shared: SharedImages },
  assigned: AssignedTask,
  signal: AbortSignal,
): Promise<FetchedImages> {
  const { spec, image: pinned = null } = assigned;
  const further = new Map<string, string>();
  if (spec?.image === undefined) return { own: null, further };
  const { image: name, platform } = spec;
  const [sources, request] = [
    { images: engine.images, shared },
    { credentials: pullCredentials(assigned), signal },
  ];
  const isFailover = displacedFromOf(assigned.task) !== null;
  const image = await provideImage(sources, { ...request, name, pinned, platform, isFailover });
  // NOTE: some images name a wrong architecture; `platform` then says that they can run.
  if (platform === undefined) await checkArchitecture(engine, image, name);
  for (const { reference } of furtherImagesOf(spec)) {
    const id = builtImageId(spec, reference);
    const wanted = { ...request, name: reference, pinned: id === null ? null : { id, digest: null } };
    further.set(reference, (await provideImage(sources, wanted)).id);
  }
  return { own: taskImageOf(image), further };
}

export function withImageIds(spec: ContainerSpec, { own, further }: FetchedImages): ContainerSpec {
  const mounts = spec.mounts.map((one) =>
    one.kind === 'image' ? { ...one, imageId: further.get(one.image) ?? null } : one,
  );
  return { ...spec, imageId: own?.id ?? null, mounts };
}
