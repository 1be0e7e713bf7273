import { makeKeyPair, packageLayer, scannersIn } from '../e2e/images/supply-chain.ts';
import { ownImages } from '../e2e/product/own-images.ts';
import { makeWorld } from '../e2e/product/world.ts';
import { type Bench, line, median } from './harness.ts';

const serviceCount = 10;

/** What a policy that demands a signature and a scan adds to `compose up` of ten services with an image each. */
const knownImages: Bench = {
  name: 'policy/up10',
  needsRoot: true,
  run: async ({ runs, note }) => {
    const images = await ownImages();
    images.make('library/busybox');
    const mirror = process.env['FLOTILLA_TEST_MIRROR'];
    process.env['FLOTILLA_TEST_MIRROR'] = images.registry.url;
    const world = await makeWorld().finally(() => {
      if (mirror === undefined) delete process.env['FLOTILLA_TEST_MIRROR'];
      else process.env['FLOTILLA_TEST_MIRROR'] = mirror;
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
      const upMs = async (): Promise<number> => {
        const times: number[] = [];
        // The first one makes the images known.
        for (let run = 0; run <= 4 * runs; run += 1)
          times.push((await world.ok(['compose', 'up', '-d'], { cwd })).wallMs);
        return median(times.slice(1));
      };
      const without = await upMs();
      await world.ok(['image', 'policy', 'set', '*', '--key', pub, '--fail-on', 'critical']);
      const withPolicy = await upMs();
      note(`${without.toFixed(0)} ms without a policy, ${withPolicy.toFixed(0)} ms with one`);
      return [line({ name: 'policy/up10 added', unit: 'ms', ours: withPolicy - without, bar: '<= 50' })];
    } finally {
      await world.close();
      await images.close();
    }
  },
};

export const benches: readonly Bench[] = [knownImages];
