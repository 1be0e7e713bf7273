import { registryDigestOf } from '../../agent/named-image.ts';
import type { RegistryLogin } from '../../api/image-transfers.ts';
import { AppError } from '../../base/app-error.ts';
import { builtImageId, furtherImagesOf } from '../../model/services/borrowed.ts';
import { canonicalRepository } from '../../model/supply-chain/image-policy.ts';
import type { PinnedImage } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import type { Context } from '../context.ts';

export type GateCaller = {
  readonly signal: AbortSignal;
  readonly logins?: readonly RegistryLogin[] | undefined;
};

/** An image that a service runs, mounts, or runs before its start. */
export type ImageUse = {
  readonly serviceName: string;
  readonly spec: Service;
  /** Its place in the service: `image`, `volumes[0].source`. */
  readonly key: string;
  readonly reference: string;
  readonly platform: string | undefined;
  /** null: nothing says yet which image the reference is. */
  readonly pin: PinnedImage | null;
};

/** `pin`: that of its own image. The others only have one if the definition names their IDs. */
export function usesOf(serviceName: string, spec: Service, pin: PinnedImage | null): ImageUse[] {
  const { image, platform } = spec;
  const own = image === undefined ? [] : [{ key: 'image', reference: image, platform, pin }];
  const further = furtherImagesOf(spec).map(({ key, reference }) => {
    const id = builtImageId(spec, reference);
    return { key, reference, platform: undefined, pin: id === null ? null : { id, digest: null } };
  });
  return [...own, ...further].map((one) => ({ ...one, serviceName, spec }));
}

/** What the reference is on this node, or else in the deployed service. */
export async function knownPinOf(
  { engine }: Pick<Context, 'engine'>,
  { reference }: ImageUse,
  deployed: Service | undefined,
): Promise<PinnedImage | null> {
  const image = await engine.images.get(reference);
  if (image !== null) return { id: image.id, digest: registryDigestOf(image, reference) };
  const had = (deployed === undefined ? [] : furtherImagesOf(deployed)).find((one) =>
    one.reference.startsWith(`${reference}@`),
  );
  return had === undefined ? null : digestPin(had.reference);
}

/** As `TagLookups` pins an image whose ID no manager has seen. In: a name with a digest. */
export function digestPin(name: string): PinnedImage {
  const [named = '', digest = ''] = name.split('@');
  return { id: `manifest:${digest}`, digest: `${named.replace(/:[^:/]*$/, '')}@${digest}` };
}

export function hasImageId(pin: PinnedImage): boolean {
  return !pin.id.startsWith('manifest:');
}

/** NOTE: `db` may be a name, or the start of an ID. */
export function isById({ reference, pin }: ImageUse): boolean {
  if (pin === null) return /^(?:sha256:[0-9a-f]+|[0-9a-f]{12,})$/.test(reference);
  return pin.id.startsWith(reference.startsWith('sha256:') ? reference : `sha256:${reference}`);
}

/**
 * The names whose policies apply, each with its canonical repository. For an ID, these are all that the image has.
 * Errors: DAEMON_IMAGE_NOT_FOUND.
 */
export async function namesOf(
  { engine }: Pick<Context, 'engine'>,
  use: ImageUse,
): Promise<{ readonly name: string; readonly repository: string }[]> {
  const named = (name: string): { name: string; repository: string } => ({
    name,
    repository: canonicalRepository(name) ?? '',
  });
  const image = await engine.images.get(use.pin?.id ?? use.reference);
  const names = [...(image?.tags ?? []), ...(image?.repoDigests ?? [])].map(named);
  if (!isById(use)) {
    const own = named(use.reference);
    // A definition can give any ID with any name.
    const isMisnamed = use.key !== 'image' && !names.some((one) => one.repository === own.repository);
    return isMisnamed ? [own, ...names] : [own];
  }
  if (image === null)
    throw new AppError({
      code: 'DAEMON_IMAGE_NOT_FOUND',
      message: `no such image: ${use.reference}; the manager needs it to tell which policy applies`,
      fact: { kind: 'not-pulled' },
      hint: 'use the name of the image instead of its ID',
    });
  return names.length === 0 ? [{ name: use.reference, repository: '' }] : names;
}

/** The service with an image that it mounts or runs first under a reference that can't move. */
export function withFixedReference(spec: Service, use: ImageUse, pin: PinnedImage): Service {
  const { reference } = use;
  const isFixed = reference.includes('@') || builtImageId(spec, reference) !== null;
  const digest = pin.digest?.split('@')[1];
  const fixed = isById(use) ? pin.id : digest === undefined ? reference : `${reference}@${digest}`;
  if (isFixed || fixed === reference) return spec;
  const { volumes, pre_start: steps } = spec;
  return {
    ...spec,
    ...(volumes && {
      volumes: volumes.map((one, index) =>
        use.key === `volumes[${index}].source` ? { ...one, source: fixed } : one,
      ),
    }),
    ...(steps && {
      pre_start: steps.map((one, index) =>
        use.key === `pre_start[${index}].image` ? { ...one, image: fixed } : one,
      ),
    }),
  };
}
