import { expect, test } from 'vitest';
import { compareText } from '../../src/base/compare-text.ts';
import { emptyOutbox, failureIdOf } from '../../src/model/problems/notifications.ts';
import {
  afterDelivery,
  isAlarmUnheard,
  openDeliveries,
  tidied,
} from '../../src/model/problems/outbox.ts';
import { fc } from '../property.ts';

const receiver = { mail: { to: ['a', 'b', 'c'] } };
const messageOf = (id: string, problem = id) => ({ id, notices: [{ id: problem }] });

/** Out: the outbox after a server has given these answers, by address. */
function answered(outbox, delivery, answers) {
  const refused = delivery.to
    .filter((one) => answers[one] !== 'accepts')
    .map((address) => ({ address, message: 'no', isFinal: answers[address] === 'rejects' }));
  return tidied(
    afterDelivery(outbox, { receiver, delivery, outcome: { kind: 'answered', refused }, nowMs: 0 }),
  );
}

test('an address that works gets each message once, and those of one problem in order, whatever others answer', async () => {
  const answer = fc.constantFrom('accepts', 'rejects', 'defers');
  const attempts = fc.array(fc.record({ pick: fc.nat(), b: answer, c: answer }), {
    minLength: 8,
    maxLength: 40,
  });
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom('x', 'y', 'z'), { maxLength: 8 }),
      attempts,
      (problems, all) => {
        const messages = problems.map((one, index) => messageOf(`${one}${index}`, one));
        let outbox = { ...emptyOutbox, messages };
        const got = { a: [], b: [], c: [] };
        for (const { pick, ...others } of all) {
          const open = openDeliveries(receiver, outbox);
          const forA = open.filter((one) => one.to.includes('a'));
          const delivery = forA[pick % forA.length] ?? open[pick % open.length];
          if (delivery === undefined) break;
          const answers = { a: 'accepts', ...others };
          for (const one of delivery.to)
            if (answers[one] === 'accepts') got[one].push(delivery.message.id);
          outbox = answered(outbox, delivery, answers);
        }
        expect(new Set(got.a)).toEqual(new Set(messages.map((one) => one.id)));
        for (const ids of Object.values(got))
          for (const same of Map.groupBy(ids, (id) => id[0]).values())
            expect(same).toEqual([...new Set(same)].toSorted(compareText));
      },
    ),
  );
});

test('an address that defers for ever does not fill the outbox', () => {
  let outbox = emptyOutbox;
  for (let count = 0; count < 50; count += 1) {
    outbox = { ...outbox, messages: [...outbox.messages, messageOf(`m${count}`)] };
    outbox = answered(outbox, openDeliveries(receiver, outbox).at(-1), {
      a: 'accepts',
      b: 'accepts',
      c: 'defers',
    });
  }
  expect([outbox.messages.length, outbox.failure, outbox.rejected]).toMatchObject([
    10,
    undefined,
    [{ address: 'c' }],
  ]);
});

const told = (id: string, severity = 'warning') => ({
  ...emptyOutbox,
  told: [{ notice: { id, severity } }],
});
const dead = (severity: string) => ({ ...told('x', severity), missed: ['x'], failure: {} });

test.for([
  ['there is no receiver', {}, false],
  ['the only receiver fails', { ops: { ...emptyOutbox, failure: {} } }, true],
  ['another receiver has the alarm', { ops: dead('critical'), other: told('x') }, false],
  [
    'it still waits for the other',
    { ops: dead('critical'), other: { ...told('x'), messages: [messageOf('x')] } },
    true,
  ],
  ['the other does not want the alarm', { ops: dead('warning'), other: emptyOutbox }, true],
  [
    'the other knows that warnings get lost',
    { ops: dead('warning'), other: told(failureIdOf('ops')) },
    false,
  ],
  [
    'that is not enough for a critical alarm',
    { ops: dead('critical'), other: told(failureIdOf('ops')) },
    true,
  ],
])('whether alarms are unheard if %s', ([, outboxes, expected]) => {
  expect(isAlarmUnheard(new Map(Object.entries(outboxes)))).toBe(expected);
});
