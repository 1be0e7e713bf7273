import { expect, test } from 'vitest';
import { inspectContainer, removeNamedServices } from '../../src/api/containers.ts';
import { planPromotion } from '../../src/api/standby.ts';
import { runIn } from '../../src/cli/run.ts';
import * as offers from '../../src/model/problems/fix-actions.ts';
import { advice, type FixAction } from '../../src/model/problems/fix.ts';
import { fixOperations } from '../../src/ui/data/fix-operations.ts';
import { answered } from './answered.ts';

/** The input of the first call that changes something, if that is the action's operation. */
async function inputOfCommand({ command, operation }: FixAction): Promise<unknown> {
  let sent: unknown;
  const call = (called, input) => {
    if (called === removeNamedServices) return Promise.resolve({ removed: [] });
    if (called === planPromotion)
      return Promise.resolve({ standby: { volumes: [], from: null }, nowMs: 0 });
    if (called === inspectContainer)
      return Promise.resolve({ Id: 'a', Name: `/${input.name}`, Config: { Labels: {} } });
    if (called.method === 'GET') return Promise.resolve([]);
    sent ??= called === fixOperations[operation] ? input : called.path;
    throw new Error('recorded');
  };
  const daemon = async () => ({ call, events: call });
  const run = async (args, context) => {
    await runIn({ ...context, daemon }, args);
  };
  const confirmation = operation === 'promoteVolume' ? ['--yes'] : [];
  const printed = await answered({ run }, {}, [...command.split(' ').slice(1), ...confirmation]);
  return sent ?? printed;
}

/** A command also sends the flags that were not given. */
const withoutDefaults = (input: unknown) =>
  JSON.parse(
    JSON.stringify(input, (_, value) => (value === false || value === null ? undefined : value)),
  );

// `service update --force` reads the definition and sends it back, because older leaders lack `recreateService`.
test.for(Object.entries(offers).filter(([name]) => name !== 'recreateService'))(
  'the button of %s makes the call of its command',
  async ([name, offer]) => {
    const action = offer('shop', ['rollBack', 'restoreRevision'].includes(name) ? 3 : 'web');
    expect(withoutDefaults(await inputOfCommand(action))).toEqual(action.input);
  },
);

test('advice has the commands in its text, and their actions beside it', () => {
  const [run, accept] = [offers.runBackup('db'), offers.acceptBackupLoss('db')];
  expect(advice`${advice`run \`${run}\``} ${'or'} ${accept}`).toEqual({
    text: 'run `flotilla backup run db` or flotilla backup accept-loss db',
    actions: [run, accept],
  });
});
