import { expect, test } from 'vitest';
import { refusalOf } from '../../src/base/refusal.ts';

test('each reason of a refusal names its place once', () => {
  const reason = { severity: 'error', code: 'DAEMON_NOT_PERMITTED', line: 0, column: 0 } as const;
  const { message } = refusalOf([
    { ...reason, path: 'services.a', message: 'services.a: no permit' },
    { ...reason, path: 'services.b', message: 'no permit' },
  ]);
  expect(message.split('\n').slice(1)).toEqual([
    '  DAEMON_NOT_PERMITTED services.a: no permit',
    '  DAEMON_NOT_PERMITTED services.b: no permit',
  ]);
});
