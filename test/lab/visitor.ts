import { request } from 'node:http';
import type { Visit } from './fault-timeline.ts';

// A visitor of the shop (fault-shop.ts). Through each address, it loads a small page, loads a large page and writes a
// row, in turn. It doesn't wait for an answer before the next request, and prints a `Visit` as JSON for each, until its
// input ends. In: the site's host, the size of the large page, and NAME=ADDRESS of each node.
const [host = '', largeBytes = '', ...nodes] = process.argv.slice(2);
const pauseMs = 500;
const requestMsMax = 5_000;
const kinds = ['small', 'large', 'write'] as const;

function send(address: string, method: string, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(requestMsMax);
    const fail = (error: Error): void => reject(signal.aborted ? new Error('no answer') : error);
    const options = { host: address, method, path, headers: { host }, agent: false, signal };
    request(options, (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => (body += chunk.toString())).on('error', fail);
      response.on('end', () =>
        response.statusCode === 200 ? resolve(body) : reject(new Error(`status ${response.statusCode}`)),
      );
    })
      .on('error', fail)
      .end();
  });
}

async function visit(node: string, address: string, kind: Visit['kind']): Promise<Visit> {
  const [atMs, row] = [Date.now(), crypto.randomUUID()];
  try {
    const isWrite = kind === 'write';
    const body = await send(address, isWrite ? 'POST' : 'GET', `/cgi-bin/shop?${isWrite ? row : kind}`);
    const isRight =
      kind === 'large'
        ? body.length === Number(largeBytes)
        : body.trim() === (isWrite ? row : 'welcome');
    if (!isRight) throw new Error('wrong content');
    return { atMs, node, kind, error: null, ...(isWrite && { row }) };
  } catch (error) {
    return { atMs, node, kind, error: error instanceof Error ? error.message : String(error) };
  }
}

let sent = 0;
setInterval(() => {
  const [node = '', address = ''] = nodes[sent % nodes.length]?.split('=') ?? [];
  const kind = kinds[Math.floor(sent / nodes.length) % kinds.length] ?? 'small';
  sent += 1;
  void visit(node, address, kind).then((one) => console.log(JSON.stringify(one)));
}, pauseMs / nodes.length);
process.stdin.on('end', () => process.exit()).resume();
