import { expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { dockerWordsOf } from '../../src/docker/error-words.ts';
import { messageOf, prefixed, withoutService } from '../../src/docker/errors.ts';

test.for([
  ['no such container: web', 'No such container: web'],
  ['no such image: host:5000/web', 'No such image: host:5000/web:latest'],
  ['no such image: web:1', 'No such image: web:1'],
  ['no such image: 0123456789ab', 'No such image: 0123456789ab'],
  ['no such volume: data', 'get data: no such volume'],
  ['no such network: back', 'network back not found'],
  [
    'container a: there is no program "bash" in the image',
    'container a: exec: "bash": executable file not found in $PATH',
  ],
  ['no such service: web', 'no such service: web'],
  [
    "a:1 can't be pulled: host has no image a:1",
    'manifest for a:1 not found: manifest unknown: host has no image a:1',
  ],
  ['a: port 80/tcp is published by b', 'port is already allocated: a: port 80/tcp is published by b'],
  [
    'port 80/tcp on 0.0.0.0 is in use by nginx',
    'failed to bind host port 0.0.0.0:80/tcp: address already in use by nginx',
  ],
  [
    'container a: crun refused: writing file `cpuset.cpus`',
    'Requested CPUs are not available: container a: crun refused: writing file `cpuset.cpus`',
  ],
  ['anything else', 'anything else'],
])('%s is %s for Docker', ([ours, theirs]) => {
  expect(dockerWordsOf(ours)).toBe(theirs);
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
