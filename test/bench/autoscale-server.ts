// A web server that spends 5 ms of CPU time on each request, its own overhead included, and answers with its hostname.
import { createServer } from 'node:http';
import { hostname } from 'node:os';
import process from 'node:process';

function usedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

let untilMs = 0;
createServer((request, response) => {
  if (request.url !== '/ready') {
    untilMs = Math.max(untilMs, usedMs() - 5) + 5;
    while (usedMs() < untilMs);
  }
  response.end(hostname());
}).listen(80);
