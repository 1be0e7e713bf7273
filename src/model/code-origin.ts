import { listOf, object, optional, type Shape, textLike } from '../base/shape.ts';

/**
 * The repository that code has come from. `remotes`: the digests of their addresses, which may contain passwords.
 * `roots`: the first commits of its history; a shallow clone knows none. `dir`: the application's directory in it.
 */
export type CodeOrigin = Readonly<Record<'remotes' | 'roots', readonly string[]>> & {
  readonly dir?: string | undefined;
};
type HashList = 'remotes' | 'roots';

const hashes = listOf(textLike('a hash', /^[0-9a-f]{40,64}$/));
export const codeOrigin: Shape<CodeOrigin> = object({
  remotes: hashes,
  roots: hashes,
  dir: optional(textLike('a directory', /^[\s\S]{0,4096}$/)),
});

export const unknownOrigin: CodeOrigin = { remotes: [], roots: [] };

const hashesMax = 20;

/** Whether the code has no remote and no commit, or nobody has noted them. */
export function isUnknownOrigin({ remotes, roots }: CodeOrigin): boolean {
  return remotes.length + roots.length === 0;
}

/** Two repositories are only unrelated if both have remotes and a history, and they share none of them. */
export function relationOf(one: CodeOrigin, other: CodeOrigin): 'related' | 'unrelated' | 'unknown' {
  const shares = (key: HashList): boolean => one[key].some((hash) => other[key].includes(hash));
  if (shares('remotes') || shares('roots')) return 'related';
  const isKnown = [one, other].every(({ remotes, roots }) => remotes.length > 0 && roots.length > 0);
  return isKnown ? 'unrelated' : 'unknown';
}

/** What is known after a deployment. A fork or a shallow clone adds to it, and an unrelated repository replaces it. */
export function originAfter(known: CodeOrigin, deployed: CodeOrigin): CodeOrigin {
  const kept = relationOf(known, deployed) === 'unrelated' ? unknownOrigin : known;
  const joined = (key: HashList): string[] =>
    [...new Set([...kept[key], ...deployed[key]])].slice(-hashesMax);
  const { dir = kept.dir } = deployed;
  return { remotes: joined('remotes'), roots: joined('roots'), ...(dir !== undefined && { dir }) };
}

/** The host and the path of a remote, which are the same for ssh and https. */
export function remoteName(url: string): string {
  return url
    .replace(/^[a-z+]+:\/\/(?:[^/]*@)?([^/]*?)(?::\d+)?\//, '$1/')
    .replace(/^(?:[^/]*@)?([^/:]+):\/?/, '$1/')
    .replace(/(?:\.git)?\/?$/, '')
    .toLowerCase();
}
