import type { BackupStep } from '../../api/app-backups.ts';
import { dueShares, shareCount, smallRepositoryBytes } from '../../model/backups/read-back.ts';
import type { ReadBack } from '../../model/backups/records.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { findDamage, storedBytes } from '../../os/programs/restic.ts';

/** Reads the shares that are due, and at least one. A damaged share stays the next one until it is intact. */
export async function readBack(
  repository: Repository,
  { last, nowMs }: Extract<BackupStep, { readonly kind: 'check' }>,
): Promise<ReadBack> {
  const { count, untilMs } = dueShares(last, nowMs);
  // If the size can't be read, the check says why.
  const isSmall =
    last !== undefined && (count === 0 || last.damage !== undefined)
      ? last.isSmall
      : (await storedBytes(repository).catch(() => Infinity)) <= smallRepositoryBytes;
  let next = last?.next ?? 0;
  for (let left = isSmall ? 1 : Math.max(count, 1); left > 0; left -= 1) {
    const damage = await findDamage(repository, isSmall ? '1/1' : `${next + 1}/${shareCount}`);
    if (damage !== null) return { next, untilMs, isSmall, damage };
    next = (next + 1) % shareCount;
  }
  return { next, untilMs, isSmall };
}
