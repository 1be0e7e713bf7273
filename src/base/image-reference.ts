import { parsed, refused } from './parsed.ts';
import type { Parsed } from './parsed.ts';

/** The parts of an image name; `domain` is only '' if `parseReference` got a name without one. */
export type ImageReference = {
  readonly domain: string;
  readonly path: string;
  readonly tag?: string;
  /** `algorithm:hex`. */
  readonly digest?: string;
};

const defaultDomain = 'docker.io';
const legacyDefaultDomain = 'index.docker.io';
const officialPrefix = 'library/';
/** The registry's limit for repository names, and a limit for the whole string, so that matching is fast. */
const pathLengthMax = 255;
const textLengthMax = 4096;

const domainPart = '(?:[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?)';
const host = `(?:${domainPart}(?:\\.${domainPart})*|\\[[a-fA-F0-9:]+\\])`;
const domain = `${host}(?::[0-9]+)?`;
const pathPart = '[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*';
const path = `${pathPart}(?:/${pathPart})*`;
const tagPart = '[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}';
const digestPart = '[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}';
const referencePattern = new RegExp(
  `^(?:(${domain})/)?(${path})(?::(${tagPart}))?(?:@(${digestPart}))?$`,
);
const digestHexLength: Readonly<Record<string, number>> = { sha256: 64, sha384: 96, sha512: 128 };

/**
 * Parses an image name as written, without adding defaults.
 * Source: the grammar of distribution/reference.
 */
export function parseReference(text: string): Parsed<ImageReference> {
  if (text === '') return refused('an image name must not be empty');
  if (text.length > textLengthMax)
    return refused(`invalid image name: longer than ${textLengthMax} characters`);
  const match = referencePattern.exec(text);
  if (match === null) {
    return referencePattern.test(text.toLowerCase())
      ? badName(`'${text}': the repository's name must be lowercase`)
      : badName(`'${text}'`);
  }
  const [, domainText = '', pathText = '', tag, digest] = match;
  if (pathText.length > pathLengthMax)
    return refused(
      `invalid image name: the repository's name must not be longer than ${pathLengthMax} characters`,
    );
  if (digest !== undefined) {
    const bad = digestProblem(digest);
    if (bad !== undefined) return refused(bad, text.indexOf('@') + 1);
  }
  return parsed({
    domain: domainText,
    path: pathText,
    ...(tag === undefined ? {} : { tag }),
    ...(digest === undefined ? {} : { digest }),
  });
}

/**
 * Parses an image name as users write it, and adds the registry: `redis` is `docker.io/library/redis`. Does
 * not add a tag.
 */
export function parseImageName(text: string): Parsed<ImageReference> {
  if (isImageIdText(text))
    return badName(`'${text}': 64 hexadecimal digits are an image's id, not a name`);
  const { domain: domainText, rest } = splitDomain(text);
  const isPrefixAdded = rest.startsWith(officialPrefix) && !text.includes(officialPrefix);
  const [repository = ''] = rest.slice(isPrefixAdded ? officialPrefix.length : 0).split(':', 1);
  if (repository.toLowerCase() !== repository)
    return badName(`'${text}': the repository's name '${repository}' must be lowercase`);
  return parseReference(`${domainText}/${rest}`);
}

/**
 * The reference to pull: `latest` if there is neither a tag nor a digest. With a digest, the tag has no
 * effect and is removed.
 */
export function parsePullReference(text: string): Parsed<ImageReference> {
  const name = parseImageName(text);
  if (!name.ok) return name;
  const { domain: domainText, path: pathText, tag, digest } = name.value;
  if (digest !== undefined) return parsed({ domain: domainText, path: pathText, digest });
  return parsed({ domain: domainText, path: pathText, tag: tag ?? 'latest' });
}

/** Parses an image name or an image ID: 64 hexadecimal digits or a digest. */
export function parseAnyReference(text: string): Parsed<ImageReference | { readonly digest: string }> {
  if (isImageIdText(text)) return parsed({ digest: `sha256:${text}` });
  if (/^[a-z0-9]+(?:[.+_-][a-z0-9]+)*:[a-zA-Z0-9=_-]+$/.test(text) && digestProblem(text) === undefined)
    return parsed({ digest: text });
  return parseImageName(text);
}

export function referenceName(reference: ImageReference): string {
  return reference.domain === '' ? reference.path : `${reference.domain}/${reference.path}`;
}

export function referenceText(reference: ImageReference): string {
  return referenceName(reference) + suffix(reference);
}

/** The short name, without Docker Hub's domain and `library/`. */
export function familiarName(reference: ImageReference): string {
  if (reference.domain !== defaultDomain) return referenceName(reference);
  const rest = reference.path.startsWith(officialPrefix)
    ? reference.path.slice(officialPrefix.length)
    : reference.path;
  return rest.includes('/') ? reference.path : rest;
}

export function familiarText(reference: ImageReference): string {
  return familiarName(reference) + suffix(reference);
}

/** Why a digest is invalid; null if it is valid. */
export function digestProblem(digest: string): string | undefined {
  const colon = digest.indexOf(':');
  const algorithm = digest.slice(0, Math.max(colon, 0));
  const length = Object.hasOwn(digestHexLength, algorithm) ? digestHexLength[algorithm] : undefined;
  if (length === undefined) return `unsupported digest algorithm '${algorithm}'`;
  const hex = digest.slice(colon + 1);
  if (hex.length !== length)
    return `invalid digest: ${algorithm} has ${length} hexadecimal digits, not ${hex.length}`;
  return /^[0-9a-f]+$/.test(hex) ? undefined : 'invalid digest: its digits must be 0-9 and a-f';
}

function suffix(reference: ImageReference): string {
  return (
    (reference.tag === undefined ? '' : `:${reference.tag}`) +
    (reference.digest === undefined ? '' : `@${reference.digest}`)
  );
}

export function isImageIdText(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

function splitDomain(text: string): { readonly domain: string; readonly rest: string } {
  const slash = text.indexOf('/');
  if (slash < 0) return { domain: defaultDomain, rest: officialPrefix + text };
  const first = text.slice(0, slash);
  const after = text.slice(slash + 1);
  // NOTE: the first part is a registry if it can't be a user name on Docker Hub: it contains a dot, a port or
  // a capital letter, or is localhost.
  const isDomain = first === 'localhost' || /[.:]/.test(first) || first.toLowerCase() !== first;
  const domainText = first === legacyDefaultDomain || !isDomain ? defaultDomain : first;
  const rest = isDomain ? after : text;
  return {
    domain: domainText,
    rest: domainText === defaultDomain && !rest.includes('/') ? officialPrefix + rest : rest,
  };
}

/** The registry of a login, whose server may be a URL. Docker Hub has several names, and is the default. */
export function registryOfServer(server: string): string {
  const host = server.replace(/^https?:\/\//, '').split('/')[0] ?? '';
  return ['', 'index.docker.io', 'registry-1.docker.io'].includes(host) ? 'docker.io' : host;
}

/** `nginx:latest` for `docker.io/library/nginx`. An invalid name stays as it is. */
export function familiarPullName(reference: string): string {
  const name = parsePullReference(reference);
  return name.ok ? familiarText(name.value) : reference;
}

function badName(reason: string): Parsed<never> {
  return {
    ok: false,
    message: `invalid image name ${reason}`,
    fact: { kind: 'bad-image-name', reason },
  };
}
