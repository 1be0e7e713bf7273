import { setTimeout } from 'node:timers/promises';

// Writes notes to these URLs of examples/fullstack, and never repeats a request, until its input ends. Then it prints
// the results as JSON: see `LoadResult` in start-load.ts. The answers are the notes that were acknowledged.
const pauseMs = Number(process.env['LOAD_PAUSE_MS'] ?? 0);
const requestMsMax = 30_000;
let isOver = false;
process.stdin.on('end', () => (isOver = true)).resume();

async function write(url: string): Promise<string> {
  const note = crypto.randomUUID();
  const response = await fetch(url, {
    method: 'POST',
    headers: { connection: 'close' },
    body: JSON.stringify({ body: note }),
    signal: AbortSignal.timeout(requestMsMax),
  });
  const text = await response.text();
  if (response.status !== 201) throw new Error(`${response.status} ${text}`);
  return note;
}

async function client(url: string) {
  const seen = { url, requests: 0, slowestMs: 0, failures: [] as string[], answers: [] as string[] };
  do {
    const beganMs = performance.now();
    seen.requests += 1;
    await write(url).then(
      (note) => seen.answers.push(note),
      (error) => seen.failures.push(`${new Date().toISOString()} ${url} ${error.cause ?? error}`),
    );
    seen.slowestMs = Math.max(seen.slowestMs, Math.round(performance.now() - beganMs));
    await setTimeout(pauseMs);
  } while (!isOver);
  return seen;
}

process.stdout.write(JSON.stringify(await Promise.all(process.argv.slice(2).map(client))));
