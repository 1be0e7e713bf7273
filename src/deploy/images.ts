import { pushImage } from '../api/image-transfers.ts';
import { inspectImage, pullImages, type WantedImage } from '../api/images.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { repositoryOf } from '../model/confine/names.ts';
import type { ChangeEvent } from '../model/progress.ts';
import type { Project, Service } from '../model/project.ts';
import { contextServices, furtherImagesOf } from '../model/services/borrowed.ts';
import { imageNameOf } from '../model/services/names.ts';
import { type PullPolicy, pullPolicyOf } from '../model/services/pull-policy.ts';
import type { Access } from './access.ts';
import type { Reporting } from './events.ts';

/** The project with the names of its built images. NOTE: the pull policy keeps the daemon from pulling them. */
export function withBuiltNames(project: Project): Project {
  const services = Object.entries(project.services).map(([name, service]): [string, Service] => [
    name,
    service.build === undefined
      ? service
      : { ...service, image: imageNameOf(project, name), pull_policy: 'build' },
  ]);
  return { ...project, services: Object.fromEntries(services) };
}

/**
 * Takes `build` from the services whose image comes from a registry, so that its tag is looked up again, as in Swarm.
 * An image that was built here stays. With `isPulling`, a missing image is pulled first, and only built if that fails.
 */
export async function* withoutPulledBuilds(
  project: Project,
  isPulling: boolean,
  access: Access,
): Reporting<Project> {
  const services = { ...project.services };
  const warnings: string[] = [];
  const decide = async ([name, whole]: readonly [string, Service]): Promise<void> => {
    const { build, ...service } = whole;
    const { image, platform } = service;
    if (build === undefined || image === undefined || needsBuild(project, name)) return;
    const found = await imageOnServer(image, access);
    if (found !== null && !isOnlyOnServer(image, found)) services[name] = service;
    if (found !== null || !isPulling || image === '') return;
    const error = await errorOfPull({ reference: image, platform, policy: 'always' }, access);
    services[name] = error === null ? service : { ...whole, pull_policy: 'build' };
    // Docker Hub denies access to a plain name such as `web`, which is only meant for this cluster.
    if (error !== null && error.code !== 'ENGINE_PULL_NOT_FOUND' && image.includes('/'))
      warnings.push(
        `${error.code}: service ${name} is built from your files: ` +
          `${error.message} (to deploy the registry's image later, first: flotilla pull ${image})`,
      );
  };
  await Promise.all(Object.entries(project.services).map(decide));
  for (const message of warnings.sort()) yield { kind: 'warning', message };
  return { ...project, services };
}

/** Whether a service has to keep `build`: a policy forbids pulling its image, or another service refers to it. */
function needsBuild(project: Project, name: string): boolean {
  return Object.entries(project.services).some(
    ([other, one]) =>
      (one.image === project.services[name]?.image && /^(?:build|never)$/.test(one.pull_policy ?? '')) ||
      contextServices(project, other).includes(name) ||
      furtherImagesOf(one).some(({ reference }) => reference === name),
  );
}

/**
 * Whether the image of a service with a `build:` has to be built. A missing image is pulled if the service names
 * one, and built if no registry has it. Errors: CLI_IMAGE_MISSING if it may not be built.
 */
export async function isToBuild(
  service: Service,
  {
    image,
    policy,
    mayBuild,
  }: { readonly image: string; readonly policy: PullPolicy; readonly mayBuild: boolean },
  access: Access,
): Promise<boolean> {
  if (policy === 'build') return true;
  const mayPull = (service.image ?? '') !== '' && policy !== 'never';
  const isRenewed = mayPull && policy === 'always';
  if (!isRenewed && (await imageOnServer(image, access)) !== null) return false;
  if (
    mayPull &&
    (await errorOfPull({ reference: image, platform: service.platform, policy: 'always' }, access)) ===
      null
  )
    return false;
  if (mayBuild) return true;
  if (isRenewed && (await imageOnServer(image, access)) !== null) return false;
  throw new AppError({
    code: 'CLI_IMAGE_MISSING',
    message: `the image ${image} is not on this machine, and --no-build prevents building it`,
    hint: 'remove the flag, or run `flotilla compose build` first',
  });
}

/** The images that `compose pull` pulls for these services. */
export function imagesToPull(services: readonly Service[], policy: 'always' | 'missing'): WantedImage[] {
  return services.flatMap((service): WantedImage[] => {
    const { image: reference, platform } = service;
    if (reference === undefined) return [];
    if (pullPolicyOf(service, { build: false }) === 'never')
      return [{ reference, platform, policy: 'never' }];
    // As in Docker Compose, a service's own policy keeps an image, unless its tag is `latest`.
    const isKept =
      /^(?:missing|if_not_present)$/.test(service.pull_policy ?? '') &&
      /:(?!latest$)[^/]+$/.test(reference);
    return [{ reference, platform, policy: isKept ? 'missing' : policy }];
  });
}

export async function* pullWithLogins(
  wanted: { readonly images: readonly WantedImage[]; readonly ignoreFailures?: boolean },
  { client, logins, signal }: Access,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const references = wanted.images.map((one) => one.reference);
  const body = { ...wanted, logins: await logins?.(references, 'pull') };
  yield* client.events(pullImages, { body }, signal);
}

export type Pushed = { readonly digest: string; readonly manifestBytes: number };

export async function* pushWithLogin(
  name: string,
  { client, logins, signal }: Access,
  onPushed?: (pushed: Pushed) => void,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const [login] = (await logins?.([name], 'push', signal)) ?? [];
  for await (const event of client.events(pushImage, { name, body: { login } }, signal)) {
    if (event.kind === 'pushed') onPushed?.(event);
    else yield event;
  }
}

type ServerImage = { readonly Id: string; readonly RepoDigests: readonly string[] };

export async function imageOnServer(
  name: string,
  { client, signal }: Access,
): Promise<ServerImage | null> {
  try {
    return await client.call(inspectImage, { name }, signal);
  } catch (error) {
    if (isAppError(error, 'DAEMON_IMAGE_NOT_FOUND')) return null;
    throw error;
  }
}

/** Whether an image was built or loaded on the server, so that no registry has to know it. */
export function isOnlyOnServer(tag: string, image: ServerImage | null): boolean {
  return image !== null && !image.RepoDigests.some((one) => repositoryOf(one) === repositoryOf(tag));
}

/** Pulls an image that can also be built. Returns why that has failed, or null. */
async function errorOfPull(image: WantedImage, access: Access): Promise<AppError | null> {
  try {
    for await (const _ of pullWithLogins({ images: [image] }, access));
    return null;
  } catch (error) {
    if (isAppError(error) && error.code.startsWith('ENGINE_')) return error;
    throw error;
  }
}
