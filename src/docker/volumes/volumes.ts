import type { ListedVolume } from '../../api/volumes.ts';
import type { Filters } from '../filters.ts';

export const volumeFilters: readonly string[] = ['dangling', 'driver', 'label', 'label!', 'name'];

export function matchesVolume(
  { name, labels, isInUse }: Pick<ListedVolume, 'name' | 'labels' | 'isInUse'>,
  filters: Filters,
): boolean {
  return (
    filters.flag('dangling') !== isInUse &&
    filters.matches('driver', 'local') &&
    filters.matches('name', name) &&
    filters.matchesLabels(labels)
  );
}
