import { makeKeyPair, packageLayer, scannersIn } from '../e2e/images/supply-chain.ts';
import { ownImages } from '../e2e/product/own-images.ts';
import { makeWorld } from '../e2e/product/world.ts';
import { type Bench, line, median, mirror, processCpuMs } from './harness.ts';

const serviceCount = 10;

/** What a policy that demands a signature and a scan adds to `compose up` of ten services with an image each. */
const knownImages: Bench = {
  name: 'policy/up10',
  needsRoot: true,
  run: async ({ runs, note }) => {
    const images = await ownImages();
    images.make('library/busybox');
    process.env['FLOTILLA_TEST_MIRROR'] = images.registry.url;
    const world = await makeWorld().finally(() => {
      process.env['FLOTILLA_TEST_MIRROR'] = mirror;
    });
    try {
      const scanners = await scannersIn(world.dir);
      await scanners.setDatabase();
      for (const [name, value] of Object.entries(scanners.env)) world.setEnv(name, value);
      await world.killDaemon();
      const names = Array.from({ length: serviceCount }, (_, index) =>
        images.make(`team/app${index}`, {
          more: [packageLayer()],
          config: { Cmd: ['sleep', `60${index}`] },
        }),
      );
      const services = names.map((image, index) => [`s${index}`, { image, network_mode: 'none' }]);
      const cwd = world.project({
        'compose.yaml': JSON.stringify({ services: Object.fromEntries(services) }),
      });
      const { key, pub } = makeKeyPair(world.dir, 'team');
      await world.ok(['image', 'sign', '--key', key, ...names]);
      const pid = await world.daemonPid();
      const up = async () =>
        (await world.ok(['compose', 'up', '-d'], { cwd, timeoutMs: 400_000 })).wallMs;
      const measure = async (): Promise<{ wallMs: number; cpuMs: number }> => {
        // The images become known, and the daemon's code is compiled.
        for (let run = 0; run < 5; run += 1) await up();
        const [times, before] = [[] as number[], processCpuMs(pid)];
        for (let run = 0; run < 4 * runs; run += 1) times.push(await up());
        return { wallMs: median(times), cpuMs: (processCpuMs(pid) - before) / times.length };
      };
      const without = await measure();
      await world.ok(['image', 'policy', 'set', '*', '--key', pub, '--fail-on', 'critical']);
      const withPolicy = await measure();
      note(`without a policy ${JSON.stringify(without)}, with one ${JSON.stringify(withPolicy)}`);
      return [
        line({
          name: 'policy/up10 added',
          unit: 'ms',
          ours: withPolicy.wallMs - without.wallMs,
          bar: '<= 150',
          goal: '<= 50',
        }),
        line({
          name: 'policy/up10 added daemon CPU',
          unit: 'ms',
          ours: withPolicy.cpuMs - without.cpuMs,
          bar: '<= 40',
        }),
      ];
    } finally {
      await world.close();
      await images.close();
    }
  },
};

export const benches: readonly Bench[] = [knownImages];
