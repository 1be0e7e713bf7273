import { Transform } from 'node:stream';
import { gunzipSync, gzipSync, type ZlibOptions } from 'node:zlib';
import { callbackify } from 'node:util';

export { constants, gunzipSync, gzipSync } from 'node:zlib';

/** Unpacks without the thread pool. On a busy machine, virtual minutes would pass before its threads answer. */
export const gunzip = callbackify(async (bytes: Uint8Array, options: ZlibOptions) =>
  gunzipSync(bytes, options),
);

export const createGzip = (): Transform => atEnd(gzipSync);
export const createGunzip = (): Transform => atEnd(gunzipSync);

/** A stream that converts all of its input at once. */
function atEnd(convert: (bytes: Buffer) => Buffer): Transform {
  const chunks: Buffer[] = [];
  return new Transform({
    transform: (chunk, _, done) => done(void chunks.push(chunk)),
    flush: callbackify(async () => convert(Buffer.concat(chunks))),
  });
}
