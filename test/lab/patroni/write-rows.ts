// write-rows.ts URL ADDRESS…: asks the site at each address to write a row, twice a second, and prints `ADDRESS ID` for
// each row that is confirmed. It ends with its standard input.
import { randomUUID } from 'node:crypto';
import * as http from 'node:http';
import * as https from 'node:https';

const [url, ...addresses] = process.argv.slice(2);
const { protocol, hostname, port } = new URL(url);
const { request } = protocol === 'https:' ? https : http;

function write(host: string): void {
  const id = randomUUID();
  // A primary that is cut off may answer much later, and such an answer counts, too.
  const options = {
    host,
    port,
    headers: { host: hostname },
    rejectUnauthorized: false,
    method: 'POST',
    path: `/${id}`,
    agent: false,
    signal: AbortSignal.timeout(120_000),
  };
  request(options, (response) => {
    if (response.statusCode === 200) process.stdout.write(`${host} ${id}\n`);
    response.resume();
  })
    .on('error', () => undefined)
    .end();
}

setInterval(() => addresses.forEach(write), 500);
process.stdin.on('end', () => process.exit()).resume();
