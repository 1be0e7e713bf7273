import { writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeWorld, type Ran, type World } from './world.ts';

// Replacing a service while requests arrive: docker/compose#734, #5124, #13149.
let world: World;
const port = 20_000;
beforeAll(async () => {
  world = await makeWorld();
}, 60_000);
afterAll(async () => {
  expect(await world.close()).toEqual([]);
}, 60_000);

const file = (page: string, scale: number): string => `
name: site
services:
  web:
    image: busybox
    init: true
    scale: ${scale}
    command: sh -c "echo ${page} > /tmp/index.html || exit 1; exec httpd -f -p 80 -h /tmp"
    healthcheck: {test: [CMD, wget, -qO-, "http://127.0.0.1/"], interval: 1s, start_period: 30s, start_interval: 200ms}
    ports: ["127.0.0.1:${port}:80"]
`;

/** `failures` are error codes. */
type Load = { readonly pages: Set<string>; readonly failures: string[]; requests: number };

/** Four concurrent clients, with a new connection for each request, until `isOver`. */
async function load(isOver: () => boolean): Promise<Load> {
  const seen: Load = { pages: new Set(), failures: [], requests: 0 };
  const request = (): Promise<string> =>
    new Promise((resolve, reject) => {
      const asked = get({ host: '127.0.0.1', port, agent: false }, (response) => {
        let body = '';
        response.on('data', (chunk: Buffer) => (body += chunk.toString()));
        response.on('end', () => resolve(body.trim()));
        response.on('error', reject);
      });
      asked.on('error', reject);
    });
  const client = async (): Promise<void> => {
    while (!isOver()) {
      seen.requests += 1;
      await request().then(
        (page) => seen.pages.add(page),
        (error: NodeJS.ErrnoException) => seen.failures.push(error.code ?? String(error)),
      );
    }
  };
  await Promise.all(Array.from({ length: 4 }, client));
  return seen;
}

test(
  'no request is lost while a service with a health check is replaced, and a failed version leaves the old one running',
  { timeout: 300_000 },
  async () => {
    const up = (page: string, scale: number): Promise<Ran> =>
      world.run(['compose', 'up', '-d'], { cwd: world.project({ 'compose.yaml': file(page, scale) }) });
    expect((await up('one', 2)).code).toBe(0);
    let isOver = false;
    const loaded = load(() => isOver);
    const outcomes: number[] = [];
    let failed: Ran | null = null;
    try {
      for (const page of ['two', 'three', 'four']) outcomes.push((await up(page, 2)).code);
      failed = await up('x > /nowhere/y', 2);
    } finally {
      isOver = true;
    }
    const { pages, failures, requests } = await loaded;
    expect(outcomes).toEqual([0, 0, 0]);
    expect(failures.slice(0, 5), `${failures.length} of ${requests} requests failed`).toEqual([]);
    expect([...pages].sort()).toEqual(['four', 'one', 'three', 'two']);
    expect([failed?.code, failed?.stderr]).toEqual([
      1,
      expect.stringContaining('CLUSTER_UPDATE_FAILED'),
    ]);
    expect(failed?.stderr).toContain('the previous version is running again');
  },
);

test(
  'connections to a service that has to stop first wait until the new container listens',
  { timeout: 120_000 },
  async () => {
    const only = (page: string): string => `
name: site
services:
  web:
    image: busybox
    init: true
    command: sh -c "echo ${page} > /tmp/index.html; sleep 0.5; exec httpd -f -p 80 -h /tmp"
    ports: ["127.0.0.1:${port}:80"]
`;
    const cwd = world.project({ 'compose.yaml': only('one') });
    await world.ok(['compose', 'up', '-d', '--wait'], { cwd });
    let isOver = false;
    const loaded = load(() => isOver);
    try {
      for (const page of ['two', 'three']) {
        writeFileSync(join(cwd, 'compose.yaml'), only(page));
        await world.ok(['compose', 'up', '-d', '--wait'], { cwd });
      }
      await world.ok(['compose', 'restart'], { cwd });
    } finally {
      isOver = true;
    }
    const { pages, failures, requests } = await loaded;
    // NOTE: httpd does not finish accepted connections when it exits; all other connections must succeed.
    const refused = failures.filter((one) => one !== 'ECONNRESET');
    expect(refused.slice(0, 5), `${refused.length} of ${requests} requests were refused`).toEqual([]);
    expect(failures.length).toBeLessThan(3);
    expect([...pages].sort()).toEqual(['one', 'three', 'two']);
  },
);
