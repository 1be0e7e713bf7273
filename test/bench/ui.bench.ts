// The web UI in Chromium, against a real daemon.
import type { Browser, Page } from 'playwright-core';
import { createClient } from '../../src/api/client.ts';
import { scaleProject } from '../../src/api/services.ts';
import { httpTransport } from '../../src/wire/http-client.ts';
import { makeWorld, type World } from '../e2e/product/world.ts';
import { see, startBrowser, visit } from '../e2e/ui/browser.ts';
import { type Bench, type BenchLine, type Limits, line, median, processMemory } from './harness.ts';

type Setup = {
  readonly world: World;
  readonly browser: Browser;
  readonly page: Page;
  readonly addedBytes: number;
};
let opened: Promise<Setup> | undefined;

async function open(): Promise<Setup> {
  const world = await makeWorld();
  await deploy(world, 'shop', 'command: [sleep, "3600"]', ['up', '-d']);
  const pid = await world.daemonPid();
  const before = processMemory(pid).rssBytes;
  const link = (await world.ok(['ui', '--no-open'])).stdout.trim();
  const addedBytes = processMemory(pid).rssBytes - before;
  const browser = await startBrowser();
  const { page } = await visit(browser, link);
  page.setDefaultTimeout(300_000);
  await see(page, 'Nothing needs attention');
  return { world, browser, page, addedBytes };
}

function deploy(world: World, name: string, keys: string, command: readonly string[]): Promise<unknown> {
  const input = `services: {web: {image: busybox, network_mode: none, stop_grace_period: 0s, ${keys}}}`;
  return world.ok(['compose', '-p', name, '-f', '-', ...command], { input, timeoutMs: 900_000 });
}

/** In the page: resolves to the time at which the first frame with this text is drawn. */
const whenShown = (text: string): string => `new Promise((resolve) => {
  const look = () => document.body?.innerText.includes('${text}') ? resolve(performance.now()) : requestAnimationFrame(look);
  look();
})`;

/** Returns a function that gives the CPU time of the page's main thread since now. A busy machine hardly changes it. */
async function cpuMeter(page: Page): Promise<() => Promise<number>> {
  const protocol = await page.context().newCDPSession(page);
  await protocol.send('Performance.enable');
  const read = async (): Promise<number> =>
    1000 *
    ((await protocol.send('Performance.getMetrics')).metrics.find((one) => one.name === 'ThreadTime')
      ?.value ?? NaN);
  const startMs = await read();
  return async () => (await read()) - startMs;
}

async function firstPage({ page }: Setup, runs: number): Promise<BenchLine[]> {
  const protocol = await page.context().newCDPSession(page);
  await page.addInitScript(`window.usable = ${whenShown('Nothing needs attention')}`);
  const times: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    await protocol.send('Network.clearBrowserCache');
    await page.goto('/');
    times.push(await page.evaluate<number>('usable'));
  }
  const bytes = await page.evaluate<number>(
    'performance.getEntries().reduce((sum, one) => sum + (one.encodedBodySize ?? 0), 0)',
  );
  return [
    line({ name: 'ui/first-page: transferred', unit: 'kB', ours: bytes / 1000, bar: '<= 200' }),
    line({
      name: 'ui/first-page: usable, with an empty cache',
      unit: 'ms',
      ours: median(times),
      bar: '<= 1000',
    }),
  ];
}

/** From the request of another client to the frame that shows its effect. */
async function change({ world, page }: Setup, runs: number): Promise<BenchLine[]> {
  const client = createClient(httpTransport({ socketPath: `${world.dir}/run/flotilla.sock` }));
  await page.goto('/applications/shop');
  await see(page, '1/1');
  const times: number[] = [];
  for (let replicas = 2; replicas < runs + 2; replicas += 1) {
    await page.evaluate(`void (window.shown = ${whenShown(`/${replicas}`)})`);
    const startMs = Date.now();
    for await (const _ of client.events(scaleProject, {
      project: 'shop',
      body: { replicas: { web: replicas } },
    }));
    times.push(
      (await page.evaluate<number>('shown.then((ms) => ms + performance.timeOrigin)')) - startMs,
    );
    await see(page, `${replicas}/${replicas}`);
  }
  return [line({ name: 'ui/change', unit: 'ms', ours: median(times), bar: '<= 300' })];
}

/** Scrolls by 200 px in each of 240 frames. A frame takes a multiple of 16.7 ms. */
async function scroll(
  page: Page,
  name: string,
  selector: string,
  frameLimits: Limits,
): Promise<BenchLine[]> {
  const cpuMs = await cpuMeter(page);
  const frames = await page.evaluate<number[]>(`(async () => {
    const list = document.querySelector('${selector}');
    const step = list.scrollTop === 0 ? 170 : -200;
    const frames = [];
    for (let last = await new Promise(requestAnimationFrame); frames.length < 240; ) {
      list.scrollTop += step;
      const now = await new Promise(requestAnimationFrame);
      frames.push(now - last);
      last = now;
    }
    return frames.sort((a, b) => a - b);
  })()`);
  const frameCpuMs = (await cpuMs()) / frames.length;
  const protocol = await page.context().newCDPSession(page);
  await protocol.send('HeapProfiler.collectGarbage');
  const { usedSize } = await protocol.send('Runtime.getHeapUsage');
  return [
    line({
      name: `${name}: 95th percentile of frames`,
      unit: 'ms',
      ours: frames[227] ?? NaN,
      ...frameLimits,
    }),
    line({
      name: `${name}: CPU time of a frame`,
      unit: 'ms',
      ours: frameCpuMs,
      bar: '<= 21',
      goal: '<= 16',
    }),
    line({ name: `${name}: heap of the page`, unit: 'MB', ours: usedSize / 1e6, bar: '<= 100' }),
  ];
}

/** Three times as many lines arrive as the page keeps. */
async function logs({ world, page }: Setup): Promise<BenchLine[]> {
  await deploy(world, 'talker', 'command: [sleep, "3600"]', ['up', '-d']);
  await page.goto('/applications/talker/logs?lines=100000');
  await see(page, 'No output yet');
  const write = 'seq 300000 | sed "s|.*|GET /api/notes/& 200 in 3 ms|" >/proc/1/fd/1';
  await world.ok(['exec', 'talker-web-1', 'sh', '-c', write]);
  await see(page, '/300000 200');
  await see(page, '100000 lines');
  return scroll(page, 'ui/logs', '.log', { bar: '<= 34' });
}

async function containers({ world, page }: Setup): Promise<BenchLine[]> {
  await deploy(world, 'many', 'scale: 1000', ['create']);
  await page.goto('/containers?search=many');
  await see(page, '1000 containers');
  const lines = await scroll(page, 'ui/containers', '.long', { bar: '<= 51', goal: '<= 34' });
  await world.ok(['compose', '-p', 'many', 'down'], { timeoutMs: 900_000 });
  return lines;
}

async function memory({ addedBytes }: Setup): Promise<BenchLine[]> {
  return [
    line({
      name: 'ui/memory: what the first `flotilla ui` adds to the daemon',
      unit: 'MB',
      ours: addedBytes / 1e6,
    }),
  ];
}

export const benches: readonly Bench[] = Object.entries({
  memory,
  'first-page': firstPage,
  change,
  logs,
  containers,
}).map(([name, run]) => ({
  name: `ui/${name}`,
  needsRoot: true,
  run: async ({ runs }) => run(await (opened ??= open()), runs),
}));

export async function close(): Promise<void> {
  const setup = await opened?.catch(() => undefined);
  await setup?.browser.close();
  await setup?.world.close();
}
