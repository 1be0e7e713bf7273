import {
  checkLogin,
  importImage,
  inspectRemoteImage,
  listImageTags,
  pushImage,
  type RegistryLogin,
  searchImages,
} from '../../api/image-transfers.ts';
import { inspectImage, listImages, pullImages } from '../../api/images.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import {
  familiarName,
  familiarText,
  type ImageReference,
  registryOfServer,
} from '../../base/image-reference.ts';
import { badRequest } from '../../docker/errors.ts';
import { fullName, nameOf } from '../../docker/images/images.ts';
import { loginOf, loginOfHeader } from '../../docker/images/logins.ts';
import { pulledPlatform } from '../../docker/images/platform.ts';
import { layerLines, pullFailure } from '../../docker/images/progress.ts';
import { checkPlatform } from './image-routes.ts';
import {
  type DockerReply,
  type DockerRequest,
  type DockerRoute,
  json,
  jsonStream,
  route,
  started,
} from './route.ts';
import { searchFilters, searchMatcher } from '../../docker/images/filters.ts';

/** Routes that talk to registries. */
export const registryRoutes: readonly DockerRoute[] = [
  route(
    'POST',
    '/images/create',
    async (request) => {
      const { query } = request;
      const from = query.text('fromImage');
      if (from === undefined) return await importArchive(request);
      const name = nameOf(from, query.text('tag'));
      return jsonStream(
        await started(pull(request, name)).catch((error: unknown) =>
          Promise.reject(pullFailure(error, name)),
        ),
      );
    },
    // Registries don't tell a missing repository from a private one.
    { statuses: { ENGINE_PULL_DENIED: 404, ENGINE_IMAGE_PLATFORM: 404 } },
  ),
  route('POST', '/images/{name...}/push', async (request) => {
    const name = nameOf(request.param('name'), request.query.text('tag'));
    return jsonStream(await started(push(request, name)));
  }),
  route('GET', '/images/search', async ({ call, query, headers }) => {
    const matches = searchMatcher(query.filters(searchFilters));
    const term = query.required('term');
    const registry = /^(localhost|[\w-]+[.:][\w.:-]+)\//.exec(term)?.[1] ?? '';
    const login = loginOfHeader(headers['x-registry-auth'], registryOfServer(registry));
    const found = await call(searchImages, {
      body: { term, login, limit: query.integer('limit') || undefined },
    });
    return json(
      found.filter(matches).map(({ name, description, stars, isOfficial }) => ({
        name,
        description,
        star_count: stars,
        is_official: isOfficial,
        is_automated: false,
      })),
    );
  }),
  route(
    'GET',
    '/distribution/{name...}/json',
    async (request) => {
      const name = nameOf(request.param('name'), undefined);
      const body = { name: fullName(name), login: loginFor(request, name) };
      const { mediaType, digest, sizeBytes, platforms } = await request.call(inspectRemoteImage, {
        body,
      });
      return json({
        Descriptor: { mediaType, digest, size: sizeBytes },
        Platforms: platforms.map(({ variant, ...one }) => (variant === '' ? one : { ...one, variant })),
      });
    },
    { statuses: { ENGINE_PULL_DENIED: 401 } },
  ),
  route(
    'POST',
    '/auth',
    async ({ call, settings }) => {
      const body = loginOf(await settings());
      if (body === undefined) throw badRequest('a username and a password are required');
      await call(checkLogin, { body });
      return json({ Status: 'Login Succeeded', IdentityToken: '' });
    },
    { statuses: { ENGINE_PULL_DENIED: 401 } },
  ),
];

function loginFor({ headers }: DockerRequest, { domain }: ImageReference): RegistryLogin | undefined {
  return loginOfHeader(headers['x-registry-auth'], domain);
}

/** A name without a tag stands for all its tags. Nothing is yielded until the registry has the image. */
async function* pull(request: DockerRequest, name: ImageReference): AsyncIterable<object> {
  const { call, events, query } = request;
  const login = loginFor(request, name);
  const isAll = name.tag === undefined && name.digest === undefined;
  const tags = isAll ? await call(listImageTags, { body: { name: familiarName(name), login } }) : null;
  let hasChanged = false;
  for (const one of tags?.map((tag) => ({ ...name, tag })) ?? [name]) {
    const reference = fullName(one);
    const before = await call(inspectImage, { name: reference }).catch((error: unknown) => {
      if (isAppError(error, 'DAEMON_IMAGE_NOT_FOUND')) return null;
      throw error;
    });
    const heading = [{ status: `Pulling from ${one.path}`, id: one.digest ?? one.tag }];
    const images = [{ reference, platform: pulledPlatform(query), policy: 'always' } as const];
    for await (const event of await events(pullImages, { body: { images, logins: login && [login] } }))
      for (const line of layerLines(event)) yield* [...heading.splice(0), line];
    const { Id, RepoDigests } = await call(inspectImage, { name: reference });
    const digests = RepoDigests.filter((each) => each.startsWith(`${familiarName(one)}@`));
    yield* heading;
    yield { status: `Digest: ${one.digest ?? digests.at(-1)?.split('@')[1]}` };
    hasChanged ||= Id !== before?.Id;
  }
  const outcome = hasChanged ? 'Downloaded newer image' : 'Image is up to date';
  yield { status: `Status: ${outcome} for ${familiarText(name)}` };
}

/** A name without a tag stands for all its tags. */
async function* push(request: DockerRequest, name: ImageReference): AsyncIterable<object> {
  const repository = familiarName(name);
  const tags = (await request.call(listImages, {}))
    .flatMap((one) => one.tags)
    .filter(
      (one) => one.startsWith(`${repository}:`) && (name.tag === undefined || one === fullName(name)),
    );
  if (tags.length === 0)
    throw new AppError({
      code: 'DAEMON_IMAGE_NOT_FOUND',
      message: `An image does not exist locally with the tag: ${familiarText(name)}`,
    });
  const body = { login: loginFor(request, name) };
  for (const reference of tags) await checkPlatform(request, reference);
  for (const reference of tags) {
    const events = await request.events(pushImage, { name: reference, body });
    if (reference === tags[0])
      yield { status: `The push refers to repository [${name.domain}/${name.path}]` };
    for await (const event of events) {
      if (event.kind !== 'pushed') yield* layerLines(event);
      else {
        const aux = {
          Tag: reference.slice(repository.length + 1),
          Digest: event.digest,
          Size: event.manifestBytes,
        };
        yield { status: `${aux.Tag}: digest: ${aux.Digest} size: ${aux.Size}` };
        yield { progressDetail: {}, aux };
      }
    }
  }
}

async function importArchive({ call, query, body }: DockerRequest): Promise<DockerReply> {
  const [source, repository] = [query.required('fromSrc'), query.text('repo')];
  const { id } = await call(importImage, {
    name: repository === undefined ? undefined : fullName(nameOf(repository, query.text('tag'))),
    url: source === '-' ? undefined : source,
    platform: query.text('platform'),
    // NOTE: without the password and the query of a URL.
    comment: query.text('message') ?? `Imported from ${source.replace(/(?<=\/\/)[^/]*@|\?.*/g, '')}`,
    changes: query.texts('changes').length === 0 ? undefined : query.texts('changes'),
    body,
  }).catch((error: unknown) => {
    throw isAppError(error, 'ENGINE_IMAGE_PLATFORM') ? badRequest(error.message, error.hint) : error;
  });
  return json({ status: id });
}
