import { expect, test } from 'vitest';
import { askNodes } from '../../src/actions/ask-nodes.ts';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

/** Each node is named after what it does. No call heeds its signal. */
function asking(ids: string[], more = {}) {
  const clock = new ManualClock();
  const ask = async ({ id }) => {
    if (id === 'old') throw new AppError({ code: 'DAEMON_NODE_OUTDATED', message: 'old' });
    if (id === 'broken') throw new Error('broken');
    if (id.endsWith('slow')) await clock.sleep(9_000);
    return id;
  };
  const parts = { clock, log: silentLog, node: (id) => ({ id, isHere: id.startsWith('own') }) };
  const nodes = ids.map((id) => ({ id, status: id.endsWith('off') ? 'down' : 'ready' }));
  const results = askNodes(parts as never, { nodes: nodes as never, msMax: 3_000, ask, ...more });
  return { clock, kinds: results.then((all) => all.map((one) => one.kind).join(' ')) };
}

test('each node has a result at the deadline, whatever the others do', async () => {
  const { clock, kinds } = asking(['slow', 'good', 'off', 'old', 'broken', 'own-off', 'own-slow']);
  await new Promise(setImmediate);
  await clock.advance(3_000);
  expect(await kinds).toBe('late answer down outdated error answer late');
});

test('a caller can wait for its own node', async () => {
  const { clock, kinds } = asking(['slow', 'own-slow'], { awaitsOwn: true });
  await clock.advance(3_000);
  await clock.advance(6_000);
  expect(await kinds).toBe('late answer');
});

test('a caller that has heard enough gets the results, and one that has left gets its reason', async () => {
  expect(await asking(['slow'], { enough: Promise.resolve() }).kinds).toBe('late');
  const caller = new AbortController();
  const { kinds } = asking(['slow'], { signal: caller.signal });
  caller.abort(new Error('left'));
  await expect(kinds).rejects.toThrow('left');
});
