import type { RegistryLogin } from '../../api/image-transfers.ts';
import { findTag } from '../images/node-tags.ts';
import { type LookupParts, TagLookups } from '../projects/tag-lookups.ts';

/** What is known about a run that has pulled the images of its services. */
export type Pulling = { readonly startedMs: number; readonly logins: readonly RegistryLogin[] };

/**
 * Moves the tags that a failed run has pulled back to the images that the application runs. Otherwise, each later run
 * would take the images of the failed one.
 */
export async function restoreTags(
  parts: LookupParts,
  project: string,
  { startedMs, logins, signal }: Pulling & { readonly signal: AbortSignal },
): Promise<void> {
  const { queries, clock } = parts;
  const lookups = new TagLookups(parts, { logins, signal });
  const deployedIds = new Set(queries.all('service').map((one) => one.image?.id));
  for (const { spec, image } of queries.services(project)) {
    if (spec.image === undefined || spec.build !== undefined || image?.digest == null) continue;
    const name = { reference: spec.image, platform: spec.platform };
    const tagged = await findTag(parts, name);
    const isPulled = tagged?.ageMs != null && clock.nowMs() - tagged.ageMs >= startedMs;
    if (isPulled && !deployedIds.has(tagged.id))
      await lookups.renew(lookups.managers(), name, { digest: image.digest, chosenMs: clock.nowMs() });
  }
}
