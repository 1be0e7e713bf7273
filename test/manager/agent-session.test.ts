import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { AgentSession } from '../../src/manager/agent-session.ts';

test('a report and a response that arrive right behind another response are not left waiting', async () => {
  const submit = vi.fn<() => Promise<object>>(async () => ({ result: 0 }));
  const session = new AgentSession({
    planner: { submit },
    end: { probe: (respond) => respond() },
    facts: { nodeId: 'one' },
    clock: { nowMs: () => 0 },
    versions: {},
    held: null,
    publisher: { subscribe: () => undefined },
    onIntroduced: () => undefined,
  } as never);
  session.resume();
  await nextTurn();
  submit.mockClear();

  const responses: string[] = [];
  session.probe(() => responses.push('first'));
  session.report({ nodeId: 'one', tasks: [], removedVolumes: ['data'] });
  session.probe(() => responses.push('second'));
  await nextTurn();
  expect([submit.mock.calls.length, responses]).toEqual([1, ['first', 'second']]);
});
