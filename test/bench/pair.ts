import { mirror } from './harness.ts';
import type { Side } from './measured-side.ts';
import { startOurs } from './ours.ts';
import { startDocker } from './peers/docker.ts';

export const image = 'busybox';

/** Both daemons run at the same time, each with its own environment; the commands alternate. */
export type Pair = { readonly ours: Side; readonly peer: Side };

export async function startPair(): Promise<Pair> {
  const peer = await startDocker({ image: { name: image, layer: await layerOf() } });
  const ours = await startOurs({ image }).catch(async (error: unknown) => {
    await peer.close();
    throw error;
  });
  return { ours, peer };
}

/** The image's single layer, as stored by the registry. */
export async function layerOf(): Promise<Buffer> {
  const manifest: unknown = await (
    await fetch(`${mirror}/v2/library/${image}/manifests/latest`, {
      headers: { accept: 'application/vnd.oci.image.manifest.v1+json' },
    })
  ).json();
  const digest = /"layers":\[\{[^}]*"digest":"(sha256:[0-9a-f]{64})"/.exec(
    JSON.stringify(manifest),
  )?.[1];
  if (digest === undefined) throw new Error(`${image} has no layer: ${JSON.stringify(manifest)}`);
  return Buffer.from(await (await fetch(`${mirror}/v2/library/${image}/blobs/${digest}`)).arrayBuffer());
}
