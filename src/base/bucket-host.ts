import { isWithin } from './absolute-path.ts';

/**
 * The address that is meant by one whose host begins with the bucket, such as `s3:backups.s3.example.com/shop`. Restic
 * can write there, but can't list what it has written. null: the host is not known to have a bucket.
 */
export function withoutBucketInHost(address: string): string | null {
  const split = splitBucketHost(address);
  if (split === null) return null;
  const { start, bucket, endpoint, path } = split;
  const isRepeated = isWithin(`/${bucket}`, path);
  return `${start}${endpoint}${isRepeated ? '' : `/${bucket}`}${path}`;
}

/** The endpoints of providers. A server of one's own may well be `backups.example.com`, with the bucket `backups`. */
const providerEndpoint = [
  String.raw`(?:s3|oss|obs|cos)(?:-[\w-]+)?(?:\.[\w-]+){2,}`,
  String.raw`[\w-]+\.(?:digitaloceanspaces|linodeobjects|vultrobjects|your-objectstorage|upcloudobjects)\.com`,
  String.raw`sos-[\w-]+\.exo\.io`,
  String.raw`\w{32}(?:\.\w+)?\.r2\.cloudflarestorage\.com`,
  String.raw`storage\.(?:googleapis\.com|yandexcloud\.net)`,
].join('|');
const bucketHost = new RegExp(
  String.raw`^(s3:(?:https?://|//)?)([\w.-]+?)\.((?:${providerEndpoint})(?::\d+)?)(/.*)?$`,
  'i',
);

/** The parts of such an address; null for any other. */
export function splitBucketHost(
  address: string,
): Readonly<Record<'start' | 'bucket' | 'endpoint' | 'path', string>> | null {
  const [, start, bucket = '', endpoint = '', path = ''] = bucketHost.exec(address) ?? [];
  return start === undefined ? null : { start, bucket, endpoint, path };
}
