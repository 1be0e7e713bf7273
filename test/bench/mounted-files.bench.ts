import { randomBytes } from 'node:crypto';
import { makeWorld } from '../e2e/product/world.ts';
import { laptopOf } from '../e2e/product/laptop.ts';
import { type Bench, type BenchContext, type BenchLine, line, median } from './harness.ts';

const pictureBytes = 500_000;

/** The time of `compose up --wait` from a laptop, after a change to one of the mounted files. */
async function measure({ runs }: BenchContext): Promise<BenchLine[]> {
  await using cleanup = new AsyncDisposableStack();
  const world = cleanup.adopt(await makeWorld({ logLevel: 'info' }), (one) =>
    one.close().then(() => undefined),
  );
  const lines: BenchLine[] = [];
  for (const [kind, mount] of Object.entries({
    'read-only': './site:/site:ro',
    writable: './site:/site',
  })) {
    const healthcheck = { test: 'true', interval: '100ms' };
    const web = {
      image: 'busybox',
      command: 'sleep 1d',
      stop_signal: 'KILL',
      volumes: [mount],
      healthcheck,
    };
    const sides = [1, 400].map((count) => {
      const name = `${kind}-${count}`;
      const pictures = Array.from({ length: count }, (_, index) => [
        `site/${index}.jpg`,
        randomBytes(pictureBytes),
      ]);
      const file = JSON.stringify({ name, services: { web } });
      return {
        laptop: laptopOf(world, name, { 'compose.yaml': file, ...Object.fromEntries(pictures) }),
        times: [] as number[],
      };
    });
    for (const { laptop } of sides) await laptop.ok('compose up -d --wait');
    for (let run = 0; run < runs; run += 1)
      for (const { laptop, times } of sides) {
        laptop.write({ 'site/0.jpg': randomBytes(pictureBytes) });
        const beganMs = performance.now();
        await laptop.ok('compose up -d --wait');
        times.push(performance.now() - beganMs);
      }
    for (const { laptop } of sides) await laptop.ok('compose down -t 0');
    const [peer, ours] = sides.map((one) => median(one.times));
    const name = `mounted-files: one changed file among 200 MB, ${kind}`;
    lines.push(line({ name, unit: 'ms', ours, peer, peerName: 'without the others', bar: '<= 2' }));
  }
  return lines;
}

export const benches: readonly Bench[] = [{ name: 'mounted-files', needsRoot: true, run: measure }];
