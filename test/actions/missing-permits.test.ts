import { expect, test } from 'vitest';
import { refuseMissing } from '../../src/actions/confine/refusal.ts';

test('a refusal for several permits names each place once', () => {
  const missing = ['a', 'b'].map((name) => ({
    kind: 'privileged',
    path: `services.${name}.privileged`,
  }));
  let message = '';
  try {
    refuseMissing('shop', missing);
  } catch (error) {
    message = error.message;
  }
  expect(message.match(/services?[. ]\w\b/g)).toEqual(['service a', 'service b']);
});
