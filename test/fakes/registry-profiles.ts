import type { IncomingMessage, ServerResponse } from 'node:http';
import { startFakeRegistry } from './registry.ts';
import type { FakeRegistry } from './registry.ts';

/**
 * How a registry differs from the others. Written from its documentation and public bug reports; none was
 * compared with the real service.
 */
export type Profile = {
  readonly user: string;
  /** A repository name of the usual depth. */
  readonly repository: string;
  /** null: the password itself is sent with every request. */
  readonly tokens: {
    readonly path: string;
    readonly service: string;
    readonly isOnOwnHost: boolean;
    /** The status for a wrong password. */
    readonly wrongLogin: number;
    /** Whether access that is not granted fails the request for a token, or is just missing from it. */
    readonly refusesScopes: boolean;
  } | null;
  /** The status for an account that lacks the permission. */
  readonly forbidden: number;
  /** Whether blobs are downloaded from a signed URL of another host, which refuses a second authorization. */
  readonly hasStorage: boolean;
  readonly patchStatus: number;
  /** What happens to the rest of an interrupted upload. */
  readonly resuming: 'works' | 'refused' | 'stale-range';
  /** The response to a push that would move an immutable tag. */
  readonly immutableStatus: number;
};

const usual = {
  forbidden: 401,
  hasStorage: true,
  patchStatus: 202,
  resuming: 'works',
  immutableStatus: 400,
} as const;
const usualTokens = { path: '/token', isOnOwnHost: false, wrongLogin: 401, refusesScopes: false };

export const profiles = {
  'Docker Hub': {
    ...usual,
    user: 'me',
    repository: 'me/app',
    tokens: { ...usualTokens, service: 'registry.docker.io', isOnOwnHost: true },
  },
  GHCR: {
    ...usual,
    user: 'me',
    repository: 'owner/app',
    forbidden: 403,
    resuming: 'refused',
    tokens: { ...usualTokens, service: 'ghcr.io', wrongLogin: 403, refusesScopes: true },
  },
  ECR: {
    ...usual,
    user: 'AWS',
    repository: 'app',
    forbidden: 403,
    patchStatus: 201,
    resuming: 'stale-range',
    tokens: null,
  },
  GitLab: {
    ...usual,
    user: 'gitlab+deploy-token-1',
    repository: 'group/subgroup/project/app',
    tokens: { ...usualTokens, path: '/jwt/auth', service: 'container_registry', isOnOwnHost: true },
  },
  Harbor: {
    ...usual,
    user: 'robot$project+ci',
    repository: 'project/app',
    hasStorage: false,
    immutableStatus: 412,
    tokens: { ...usualTokens, path: '/service/token', service: 'harbor-registry' },
  },
  'Artifact Registry': {
    ...usual,
    user: 'oauth2accesstoken',
    repository: 'project/repository/app',
    forbidden: 403,
    resuming: 'refused',
    tokens: { ...usualTokens, path: '/v2/token', service: '', refusesScopes: true },
  },
} satisfies Record<string, Profile>;

export type ProfiledRegistry = FakeRegistry & {
  /** The token service and the storage, if they have a host of their own. */
  readonly other: FakeRegistry;
  password: string;
  /** What the account may do, as `repository:action`. */
  readonly rights: Set<string>;
  /** Tokens with what they permit; clearing them is their expiry. */
  readonly tokens: Map<string, readonly string[]>;
  /** Each GET of a manifest uses one. */
  pullsLeft: number;
  hasImmutableTags: boolean;
};

export async function startRegistryLike(profile: Profile): Promise<ProfiledRegistry> {
  const [own, other] = [await startFakeRegistry(), await startFakeRegistry()];
  const { close } = own;
  const registry: ProfiledRegistry = Object.assign(own, {
    other,
    patchStatus: profile.patchStatus,
    password: 'first:pass word',
    rights: new Set([`${profile.repository}:pull`, `${profile.repository}:push`]),
    tokens: new Map(),
    pullsLeft: Number.POSITIVE_INFINITY,
    hasImmutableTags: false,
    close: () => close().then(other.close),
  });
  /** `repository@digest`: a blob is only found where it was sent to. */
  const linked = new Set<string>();
  const exchange = (request: IncomingMessage, response: ServerResponse): Exchange => ({
    profile,
    registry,
    linked,
    request,
    response,
    url: new URL(request.url ?? '', own.url),
  });
  own.profile = (request, response) => {
    const one = exchange(request, response);
    return issuesToken(one) || refusesAccess(one) || differs(one);
  };
  other.profile = (request, response) => {
    const one = exchange(request, response);
    if (issuesToken(one)) return true;
    if (request.headers.authorization !== undefined || request.method !== 'GET')
      return fail(one, 400, 'only one way of authorization is allowed');
    response.end(own.blobs.get(one.url.pathname.slice(1)));
    return true;
  };
  return registry;
}

type Exchange = {
  readonly profile: Profile;
  readonly registry: ProfiledRegistry;
  readonly linked: Set<string>;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly url: URL;
};

function fail({ response }: Exchange, status: number, message: string): true {
  response.writeHead(status).end(JSON.stringify({ errors: [{ code: 'DENIED', message }] }));
  return true;
}

function isLoggedIn({ profile, registry, request }: Exchange): boolean {
  return request.headers.authorization === `Basic ${btoa(`${profile.user}:${registry.password}`)}`;
}

function partsOf(url: URL): { name: string; kind: string; target: string } {
  const [, name = '', kind = '', target = ''] =
    /^\/v2\/(.+?)\/(manifests|blobs\/uploads|blobs)\/([^/]*)$/.exec(url.pathname) ?? [];
  return { name, kind, target };
}

