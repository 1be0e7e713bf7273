import { hasLabel } from '../../model/has-label.ts';
import type { PruneFilters } from '../../model/image-facts.ts';
import type { ImageIndexState, ImageRecord } from './image-index.ts';

/** Images that no container uses: those without a tag or, with `areAll`, all of them. */
export function planPrune(
  state: ImageIndexState,
  isUsed: (imageId: string) => boolean,
  filters: PruneFilters,
): readonly ImageRecord[] {
  const tagged = new Set(state.references.values());
  return [...state.images.values()].filter((image) => {
    if (isUsed(image.id) || (!filters.areAll && tagged.has(image.id))) return false;
    if (filters.untilMs !== null && image.createdMs >= filters.untilMs) return false;
    const has = (label: string): boolean => hasLabel(image.config.labels, label);
    return filters.labels.every(has) && !filters.withoutLabels.some(has);
  });
}
