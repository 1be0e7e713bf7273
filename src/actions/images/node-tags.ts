import { nameImage, registryDigestOf } from '../../agent/named-image.ts';
import { findTagOnNode, renewTagOnNode, resolveTagOnNode } from '../../api/needs.ts';
import type { Engine } from '../../engine/engine.ts';
import { parsePlatform, platformMatches } from '../../engine/image/platform.ts';
import type { PinnedImage } from '../../model/objects.ts';
import { type Action, action } from '../action.ts';
import type { Context } from '../context.ts';
import { credentialsOf } from './image-transfers.ts';

export type ImageName = { readonly reference: string; readonly platform?: string | undefined };

/** `ageMs`: see `findTagOnNode`. The clocks of nodes may differ, so they don't exchange times. */
export type NamedImage = Pick<PinnedImage, 'id' | 'digest'> & {
  readonly ageMs: number | null;
  /** Nodes of 0.2.0 don't tell it. */
  readonly architecture?: string | undefined;
};

/** What the leader asks nodes in order to choose the images of a deployment. */
export const nodeTagActions: readonly Action[] = [
  action(findTagOnNode, (context, { body }) => findTag(context, body)),
  action(resolveTagOnNode, async ({ engine }, { body: { known, logins, ...name } }, { signal }) => {
    const request = { ...name, credentials: credentialsOf(logins), signal };
    // Registries count downloads of manifests against their rate limits, but not this request.
    if (known !== undefined && (await engine.images.pin(request)).endsWith(`@${known}`))
      return { digest: known, id: null };
    return engine.images.probe(request);
  }),
  action(renewTagOnNode, async (context, { body: { digest, ageMs, logins, ...name } }, { signal }) => {
    const { images } = context.engine;
    const chosenMs = context.clock.nowMs() - ageMs;
    const had = await findTag(context, name);
    if (had === null || had.digest === null || had.digest === digest) return null;
    if ((had.ageMs ?? Infinity) <= ageMs) return null;
    const credentials = credentialsOf(logins);
    const { id } =
      (await images.get(digest)) ??
      (await images.pull({ ...name, reference: digest, credentials, signal }));
    await nameImage(images, name.reference, { id, digest, chosenMs });
    return null;
  }),
];

export async function findTag(
  { engine, clock }: { readonly engine: Engine; readonly clock: Pick<Context['clock'], 'nowMs'> },
  { reference, platform }: ImageName,
): Promise<NamedImage | null> {
  const image = await engine.images.get(reference);
  if (image === null) return null;
  if (platform !== undefined && !platformMatches({ ...image, variant: '' }, parsePlatform(platform)))
    return null;
  const namedMs = engine.images.namedMs(reference) ?? 0;
  return {
    id: image.id,
    digest: registryDigestOf(image, reference),
    ageMs: namedMs === 0 ? null : clock.nowMs() - namedMs,
    architecture: image.architecture,
  };
}

/** Whether a user gave the image its name after the deployed image of that name was chosen. */
export function isNewer({ ageMs }: NamedImage, deployed: PinnedImage | null, nowMs: number): boolean {
  return ageMs !== null && nowMs - ageMs > (deployed?.chosenMs ?? 0);
}
