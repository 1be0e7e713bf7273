import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { buffer, text } from 'node:stream/consumers';
import { db } from './db.js';

const bodyBytesMax = 1_000_000;

const pages = {
  'GET /': () => readFile('greeting.txt'),
  'GET /orders': async () => {
    const rows = await db.query('select item, state from orders order by id');
    return rows.map(({ item, state }) => `${item}: ${state}\n`).join('');
  },
  'POST /orders': async (request) => {
    await db.query('insert into orders (item) values ($1)', [await text(request)]);
    return 'Ordered\n';
  },
  'GET /prices': () => readFile('/uploads/prices'),
  'PUT /prices': async (request) => {
    await writeFile('/uploads/prices', await buffer(request), { flush: true });
    return 'Saved\n';
  },
};

createServer((request, response) => {
  const answer = (status, body) =>
    response.writeHead(status, { 'content-type': 'text/plain' }).end(body);
  const page = pages[`${request.method} ${request.url}`];
  const bodyBytes = Number(request.headers['content-length'] ?? Infinity);
  if (page === undefined) answer(404, 'Not found\n');
  else if (request.method !== 'GET' && bodyBytes > bodyBytesMax) answer(413, 'Too large\n');
  else
    page(request).then(
      (body) => answer(200, body),
      (error) => {
        console.error(error);
        answer(error.code === 'ENOENT' ? 404 : 500, 'Failed\n');
      },
    );
}).listen(3000);
