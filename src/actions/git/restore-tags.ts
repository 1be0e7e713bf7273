import type { RegistryLogin } from '../../api/image-transfers.ts';
import { newestPin } from '../../model/services/references.ts';
import type { ImageName } from '../images/node-tags.ts';
import { type LookupParts, TagLookups } from '../projects/tag-lookups.ts';

/** What is known about a run that has pulled the images of its services. */
export type Pulling = { readonly startedMs: number; readonly logins: readonly RegistryLogin[] };

/** A manager may have to pull the former image, and the run doesn't wait for that. */
const waitMsMax = 10_000;

/**
 * Moves the tags that a failed run has pulled back to the images that are deployed. Otherwise, each later run would
 * take the images of the failed one.
 */
export async function restoreTags(
  parts: LookupParts,
  project: string,
  { startedMs, logins, signal }: Pulling & { readonly signal: AbortSignal },
): Promise<void> {
  const { queries, clock, nodeId } = parts;
  const lookups = new TagLookups(parts, { logins, signal });
  const restore = async (name: ImageName): Promise<void> => {
    // Other applications share the tag, and must not return to an older image than theirs.
    const pins = queries
      .all('service')
      .flatMap(({ spec, image }) => (spec.image === name.reference ? (image ?? []) : []));
    const [tagged, digest] = [await lookups.onNode(nodeId, name), newestPin(pins)?.digest];
    const hasMoved = tagged?.ageMs != null && clock.nowMs() - tagged.ageMs >= startedMs;
    if (hasMoved && digest != null && pins.every((one) => one.id !== tagged.id))
      await lookups.renew(lookups.managers(), name, { digest, chosenMs: clock.nowMs() });
  };
  const names = queries
    .services(project)
    .flatMap(({ spec: { image: reference, platform, build } }) =>
      reference === undefined || build !== undefined ? [] : { reference, platform },
    );
  const late = Promise.withResolvers<void>();
  const cancel = clock.after(waitMsMax, late.resolve);
  await Promise.race([Promise.allSettled(names.map(restore)), late.promise]);
  cancel();
}
