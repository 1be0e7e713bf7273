import { beforeEach, describe, expect, test } from 'vitest';
import { join } from 'node:path';
import { createNode, type Node } from '../../src/actions/node.ts';
import { findImageOnNode, saveImageOnNode } from '../../src/api/image-transfers.ts';
import { AppError } from '../../src/base/app-error.ts';
import type { Images } from '../../src/engine/image/open-images.ts';
import {
  copyFromAnyNode,
  copyImage,
  imagesOn,
  type NodeImages,
} from '../../src/actions/images/node-images.ts';
import { realClock } from '../../src/os/real-clock.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { HttpTransport } from '../../src/wire/http-client.ts';
import { code, noise, openTestImages, tar, useImageStore } from '../engine/image/image-store.ts';
import { fakeNode, nodeOver } from '../fakes/fake-node.ts';
import { addImage, type FakeRegistry } from '../fakes/registry.ts';

// Two real image stores, without the connection between them.
let registry: FakeRegistry;
let images: Images;
let there: Images;
let [from, to]: readonly NodeImages[] = [];
const { signal } = new AbortController();

useImageStore((opened) => {
  ({ registry, images } = opened);
  from = nodeOf(images);
  dir = opened.dir;
});
let dir = '';
beforeEach(async () => {
  there = await openTestImages(join(dir, 'there'));
  to = nodeOf(there);
  return () => there.close();
});

function nodeOf(store: Images): NodeImages {
  return imagesOn(fakeNode({ engine: { images: store } }).node);
}

/** A node that answers with these images. */
function nodeWith(id: string, { find, save, load }: NodeImages): Node {
  return createNode({ id, hostname: id, isHere: false }, async (operation, input, call) => {
    const { name, body, ...image } = input as Record<string, never>;
    if (operation === findImageOnNode) return find(name!, body!['layers'], call.signal);
    if (operation === saveImageOnNode) return save(name!, body!['without'], call.signal);
    return load(body!, { id: image['id']!, names: image['names']! }, call.signal);
  });
}

function needed(one: NodeImages | undefined): NodeImages {
  if (one === undefined) throw new Error('no node');
  return one;
}

const base = tar('modules', noise(300_000));

async function build(name: string, source: string): Promise<string> {
  const { id } = addImage(registry, `library/${name}`, '1', [base, tar('source', source)]);
  await images.pull({ reference: `${name}:1` });
  return id;
}

const copy = (name: string, names: readonly string[] = [name]) =>
  copyImage({ from: needed(from), to: needed(to), name, names, signal });

test('a node only gets the layers that it does not have', async () => {
  await build('one', 'first');
  expect(await copy('one:1')).toMatchObject({ layerCount: 2, sentLayerCount: 2 });
  const id = await build('two', 'second');
  const second = await copy('two:1');
  expect(second).toMatchObject({ layerCount: 2, sentLayerCount: 1 });
  expect(second?.sentBytes).toBeLessThan(20_000);
  expect(await there.get('two:1')).toMatchObject({ id, tags: ['two:1'] });
  expect(there.layersOf(id).length).toBe(2);
  expect(await copy('two:1')).toMatchObject({ sentLayerCount: 0, sentBytes: 0 });
  expect(await copy('three:1')).toBeNull();
});

test('what it got can be copied on', async () => {
  await build('one', 'first');
  await copy('one:1');
  const id = await build('two', 'second');
  await copy('two:1');
  await images.remove('two:1', { force: true });
  await copyImage({ from: needed(to), to: needed(from), name: id, names: [], signal });
  expect(images.layersOf(id).length).toBe(2);
});

test('a node accepts no other image than the requested one, and no other names', async () => {
  const id = await build('one', 'first');
  await build('two', 'second');
  const lying: NodeImages = {
    ...needed(from),
    save: (_, without) => needed(from).save('two:1', without, signal),
  };
  const copying = { to: needed(to), name: 'one:1', names: [], signal };
  expect(await code(copyImage({ ...copying, from: lying }))).toBe('ENGINE_ARCHIVE_INVALID');
  expect(await there.list()).toEqual([]);
  const naming = { ...needed(from), save: () => needed(from).save('one:1', [], signal) };
  await copyImage({ ...copying, from: naming });
  expect(await there.list()).toMatchObject([{ id, tags: [] }]);
});

