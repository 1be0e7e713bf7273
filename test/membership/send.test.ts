import { once } from 'node:events';
import { Duplex, PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import type { Serve } from '../../src/actions/node.ts';
import { takeVolumeStep } from '../../src/api/volume-data.ts';
import { sendOver } from '../../src/membership/send.ts';
import { encodeFrame, frameTypes } from '../../src/wire/frames.ts';
import type { HttpTransport } from '../../src/wire/http-client.ts';

/** A connection to another node. `packets`: what was written to it at once. */
async function spliced(): Promise<{ near: PassThrough; packets: Buffer[] }> {
  const packets: Buffer[] = [];
  const socket = new Duplex({
    read: () => undefined,
    writev: (chunks, done) => {
      packets.push(Buffer.concat(chunks.map((one) => one.chunk)));
      done();
    },
  });
  const response = { status: 101, warning: null, switched: () => ({ socket, head: new Uint8Array() }) };
  const send = sendOver((async () => response) as unknown as HttpTransport, { name: 'node2' });
  const call = { signal: new AbortController().signal, token: null, warn: () => undefined };
  const serve = await send(takeVolumeStep, { node: 'n2', body: { kind: 'remove', name: 'data' } }, call);
  const near = new PassThrough();
  await (serve as Serve)(near, new Uint8Array());
  await new Promise(setImmediate);
  packets.length = 0;
  return { near, packets };
}

const frame = Buffer.from(encodeFrame(frameTypes.signal, Buffer.from('HUP')));

test('the head and the payload of a frame travel together', async () => {
  const { near, packets } = await spliced();
  near.push(frame.subarray(0, 5));
  near.push(frame.subarray(5));
  await expect.poll(() => packets).toEqual([frame]);
});

test('the last frame of a client that leaves at once still arrives', async () => {
  const { near, packets } = await spliced();
  near.push(frame);
  near.destroy();
  await once(near, 'close');
  expect(packets).toEqual([frame]);
});
