import { expect, test } from 'vitest';
import { unixTimeMs } from '../../src/base/duration.ts';
import { parseRecord } from '../../src/engine/logs/log-format.ts';
import { fc } from '../property.ts';

test('the time of a log line, given as --since, is the time that the line is compared by', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1e9, max: 4e9 }), fc.nat(999_999_999), (seconds, nanos) => {
      const fraction = String(nanos).padStart(9, '0');
      const time = new Date(seconds * 1000).toISOString().replace('000Z', `${fraction}+00:00`);
      expect(parseRecord(`${time} stdout F a`)).toMatchObject({
        timeMs: unixTimeMs(`${seconds}.${fraction}`),
      });
    }),
  );
});
