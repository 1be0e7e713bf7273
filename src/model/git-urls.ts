import { type Parsed, parsed, refused } from '../base/parsed.ts';

export type GitRemote = {
  readonly kind: 'http' | 'ssh' | 'git';
  readonly host: string;
  readonly server: string;
};

/** Only URLs of servers: paths and `file://` are the host's, and other transports run programs. */
export function parseGitUrl(text: string): Parsed<GitRemote> {
  const short = /^(\w[\w.-]*@[a-z\d][a-z\d.-]*):(?![:-])(.+)$/i.exec(text);
  const url = URL.parse(short === null ? text : `ssh://${short[1]}/${short[2]}`);
  const kind = ({ 'http:': 'http', 'https:': 'http', 'ssh:': 'ssh', 'git:': 'git' } as const)[
    url?.protocol ?? ''
  ];
  // NOTE: git and this parser must agree on the host.
  const isPlain = short !== null || /^[a-z]+:\/\/(?:[^/@\\?#]*@)?[\w[][\w.:[\]-]*\//.test(text);
  if (url === null || kind === undefined || !isPlain || !/^[!-~]{1,2000}$/.test(text))
    return refused(
      'it is not the URL of a repository on a server, such as https://example.com/team/shop.git',
    );
  if (url.password !== '' || (kind !== 'ssh' && url.username !== ''))
    return refused('it contains a login: give that with --token-file');
  return parsed({ kind, host: url.hostname.toLowerCase(), server: `${url.protocol}//${url.host}` });
}

/** The address of a repository in a browser. For an ssh URL, that is a guess. null: the URL is invalid. */
export function webPageOf(url: string): string | null {
  const remote = parseGitUrl(url);
  if (!remote.ok) return null;
  const { kind, host, server } = remote.value;
  const path = partsOf(url).path.replace(/(?:\.git)?\/*$/, '');
  return `${kind === 'http' ? server : `https://${host}`}/${path}`;
}

/** The URL of a submodule; one that begins with a dot is relative to that of its repository. */
export function submoduleUrl(parent: string, given: string): string {
  if (!/^\.\.?\//.test(given)) return given;
  const { server, path } = partsOf(parent);
  const parts = path.split('/').filter((one) => one !== '');
  for (const part of given.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '.' && part !== '') parts.push(part);
  }
  return `${server}${parts.join('/')}`;
}

/**
 * Where a submodule is fetched from. On the repository's host, it gets the repository's protocol, for which there are
 * credentials. Another server gets none, so ssh becomes https there. In: two valid URLs.
 */
export function submoduleSource(
  repository: string,
  submodule: string,
): { readonly url: string; readonly isElsewhere: boolean } {
  const [own, other] = [parseGitUrl(repository), parseGitUrl(submodule)];
  if (!own.ok || !other.ok) return { url: submodule, isElsewhere: true };
  if (own.value.server === other.value.server) return { url: submodule, isElsewhere: false };
  const { path } = partsOf(submodule);
  const protocolOf = ({ server }: GitRemote): string | undefined => server.split(':')[0];
  if (own.value.host === other.value.host && protocolOf(own.value) !== protocolOf(other.value))
    return { url: `${partsOf(repository).server}${path}`, isElsewhere: false };
  return {
    url: other.value.kind === 'ssh' ? `https://${other.value.host}/${path}` : submodule,
    isElsewhere: true,
  };
}

function partsOf(url: string): { readonly server: string; readonly path: string } {
  const [, server = '', path = ''] = /^([a-z]+:\/\/[^/]+\/|[^:]+:\/?)(.*)$/.exec(url) ?? [];
  return { server, path };
}
