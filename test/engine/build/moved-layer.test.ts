import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openBuildStore } from '../../../src/engine/build/build-store.ts';
import { packLayer } from '../../../src/engine/image/pack-layer.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { realRandom } from '../../../src/os/real-random.ts';
import { openTestImages } from '../image/image-store.ts';

/** The layer of a step has just moved to the image store, and its record doesn't say so yet. */
async function moved() {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-moved-'));
  const images = await openTestImages(join(root, 'images'), { random: realRandom });
  onTestFinished(async () => {
    await images.close();
    rmSync(root, { recursive: true });
  });
  const options = { bootId: 'boot', clock: realClock, random: realRandom, hasImageLayer: () => true };
  const open = () => openBuildStore({ ...options, root: join(root, 'build') });
  const store = await open();
  const { layer, dir } = store.newLayer();
  mkdirSync(join(dir, 'files'));
  writeFileSync(join(dir, 'files', 'greeting'), 'hello');
  store.keep({ key: 'step', parent: '', layer, title: 'COPY', createdMs: 0, usedMs: 0 });
  expect((await open()).find('step')).not.toBeNull();
  const facts = packLayer({
    dir: join(dir, 'files'),
    skeletonPath: join(dir, 'skeleton'),
    modifiedMaxSeconds: 0,
  });
  const files = images.layerFiles(facts.diffId);
  await images.takeLayer({ dir, ...facts }, () => store.forward(layer, dirname(files)));
  return { store, open, layer, facts, dir, files };
}

test('other builds find a layer at its former path, until all have ended', async () => {
  const { store, layer, facts, dir, files } = await moved();
  expect(readFileSync(join(dir, 'files', 'greeting'), 'utf8')).toBe('hello');
  store.published(layer, facts);
  await store.clearWork(new Set());
  expect([existsSync(dir), existsSync(join(files, 'greeting'))]).toEqual([false, true]);
});

test('after a crash during the move, the step is repeated, and the image store keeps the layer', async () => {
  const { open, dir, files } = await moved();
  expect((await open()).find('step')).toBeNull();
  expect([existsSync(dir), existsSync(join(files, 'greeting'))]).toEqual([false, true]);
});
