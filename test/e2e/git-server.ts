import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

export type GitServer = Awaited<ReturnType<typeof startGitServer>>;

/**
 * Serves repositories over HTTP on loopback, with git's own backend and the downloads of LFS. Like a plain ssh server,
 * it speaks protocol 0, so it only sends commits that a branch or a tag points at.
 */
export async function startGitServer(root: string) {
  const state = { failingRequests: 0 };
  const server = createServer((request, response) => {
    const { pathname, search } = new URL(request.url ?? '', 'http://server');
    if (state.failingRequests > 0) {
      state.failingRequests -= 1;
      response.writeHead(503).end();
    } else if (pathname.includes('/lfs/')) void serveLfs(pathname, request, response);
    else void serveGit({ PATH_INFO: pathname, QUERY_STRING: search.slice(1) }, request, response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  async function serveGit(variables: object, request: IncomingMessage, response: ServerResponse) {
    const env = {
      ...variables,
      PATH: process.env['PATH'],
      GIT_PROJECT_ROOT: root,
      GIT_HTTP_EXPORT_ALL: '1',
      REQUEST_METHOD: request.method,
      CONTENT_TYPE: request.headers['content-type'],
      HTTP_CONTENT_ENCODING: request.headers['content-encoding'],
    };
    const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] });
    request.pipe(backend.stdin.on('error', () => undefined));
    const output = Buffer.concat(await backend.stdout.toArray());
    const end = output.indexOf('\r\n\r\n');
    const lines = output.subarray(0, end).toString().split('\r\n');
    const { Status = '200', ...headers } = Object.fromEntries(lines.map((one) => one.split(': ')));
    response.writeHead(Number.parseInt(Status), headers).end(output.subarray(end + 4));
  }

  async function serveLfs(path: string, request: IncomingMessage, response: ServerResponse) {
    const [, name = '', oid = ''] = /^\/(\w+).*\/(\w+)$/.exec(path) ?? [];
    const file = join(root, name, '.git/lfs/objects', oid.slice(0, 2), oid.slice(2, 4), oid);
    if (oid !== 'batch') return void response.end(existsSync(file) ? readFileSync(file) : '');
    const asked = JSON.parse(Buffer.concat(await request.toArray()).toString());
    const objects = asked.objects.map((one: { oid: string }) => ({
      ...one,
      actions: { download: { href: `${url}/${name}/lfs/${one.oid}` } },
    }));
    response
      .writeHead(200, { 'content-type': 'application/vnd.git-lfs+json' })
      .end(JSON.stringify({ objects }));
  }

  async function repository(name: string) {
    const cwd = join(root, name);
    mkdirSync(cwd, { recursive: true });
    const env = { PATH: process.env['PATH'], HOME: root, GIT_CONFIG_NOSYSTEM: '1' };
    const identity = ['-c', 'user.name=Team', '-c', 'user.email=team@example.com'];
    const git = async (...words: string[]) =>
      (await promisify(execFile)('git', [...identity, ...words], { cwd, env })).stdout.trim();
    await git('init', '-q', '-b', 'main');
    return {
      url: `${url}/${name}`,
      git,
      /** Commits these files, and returns the commit. */
      push: async (files: Readonly<Record<string, string>>): Promise<string> => {
        for (const [path, text] of Object.entries(files)) {
          mkdirSync(dirname(join(cwd, path)), { recursive: true });
          writeFileSync(join(cwd, path), text);
        }
        await git('add', ...Object.keys(files));
        await git('commit', '-q', '-m', `Change ${Object.keys(files).join(', ')}`);
        return git('rev-parse', 'HEAD');
      },
    };
  }

  return { url, state, repository, close: () => server.close().closeAllConnections() };
}
