import { image, published } from './stack-scene.ts';
import { expect, test, vi } from 'vitest';

vi.setConfig({ testTimeout: 120_000 });

// Source: docker/cli, opts/mount.go.
const options = 'volume-driver=local,volume-opt=type=tmpfs,volume-opt=device=tmpfs';
const mount = (more: string, name = 'data'): string => `src=${name},dst=/${name},${options},${more}`;

test.for(['run -d', 'create'])('`%s --mount` creates a volume, unless it exists', async (command) => {
  const { run } = await published();
  await run(
    `${command} --mount ${mount('volume-opt=o=size=1m,volume-label=a=1,volume-label=b')} ${image}`,
  );
  await run(`${command} --mount ${mount('volume-opt=o=size=2m,volume-label=a=2')} ${image}`);
  const [{ Options, Labels }] = JSON.parse(await run('volume inspect data'));
  expect(Options).toEqual({ type: 'tmpfs', device: 'tmpfs', o: 'size=1m' });
  expect(Labels).toEqual({ a: '1', b: '' });
});
