import { expect, test } from 'vitest';
import { UntouchedData } from '../../src/agent/untouched-data.ts';

const never = () => new Promise(() => undefined);
const assigned = { task: { rollout: { readyMs: null } }, spec: {} };

/** In: what each look at the volume finds. Out: after each exit, the delay of the restart and the report. */
async function exits(looks: (() => Promise<unknown>)[]): Promise<string> {
  let [look] = looks;
  const data = new UntouchedData({
    clock: { sleep: async () => look === never || never() },
    engine: {
      containers: { mounts: () => [{ kind: 'volume' }] },
      volumes: { isUnchangedSince: () => look() },
    },
  });
  const seen: string[] = [];
  for (const [restarts, next] of looks.entries()) {
    look = next;
    const finishedMs = restarts + 1;
    await data.look(assigned, { createdMs: 0, finishedMs });
    const delayMs = data.delayMsOf(assigned, { delayMs: 100, restarts });
    seen.push(
      `${delayMs}${data.addTo({ state: 'restarting', finishedMs }).isDataUntouched ? ' untouched' : ''}`,
    );
    expect(data.addTo({ state: 'running', finishedMs }).isDataUntouched).toBeUndefined();
  }
  return seen.join(', ');
}

const same = async () => true;

test('untouched data is only reported while the restart is held back', async () => {
  expect(await exits([same, same, same, same])).toBe('100, 100, 10000 untouched, 100');
});

test.for([
  ['has changed', async () => false],
  ["can't be read", () => Promise.reject(new Error('EIO'))],
  ['does not answer', never],
])('there is no proof once the volume %s', async ([, look]) => {
  expect(await exits([same, look, same])).toBe('100, 100, 100');
});
