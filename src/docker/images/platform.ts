import { isRecord, textIn } from '../../base/record.ts';
import { badRequest, notFound } from '../errors.ts';
import type { Query } from '../query.ts';
import { readPlatform } from '../../base/platform.ts';

type Image = { readonly Os: string; readonly Architecture: string };

/**
 * The parameter `platform` of the routes that inspect, save and push an image, which is JSON. Errors: DOCKER_NOT_FOUND,
 * DOCKER_BAD_REQUEST.
 */
export function checkPlatformOf(name: string, { Os, Architecture }: Image, query: Query): void {
  const platform = query.json('platform');
  if (platform === null) return;
  if (!isRecord(platform)) throw badRequest('the parameter platform must be a JSON object');
  const [wanted, actual] = [
    `${textIn(platform, 'os')}/${textIn(platform, 'architecture')}`,
    `${Os}/${Architecture}`,
  ];
  if (wanted === actual) return;
  throw notFound(
    `image with reference ${name} was found but its platform (${actual}) ` +
      `does not match the specified platform (${wanted})`,
  );
}

/** The parameter `platform` of a pull. A client would take status 404 to mean that the image doesn't exist. */
export function pulledPlatform(query: Query): string | undefined {
  const text = query.text('platform');
  // The host only completes the result, which is not needed here.
  const read = readPlatform(text ?? 'linux', { os: 'linux', architecture: '', variant: '' });
  if (!read.ok) throw badRequest(read.message);
  return text;
}
