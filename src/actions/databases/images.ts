import type { DatabaseImage, pullDatabaseImageOnNode } from '../../api/needs.ts';
import { AppError } from '../../base/app-error.ts';
import type { ValueOf } from '../../base/shape.ts';
import type { Engine } from '../../engine/engine.ts';
import type { ImageInfo } from '../../model/container.ts';

/** Pulls the newest image of a name, and leaves the tag where it is. Errors: those of a pull. */
export async function pullBeside(
  { images }: Engine,
  { reference, platform, presentId }: ValueOf<typeof pullDatabaseImageOnNode.body.shape>,
  signal: AbortSignal,
): Promise<ValueOf<typeof pullDatabaseImageOnNode.response.shape>> {
  const present = await images.get(presentId);
  if (present === null)
    throw new AppError({ code: 'DAEMON_IMAGE_NOT_FOUND', message: `no such image: ${presentId}` });
  const pinned = await images.pin({ reference, signal });
  const next = await images.pull({ reference: pinned, platform, isUntagged: true, signal });
  const [, digest = ''] = pinned.split('@');
  return { digest, present: databaseImageOf(present), next: databaseImageOf(next) };
}

function databaseImageOf({ id, config: { env, volumes } }: ImageInfo): DatabaseImage {
  const pairs = env.map((one) => [one.slice(0, one.indexOf('=')), one.slice(one.indexOf('=') + 1)]);
  return { id, volumes, environment: Object.fromEntries(pairs) };
}
