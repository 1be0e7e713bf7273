import { expect, test } from 'vitest';
import { routedChangeOf, withRoutedChange } from '../../src/model/directory/routed-change.ts';
import { fc } from '../property.ts';

const servers = fc
  .uniqueArray(
    fc.record({
      taskId: fc.constantFrom('a', 'b', 'c', 'd'),
      state: fc.constantFrom('serving', 'coming'),
    }),
    { selector: (one) => one.taskId },
  )
  .map((all) => all.toSorted((a, b) => a.taskId.localeCompare(b.taskId)));
const routed = fc.record({
  isAwaited: fc.boolean(),
  routes: fc.uniqueArray(fc.record({ id: fc.constantFrom('1', '2', '3'), port: fc.nat(1), servers }), {
    selector: (one) => one.id,
  }),
});

test('a node that applies the change has the service as the leader has it', async () => {
  await fc.assert(
    fc.property(routed, routed, (before, now) => {
      expect(withRoutedChange(before, routedChangeOf(before, now))).toEqual(now);
    }),
  );
});

test('a change has no server that is as it was', () => {
  const service = (...taskIds: string[]) => ({
    routes: [{ id: '1', servers: taskIds.map((taskId) => ({ taskId })) }],
  });
  expect(routedChangeOf(service('a', 'b'), service('b', 'c'))).toEqual({
    service: service('c'),
    goneServers: [['1', 'a']],
  });
});
