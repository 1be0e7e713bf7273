import { isAppError } from '../../base/app-error.ts';
import { isEqual } from '../../base/record.ts';
import { unneededImages } from '../../cluster/decide/unneeded-images.ts';
import { baseImageRecords, type BaseImages, basesAfterFailure } from '../../model/base-images.ts';
import { runRecords } from '../../model/git.ts';
import type { Context, ManagerParts } from '../context.ts';

type Parts = Pick<Context, 'engine' | 'queries' | 'daemon'> & { readonly manager: ManagerParts };

/** Records the base images of a run that has ended, and removes those that they replace. */
export async function storeBases(
  parts: Parts,
  project: string,
  { bases, isDeployed }: { readonly bases: BaseImages | undefined; readonly isDeployed: boolean },
): Promise<void> {
  if (bases === undefined) return;
  const former = parts.queries.record(baseImageRecords, project)?.value ?? {};
  const next = isDeployed ? bases : basesAfterFailure(former, bases);
  if (isEqual(next, former)) return;
  await parts.manager.records.edit((table) => {
    // The application may have been removed during the run.
    if (table.get(runRecords, project) !== null) table.put(baseImageRecords, project, next);
  });
  if (parts.daemon.keepsImages) return;
  for (const { pin } of Object.values(former)) if (pin !== undefined) await removeIfUnused(parts, pin);
}

async function removeIfUnused({ engine, queries }: Parts, pin: string): Promise<void> {
  const recorded = queries.records(baseImageRecords).flatMap((one) => Object.values(one.value));
  if (recorded.some((one) => one.pin === pin)) return;
  try {
    const image = await engine.images.get(pin);
    if (image === null || image.tags.length > 0) return;
    if (unneededImages(queries.view(), [{ id: image.id, names: image.repoDigests }]).length > 0)
      await engine.images.remove(pin, { force: false });
  } catch (error) {
    if (!isAppError(error)) throw error;
  }
}
