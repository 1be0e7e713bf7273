import { expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { errorFromEnvelope } from '../../src/base/error-envelope.ts';
import { noSuch } from '../../src/base/error-fact.ts';
import { dockerWordsOf } from '../../src/docker/error-words.ts';
import { messageOf, prefixed, withoutService } from '../../src/docker/errors.ts';

// test/e2e/docker/error-words.short.e2e.ts causes the errors for real.
test.for([
  ['host:5000/web', 'host:5000/web:latest'],
  ['web:1', 'web:1'],
  ['0123456789ab', '0123456789ab'],
])('the missing image %s is %s for Docker', ([ours, theirs]) => {
  expect(dockerWordsOf(noSuch('image', ours))).toBe(`No such image: ${theirs}`);
});

test.for([
  undefined,
  { kind: 'of-a-later-version' },
  { kind: 'constructor' },
  { kind: 'no-such', name: 1 },
])('an error with the fact %j keeps its message', (fact) => {
  const error = errorFromEnvelope({ error: { code: 'A_B', message: 'no such volume: a', fact } });
  expect(dockerWordsOf(error)).toBe('no such volume: a');
});

test("the hint follows Docker's words, which name no service", async () => {
  const error = new AppError({
    code: 'CLUSTER_KEY_REFUSED',
    message: 'service a-1: it is wrong',
    hint: 'fix it',
  });
  const failure = await Promise.reject(error)
    .catch(withoutService)
    .catch(prefixed('cannot'))
    .catch(messageOf);
  expect(failure).toBe('cannot: it is wrong (hint: fix it)');
});