test('a requested image comes from the first node that has it and sends it whole', async () => {
  const id = await build('one', 'first');
  const asked: string[] = [];
  const broken: NodeImages = {
    ...needed(from),
    save: async function* () {
      yield Buffer.from('nothing');
    },
  };
  const nodes: Readonly<Record<string, NodeImages | undefined>> = {
    asking: to,
    leader: needed(to),
    manager: broken,
    worker: from,
  };
  const object = (node: string, role = 'worker', status = 'ready') => ({ id: node, role, status });
  const all = [
    object('worker'),
    object('manager', 'manager'),
    object('off', 'manager', 'down'),
    object('asking'),
    object('leader', 'manager'),
  ];
  const queries = { all: () => all } as unknown as Queries;
  const node = (wanted: string | null): Node => {
    asked.push(wanted!);
    return nodeWith(wanted!, needed(nodes[wanted!]));
  };
  const sources = { node, queries, nodeId: 'leader', clock: realClock };
  await copyFromAnyNode(sources, { id, node: 'asking', signal });
  expect(asked).toEqual(['asking', 'leader', 'manager', 'worker']);
  expect(await there.get(id)).toMatchObject({ id });
  const missing = `sha256:${'0'.repeat(64)}`;
  expect(await code(copyFromAnyNode(sources, { id: missing, node: 'asking', signal }))).toBe(
    'DAEMON_IMAGE_NOT_FOUND',
  );
});

describe('a hostile or damaged node', () => {
  // Time only passes while the node hesitates, so the other nodes are never late.
  const timers = new Map<() => void, number>();
  const after = (ms: number, fire: () => void): (() => void) => {
    timers.set(fire, ms);
    return () => void timers.delete(fire);
  };
  const passMinute = async (): Promise<void> => {
    await new Promise((resolve) => setImmediate(resolve));
    for (const [fire, ms] of timers) if (ms <= 60_000 && timers.delete(fire)) fire();
  };
  const provide = (id: string, first: NodeImages, asking = to): Promise<void> => {
    const nodes: Readonly<Record<string, NodeImages | undefined>> = { asking, first, second: from };
    const all = ['first', 'second'].map((one) => ({
      id: one,
      hostname: one,
      role: 'worker',
      status: 'ready',
    }));
    return copyFromAnyNode(
      {
        node: (wanted) => nodeWith(wanted!, needed(nodes[wanted!])),
        queries: { all: () => all } as unknown as Queries,
        nodeId: 'leader',
        clock: { ...realClock, after },
      },
      { id, node: 'asking', signal },
    );
  };

  test('can neither replace the image nor keep it from a node', async () => {
    const id = await build('one', 'first');
    const other = await build('two', 'second');
    const first: NodeImages = {
      ...needed(from),
      find: (_, layers) => needed(from).find(other, layers, signal),
    };
    await provide(id, first);
    expect(await there.list()).toMatchObject([{ id }]);
  });

  test('does not keep an image from a node by never answering', async () => {
    const id = await build('one', 'first');
    const never = (): Promise<never> => passMinute().then(() => new Promise<never>(() => undefined));
    await provide(id, { ...needed(from), find: never });
    expect(await there.get(id)).toMatchObject({ id });
    await there.remove(id, { force: true });
    const stall = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
      yield new Uint8Array(10);
      await never();
    };
    await provide(id, { ...needed(from), save: stall });
    expect(await there.get(id)).toMatchObject({ id });
  });

  test('may take longer for the first bytes, because it compresses the layers', async () => {
    const id = await build('one', 'first');
    let isWhole = false;
    const save: NodeImages['save'] = async function* (...wanted) {
      await passMinute();
      yield* needed(from).save(...wanted);
      isWhole = true;
    };
    await provide(id, { ...needed(from), save });
    expect(isWhole).toBe(true);
  });

  test('does not keep an image from a node by sending an archive without images', async () => {
    const id = await build('one', 'first');
    const save = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
      yield await Promise.resolve(tar('manifest.json', '[]'));
    };
    await provide(id, { ...needed(from), save });
    expect(await there.get(id)).toMatchObject({ id });
  });

  test('does not keep an image from a node because its own disk is full', async () => {
    const id = await build('one', 'first');
    const fail = async function* (): AsyncGenerator<never, void, undefined> {
      yield* [];
      throw new AppError({ code: 'ENGINE_DISK_FULL', message: 'the disk is full' });
    };
    const asking = { ...needed(to), load: fail };
    expect(await code(provide(id, needed(from), asking))).toBe('ENGINE_DISK_FULL');
    await provide(id, { ...needed(from), save: fail });
    expect(await there.get(id)).toMatchObject({ id });
  });

  test('can only send a short answer', async () => {
    let sentBytes = 0;
    const transportTo = (): HttpTransport => async () => ({
      status: 200,
      warning: null,
      body: (async function* () {
        for (; sentBytes < 10_000_000; sentBytes += 100_000) yield Buffer.alloc(100_000, ' ');
      })(),
      switched: () => {
        throw new Error('not an upgrade');
      },
    });
    const hostile = imagesOn(nodeOver(transportTo()));
    expect(await code(hostile.find('one:1', [], signal))).toBe('WIRE_BODY_TOO_LARGE');
    expect(sentBytes).toBeLessThan(1_000_000);
  });
});
