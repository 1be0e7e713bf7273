import { splitBucketHost, withoutBucketInHost } from '../../base/bucket-host.ts';
import { withoutLogins } from '../../base/shown-url.ts';

/** Variables that name files with certificates. Restic runs elsewhere, so their content travels, as `NAME_PEM`. */
export const resticCertificates: readonly string[] = ['RESTIC_CACERT', 'RESTIC_TLS_CLIENT_CERT'];

/** The variables that restic gets from the user: not those that name programs or files of the user's machine. */
export function isResticVariable(name: string): boolean {
  return (
    /^RESTIC_(?:REPOSITORY|PASSWORD|KEY_HINT|COMPRESSION|PACK_SIZE|REST_\w+)$/.test(name) ||
    /^(?:AWS|AZURE|B2|GOOGLE|OS|ST)_\w+$/.test(name) ||
    resticCertificates.some((one) => name === `${one}_PEM`)
  );
}

/** Whether the repository is a directory of the node on which restic runs. */
export function isLocalRepository(place: string): boolean {
  return /^(?:local:)?\//.test(place);
}

/** Restic takes no plain URL, and would advise `local:` for one. null: the place is not such a URL. */
export function adviceForUrl(place: string): { readonly message: string; readonly hint: string } | null {
  const shown = withoutLogins(place);
  if (/^s3:\/\/https?:/i.test(place))
    return { message: `${shown} is not a repository`, hint: `write ${shown.replace('//', '')}` };
  if (!/^https?:\/\//i.test(place)) return null;
  return {
    message: `${shown} does not say which kind of storage it is`,
    hint: `for a bucket of S3, write s3:${shown}; for restic's REST server, put rest: before it`,
  };
}

/** The repository in a bucket. Consoles show an endpoint with or without its scheme, and often with the bucket. */
export function s3Address(endpoint: string, bucket: string): string {
  const server = endpoint.trim().replace(/^s3:(?:\/\/)?(?!\d+(?:\/|$))|\/+$/g, '');
  const path = bucket.trim().replace(/^s3:\/\/|^\/+|\/+$/g, '');
  const url = /^https?:\/\//i.test(server) ? server : `https://${server}`;
  const [origin = url] = /^https?:\/\/[^/]+/i.exec(url) ?? [];
  const isRepeated = `/${path}/`.startsWith(`${url.slice(origin.length)}/`);
  const address = `s3:${isRepeated ? origin : url}/${path}`;
  const isInHost = splitBucketHost(address)?.bucket === path.split('/')[0];
  return (isInHost ? withoutBucketInHost(address) : null) ?? address;
}
