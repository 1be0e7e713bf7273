import { expect, test, vi } from 'vitest';
import { provideImage } from '../../src/agent/provide-image.ts';
import { SharedImages } from '../../src/agent/shared-images.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { publish } from '../operators/registry.ts';

const { signal } = new AbortController();

/** A node whose clock stands at 100. Its registry has version 1 of `web:old` and version 2 of `web:latest`. */
function node(copy: ((engine) => unknown) | null = null) {
  const registry = new Map();
  for (const [version, tag] of ['old', 'latest'].entries())
    publish(registry, { name: 'web', tag, version: version + 1, behaviour: 'serves', volumes: [] });
  const engine = fakeEngine({ clock: { nowMs: () => 100 }, registry });
  const { images } = engine;
  const shared = new SharedImages(images, copy && (async () => void copy(engine)));
  const { id, repoDigests } = registry.get('web:old');
  const provide = (pinned: object, isFailover = false) =>
    provideImage({ images, shared }, { name: 'web:latest', pinned, isFailover, signal });
  return {
    engine,
    provide,
    old: { id, digest: repoDigests[0] },
    named: async () => (await images.get('web:latest'))?.id,
  };
}

test('a node pulls the digest, whatever the tag refers to, and gives the image its name', async () => {
  const { provide, old, named } = node();
  expect((await provide({ ...old, chosenMs: 50 })).id).toBe(old.id);
  expect(await named()).toBe(old.id);
});

test.for([
  ['takes the name from an image that was pulled before the deployment', 150, true],
  ['leaves the name to an image that was pulled since', 50, false],
] as const)('it %s', async ([, chosenMs, isTaken]) => {
  const { engine, provide, old, named } = node();
  await engine.images.pull({ reference: 'web:latest' });
  await provide({ ...old, chosenMs });
  expect((await named()) === old.id).toBe(isTaken);
});

test("an image of a registry doesn't take the name from one that was built here", async () => {
  const { engine, provide, old, named } = node();
  const built = engine.addImage('web:latest');
  await provide({ ...old, chosenMs: 150 });
  expect(await named()).toBe(built.id);
});

test("what the registry no longer has comes from another node; if none has it, the error is the registry's", async () => {
  const pinned = { id: 'sha256:gone:latest', digest: 'web@sha256:gone' };
  expect((await node((engine) => engine.addImage('gone')).provide(pinned)).id).toBe(pinned.id);
  await expect(node().provide(pinned)).rejects.toMatchObject({ code: 'ENGINE_PULL_NOT_FOUND' });
});

test.for([true, false])(
  'other nodes are asked before the registry only in a failover: %s',
  async (isFailover) => {
    const ask = vi.fn();
    const { provide, old } = node(ask);
    expect((await provide(old, isFailover)).id).toBe(old.id);
    expect(ask).toHaveBeenCalledTimes(Number(isFailover));
  },
);
