import { mapOf, number, object, optional, text } from '../base/shape.ts';
import { type Collection, collection } from './record.ts';

export type BasePin = {
  /** `REPOSITORY@DIGEST`. Without it, builds take the node's image. */
  readonly pin?: string | undefined;
  /** When the registry was last asked. */
  readonly askedMs: number;
  /** For a tag of the user: the image that had it on the server at that time. */
  readonly taggedId?: string | undefined;
};

/** By tag: the images that the builds of one application start from. */
export type BaseImages = Readonly<Record<string, BasePin>>;

/** By application. */
export const baseImageRecords: Collection<BaseImages> = collection(
  'base-images',
  mapOf(object({ pin: optional(text), askedMs: number, taggedId: optional(text) })),
);

/** In a `build` section: its bases get their fixes, if their tags name a Debian release. */
export const renewBasesKey = 'x-renew-bases';

const renewalMs = 24 * 60 * 60_000;

export function namesDebianRelease(tag: string): boolean {
  return /:[^/]*\b(?:bullseye|bookworm|trixie)\b[^/]*$/.test(tag);
}

export function isRenewalDue(known: BasePin | undefined, nowMs: number): boolean {
  return known === undefined || Math.abs(nowMs - known.askedMs) >= renewalMs;
}

/** Keeps the former images for another day after a failed run, so that a bad base doesn't hold up a correction. */
export function basesAfterFailure(former: BaseImages, tried: BaseImages): BaseImages {
  return Object.fromEntries(
    Object.entries(former).map(([tag, one]) => [tag, { ...one, askedMs: (tried[tag] ?? one).askedMs }]),
  );
}
