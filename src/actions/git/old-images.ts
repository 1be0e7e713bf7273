import { isAppError } from '../../base/app-error.ts';
import { imageRecords } from './records.ts';
import type { Context, ManagerParts } from '../context.ts';
import { unneededImages } from '../../cluster/decide/unneeded-images.ts';

type Parts = Pick<Context, 'engine' | 'queries'> & { readonly manager: ManagerParts };

const imagesMax = 1000;

/** Notes an image that a run has built. */
export function noteImage({ manager }: Parts, project: string, id: string): Promise<void> {
  return manager.records.edit((table) => {
    const all = new Set([id, ...(table.get(imageRecords, project) ?? [])]);
    table.put(imageRecords, project, [...all].slice(0, imagesMax));
  });
}

/**
 * Removes the images that runs have built on this manager, and that no revision or container needs any more. An image
 * that this manager lacks stays on the list, for a former leader that has it.
 */
export async function removeOldImages(parts: Parts, project: string): Promise<void> {
  const { engine, queries, manager } = parts;
  const built = queries.record(imageRecords, project)?.value ?? [];
  const used = new Set(engine.containers.list().map((one) => one.imageId));
  const held = (await engine.images.list())
    .filter(({ id }) => built.includes(id) && !used.has(id))
    .map(({ id, tags, repoDigests }) => ({ id, names: [...tags, ...repoDigests] }));
  const removed: string[] = [];
  for (const id of unneededImages(queries.view(), held))
    try {
      await engine.images.remove(id, { force: true });
      removed.push(id);
    } catch (error) {
      if (!isAppError(error)) throw error;
    }
  if (removed.length === 0) return;
  await manager.records.edit((table) => {
    const left = table.get(imageRecords, project)?.filter((id) => !removed.includes(id));
    if (left !== undefined) table.put(imageRecords, project, left);
  });
}