function issuesToken(one: Exchange): boolean {
  const {
    profile: { tokens },
    registry,
    request,
    response,
    url,
  } = one;
  if (url.pathname !== tokens?.path) return false;
  if ((url.searchParams.get('service') ?? '') !== tokens.service)
    return fail(one, 404, 'unknown service');
  if (request.headers.authorization !== undefined && !isLoggedIn(one))
    return fail(one, tokens.wrongLogin, 'the password is wrong or too old');
  const asked = url.searchParams.getAll('scope').flatMap((scope) => {
    const [, name, actions = ''] = scope.split(':');
    return actions.split(',').map((action) => `${name}:${action}`);
  });
  const granted = asked.filter((right) => isLoggedIn(one) && registry.rights.has(right));
  if (tokens.refusesScopes && granted.length < asked.length) return fail(one, 403, 'no permission');
  const token = crypto.randomUUID();
  registry.tokens.set(token, granted);
  response.end(JSON.stringify({ token, expires_in: 300 }));
  return true;
}

function refusesAccess(one: Exchange): boolean {
  const { profile, registry, request, response, url } = one;
  const { tokens } = profile;
  const { name, kind } = partsOf(url);
  const isRead = kind !== 'blobs/uploads' && ['GET', 'HEAD'].includes(request.method ?? '');
  const given = request.headers.authorization ?? '';
  if (tokens === null && given !== '' && !isLoggedIn(one))
    return fail(one, 403, 'the password is wrong or too old');
  const rights =
    tokens === null
      ? given === ''
        ? undefined
        : [...registry.rights]
      : registry.tokens.get(given.replace('Bearer ', ''));
  const from = url.searchParams.get('from');
  const needed =
    name === ''
      ? []
      : [`${name}:${isRead ? 'pull' : 'push'}`, ...(from === null ? [] : [`${from}:pull`])];
  if (rights !== undefined && needed.every((right) => rights.includes(right))) return false;
  const realm = `${tokens?.isOnOwnHost === true ? registry.other.url : registry.url}${tokens?.path}`;
  // For /v2/ itself, GHCR names a repository that does not exist.
  const scope = `repository:${name || 'user/image'}:${isRead ? 'pull' : 'pull,push'}`;
  response.setHeader(
    'www-authenticate',
    tokens === null
      ? `Basic realm="${registry.url}/",service="ecr.amazonaws.com"`
      : `Bearer realm="${realm}",service="${tokens.service}",scope="${scope}"`,
  );
  return rights === undefined
    ? fail(one, 401, 'authentication required')
    : fail(one, profile.forbidden, 'no permission');
}

function differs(one: Exchange): boolean {
  const { profile, registry, linked, request, response, url } = one;
  const { name, kind, target } = partsOf(url);
  const sent = url.searchParams.get('digest') ?? url.searchParams.get('mount');
  if (sent !== null)
    response.once('finish', () => response.statusCode === 201 && linked.add(`${name}@${sent}`));
  switch (`${request.method} ${kind}`) {
    case 'GET manifests':
      registry.pullsLeft -= 1;
      return registry.pullsLeft < 0 && fail(one, 429, 'too many pulls');
    case 'PUT manifests':
      return (
        registry.hasImmutableTags &&
        registry.manifests.has(`${name}:${target}`) &&
        fail(one, profile.immutableStatus, 'the tag is immutable')
      );
    case 'HEAD blobs':
      return !linked.has(`${name}@${target}`) && fail(one, 404, 'blob unknown');
    case 'GET blobs':
      if (profile.hasStorage)
        response.writeHead(307, { location: `${registry.other.url}/${target}?signature=1` }).end();
      return profile.hasStorage;
    case 'GET blobs/uploads':
      if (profile.resuming === 'stale-range') response.writeHead(204, { range: '0-99' }).end();
      return profile.resuming === 'stale-range';
    case 'PATCH blobs/uploads':
      return (
        profile.resuming === 'refused' &&
        request.headers['content-range'] !== undefined &&
        fail(one, 416, 'no chunks')
      );
    default:
      return false;
  }
}

/** Lists the manifests that have a subject, one on each page. Source: OCI distribution-spec, "Listing Referrers". */
export function withReferrersApi(registry: FakeRegistry): void {
  registry.profile = (request, response) => {
    const url = new URL(request.url ?? '', registry.url);
    const [, name, subject] = /^\/v2\/(.+)\/referrers\/(.+)$/.exec(url.pathname) ?? [];
    if (subject === undefined) return false;
    const all = [...registry.manifests].flatMap(([key, { type, body }]) => {
      const { subject: own, artifactType, annotations } = JSON.parse(body.toString());
      if (!key.startsWith(`${name}:sha256:`) || own?.digest !== subject) return [];
      return {
        mediaType: type,
        digest: key.slice(`${name}:`.length),
        size: body.length,
        artifactType,
        annotations,
      };
    });
    // NOTE: cosign only reads the first page.
    const isPaged = !/cosign|go-containerregistry/.test(request.headers['user-agent'] ?? '');
    const page = Number(url.searchParams.get('page') ?? 0);
    const next =
      isPaged && page + 1 < all.length ? { link: `<${url.pathname}?page=${page + 1}>; rel="next"` } : {};
    const mediaType = 'application/vnd.oci.image.index.v1+json';
    const manifests = isPaged ? all.slice(page, page + 1) : all;
    response
      .writeHead(200, { 'content-type': mediaType, ...next })
      .end(JSON.stringify({ schemaVersion: 2, mediaType, manifests }));
    return true;
  };
}
