import { isAppError } from '../base/app-error.ts';
import type { ImageStore, PullRequest } from '../engine/engine.ts';
import type { ImageInfo } from '../model/container.ts';
import type { PinnedImage } from '../model/objects.ts';
import { nameImage } from './named-image.ts';
import type { SharedImages } from './shared-images.ts';

type Wanted = Pick<PullRequest, 'platform' | 'credentials'> & {
  readonly name: string;
  readonly pinned: PinnedImage | null;
  /** It takes over from a lost node. The other nodes are asked first, because a registry may be silent for minutes. */
  readonly isFailover?: boolean;
  readonly signal: AbortSignal;
};

/**
 * The image that a service was deployed with: from this node, from its registry, or from another node.
 * Errors: those of a pull; AGENT_IMAGE_GONE.
 */
export async function provideImage(
  { images, shared }: { readonly images: ImageStore; readonly shared: SharedImages },
  { name, pinned, isFailover = false, ...request }: Wanted,
): Promise<ImageInfo> {
  if (pinned === null) return (await images.get(name)) ?? images.pull({ ...request, reference: name });
  const { id, digest } = pinned;
  // On another architecture, the same digest has another ID.
  const known =
    (await images.get(id)) ??
    (digest === null || request.platform !== undefined ? null : await images.get(digest));
  if (known !== null) return known;
  const copy = (): Promise<ImageInfo> => shared.get(id, name, request.signal);
  const pull = (reference: string): Promise<ImageInfo> => images.pull({ ...request, reference });
  const fetch = (): Promise<ImageInfo> => {
    if (digest === null) return copy();
    if (isFailover)
      return copy().catch((error: unknown) =>
        isAppError(error, 'AGENT_IMAGE_GONE') ? pull(digest) : Promise.reject(error),
      );
    return pull(digest).catch((error: unknown) => {
      if (!isRegistryError(error)) throw error;
      // The registry is down, or has deleted the image since its tag moved.
      return copy().catch(() => Promise.reject(error));
    });
  };
  const image = await fetch();
  await nameImage(images, name, { ...pinned, id: image.id });
  return image;
}

function isRegistryError(error: unknown): boolean {
  return (
    isAppError(error) &&
    /^ENGINE_(PULL|REGISTRY)_/.test(error.code) &&
    error.code !== 'ENGINE_PULL_CANCELLED'
  );
}
