import { expect, test } from 'vitest';
import { preflight } from '../../src/actions/projects/preflight.ts';
import { pullImages } from '../../src/api/images.ts';
import type { Net } from '../../src/net/net.ts';
import type { Queries } from '../../src/manager/queries.ts';
import { deployment, service } from '../cluster/world.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode } from '../fakes/fake-node.ts';

const engine = fakeEngine({ clock: { nowMs: () => 0 } });

/** What a user sees: the progress, and the error of the call. */
async function printed(events: AsyncIterable<unknown>): Promise<string> {
  let text = '';
  try {
    for await (const event of events) text += `${JSON.stringify(event)}\n`;
  } catch (error) {
    text += String(error);
  }
  return text;
}

async function pull(images: readonly string[], ignoreFailures: boolean = false): Promise<string> {
  const wanted = images.map((reference) => ({ reference, policy: 'missing' }));
  return await printed(
    await fakeNode({ engine }).call(pullImages, { body: { images: wanted, ignoreFailures } }),
  );
}

const count = (text: string, part: string): number => text.split(part).length - 1;

test.for([
  [['none'], false],
  [['none', 'nothing'], false],
  [['none', 'nothing'], true],
] as const)('`pull` of %j shows each reason once (ignoring failures: %j)', async ([names, ignores]) => {
  const text = await pull(names, ignores);
  for (const name of names) expect(count(text, `no registry has ${name}`), text).toBe(1);
});

test('`up` shows the reason of a failed pull once', async () => {
  const queries = { all: () => [], services: () => [], tasksWithGuests: () => [] } as unknown as Queries;
  const net = { checkPortsFree: async () => undefined } as unknown as Net;
  const application = deployment({ web: service({ image: 'none' }), db: service({ image: 'nothing' }) });
  const { signal } = new AbortController();
  const text = await printed(preflight({ engine, queries, net }, application, { signal }));
  for (const name of ['none', 'nothing']) expect(count(text, `no registry has ${name}`), text).toBe(1);
});
