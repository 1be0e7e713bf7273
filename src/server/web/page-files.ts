import type { IncomingMessage, ServerResponse } from 'node:http';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { AppError } from '../../base/app-error.ts';
import { readFileIfThere } from '../../os/files.ts';

const mediaTypes: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
};

/** The bundle has this file in dist/chunks. */
const dir = new URL(import.meta.url.endsWith('.ts') ? '../../../dist/ui/' : '../ui/', import.meta.url);

/** Sends the npm package of the command. Like the page, it is the same on all servers, so it needs no sign-in. */
export async function sendClientPackage(response: ServerResponse): Promise<void> {
  const content = await readFileIfThere(fileURLToPath(new URL('../client.tar.gz', dir)));
  if (content === null)
    throw new AppError({ code: 'WIRE_NO_ROUTE', message: 'this installation has no client package' });
  response.writeHead(200, { 'content-type': 'application/gzip', 'content-length': content.length });
  response.end(content);
}

/**
 * Sends a file of the page, which the build has compressed. Every other path is a view, and gets index.html.
 * Errors: WIRE_NO_ROUTE.
 */
export async function sendPageFile(
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const isAsset = path.startsWith('/assets/');
  const name = isAsset ? /^\/(assets\/\w[\w.-]*)$/.exec(path)?.[1] : 'index.html';
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  const packed =
    name === undefined || !isRead
      ? null
      : await readFileIfThere(fileURLToPath(new URL(`${name}.gz`, dir)));
  if (packed === null)
    throw new AppError({
      code: 'WIRE_NO_ROUTE',
      message: `the web UI has nothing at ${request.method} ${path}`,
    });
  const isPacked = /\bgzip\b/.test(request.headers['accept-encoding'] ?? '');
  const content = isPacked ? packed : gunzipSync(packed);
  response.writeHead(200, {
    'content-type': mediaTypes[name?.split('.').at(-1) ?? ''] ?? 'application/octet-stream',
    'content-length': content.length,
    vary: 'accept-encoding',
    ...(isPacked ? { 'content-encoding': 'gzip' } : {}),
    // Their names contain a hash of their content.
    ...(isAsset ? { 'cache-control': 'max-age=31536000, immutable' } : {}),
  });
  response.end(content);
}
