// write-rows.ts PORT ADDRESS…: asks each address to write a row, twice a second, and prints `ADDRESS ID` for each row
// that is confirmed. It ends with its standard input.
import { randomUUID } from 'node:crypto';
import { request } from 'node:http';

const [port, ...addresses] = process.argv.slice(2);

function write(host: string): void {
  const id = randomUUID();
  // A primary that is cut off may answer much later, and such an answer counts, too.
  const options = {
    host,
    port,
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
