import type { RegistryLogin } from '../../api/image-transfers.ts';
import { nullIfRefused } from '../../base/app-error.ts';
import { familiarPullName } from '../../base/image-reference.ts';
import type { ImageInfo } from '../../model/container.ts';
import { parsePlatform, platformMatches } from '../../engine/image/platform.ts';
import { furtherImagesOf } from '../../model/services/borrowed.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';
import { homeProjectOf, ownerOfImage, repositoryOf } from '../../model/confine/names.ts';
import { isPermitted, type Permit } from '../../model/confine/permits.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { CredentialSource } from '../../os/registry-credentials.ts';
import type { Lacking } from './reach.ts';
import type { Context } from '../context.ts';
import { credentialsOf } from '../images/image-transfers.ts';
import { knownProjects, permitsOf, projectOfService } from './holdings.ts';
import { Reach } from './reach.ts';

type Parts = Pick<Context, 'queries' | 'engine' | 'manager'>;

/** How the caller reaches registries. */
export type Asking = {
  readonly credentials: CredentialSource | undefined;
  readonly signal: AbortSignal;
};

export function askingWith(logins: readonly RegistryLogin[] | undefined, signal: AbortSignal): Asking {
  return { credentials: credentialsOf(logins ?? []), signal };
}

type Use = { readonly service: ServiceObject; readonly reference: string; readonly isOwn: boolean };

/**
 * What the deployers of some projects may do with the images of a node, which all projects share. Each function returns
 * the permit that is missing, or null.
 */
export class ImageReach {
  readonly #parts: Parts;
  readonly #own: readonly string[];
  readonly #projects: readonly string[];
  readonly #permits: readonly Permit[];
  readonly #uses: ReadonlyMap<string | null, readonly Use[]>;

  constructor(parts: Parts, projects: readonly string[]) {
    this.#parts = parts;
    this.#own = projects.map(homeProjectOf);
    this.#projects = [...projects, ...knownProjects(parts)];
    this.#permits = this.#own.flatMap((one) => permitsOf(parts, one));
    const uses = parts.queries.all('service').flatMap((service) =>
      [service.spec.image ?? [], furtherImagesOf(service.spec).map((one) => one.reference)]
        .flat()
        .map((reference) => ({
          service,
          reference: familiarPullName(reference),
          isOwn: this.#isOwn(projectOfService(service)),
        })),
    );
    this.#uses = Map.groupBy(uses, (one) => repositoryOf(one.reference));
  }

  /** Giving the name to an image, or removing it. A free name won't do: somebody else could deploy it tomorrow. */
  toName(reference: string): Lacking | null {
    const permit = this.#unpermitted('tag', reference);
    const other = this.#usesOf(reference).find(
      (one) => !one.isOwn && one.service.spec.build !== undefined,
    );
    if (permit !== null && other !== undefined) return { ...permit, isBuiltByOther: true };
    if (permit === null || !this.#isOwn(ownerOfImage(reference, this.#projects))) return permit;
    const isTaken = ({ service, isOwn }: Use): boolean =>
      !isOwn ||
      new Reach(this.#parts, projectOfService(service) ?? '').excessOfService(service).length > 0;
    return this.#usesOf(reference).some(isTaken) ? permit : null;
  }

  /** Running it, building on it, or reading it. */
  async toUse(reference: string, asking: Asking): Promise<Permit | null> {
    const here = await this.#parts.engine.images.get(reference).catch(nullIfRefused);
    const names = here === null ? [] : [...here.tags, ...here.repoDigests];
    const isByName = names.some((one) => repositoryOf(one) === repositoryOf(reference));
    if (isByName || (here === null && !/^(?:sha256:)?[\da-f]+$/.test(reference)))
      return this.#toUseName(reference, here, asking);
    // An ID is as good as any name of its image. One that this node lacks could be of any image on another node.
    if (this.#isOwn(here?.config.labels[projectLabel] ?? null)) return null;
    for (const name of names) if ((await this.#toUseName(name, here, asking)) === null) return null;
    const permit = { kind: 'image', value: reference } as const;
    return isPermitted(this.#permits, permit) ? null : permit;
  }

  /** Pulling it although it is here, which may move the name for other projects. */
  async toPull(
    { reference, platform }: { readonly reference: string; readonly platform?: string | undefined },
    { isForced, ...asking }: Asking & { readonly isForced: boolean },
  ): Promise<Permit | null> {
    const permit = this.#unpermitted('tag', reference);
    if (permit === null || reference.includes('@') || this.#usesOf(reference).every((one) => one.isOwn))
      return null;
    const { images } = this.#parts.engine;
    const here = await images.get(reference);
    if (here === null) return null;
    if (platform !== undefined && !platformMatches({ ...here, variant: '' }, parsePlatform(platform)))
      return permit;
    if (!isForced) return null;
    // If the registry doesn't answer, the pull fails, too.
    const found = await images.probe({ reference, ...asking }).catch(nullIfRefused);
    return found === null || found.id === here.id ? null : permit;
  }

  async #toUseName(reference: string, here: ImageInfo | null, asking: Asking): Promise<Permit | null> {
    const permit = this.#unpermitted('image', reference);
    if (permit === null || this.#usesOf(reference).some((one) => one.isOwn)) return null;
    const others = (this.#uses.get(repositoryOf(reference)) ?? []).filter((one) => !one.isOwn);
    const builder = here?.config.labels[projectLabel] ?? '';
    // The application that has built the image keeps its name after `down`.
    const builders = builder !== '' && here?.repoDigests.length === 0 ? [builder] : [];
    const owner = ownerOfImage(reference, [...this.#projects, ...builders]);
    const isOfOther =
      (owner !== null && !this.#isOwn(owner)) ||
      (!this.#isOwn(builder) && this.#projects.includes(builder)) ||
      others.some(({ service }) => service.spec.build !== undefined);
    if (!isOfOther && others.length === 0) return null;
    // No registry has it. Unless a project has made it, an admin has loaded it for everybody.
    if (here !== null && here.repoDigests.length === 0) return isOfOther ? permit : null;
    const pinned = await this.#parts.engine.images
      .pin({ reference, ...asking, withoutNodeLogins: true })
      .catch(nullIfRefused);
    return pinned === null ? permit : null;
  }

  #usesOf(reference: string): Use[] {
    const name = familiarPullName(reference);
    return (this.#uses.get(repositoryOf(reference)) ?? []).filter((one) => one.reference === name);
  }

  #isOwn(projectName: string | null): boolean {
    return projectName !== null && this.#own.includes(homeProjectOf(projectName));
  }

  #unpermitted(kind: 'image' | 'tag', reference: string): Permit | null {
    const permit = { kind, value: repositoryOf(reference) ?? reference };
    const isGiven = [permit, { kind, value: familiarPullName(reference) }].some((one) =>
      isPermitted(this.#permits, one),
    );
    return isGiven ? null : permit;
  }
}
