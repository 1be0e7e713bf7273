import { gunzipSync, type ZlibOptions } from 'node:zlib';
import { callbackify } from 'node:util';

export { constants, gunzipSync, gzipSync } from 'node:zlib';

/** Unpacks without the thread pool. On a busy machine, virtual minutes would pass before its threads answer. */
export const gunzip = callbackify(async (bytes: Uint8Array, options: ZlibOptions) =>
  gunzipSync(bytes, options),
);
