import { expect, test, vi } from 'vitest';
import { realClock } from '../../src/os/real-clock.ts';
import { restic, resticFailure } from '../../src/os/programs/restic-process.ts';
import { findDamage } from '../../src/os/programs/restic.ts';

vi.mock('../../src/os/programs/restic-process.ts', async (real) => ({
  ...(await real()),
  restic: vi.fn(),
}));

const { signal } = new AbortController();
const repository = { variables: {}, cacheDir: '', clock: realClock, signal, warn: () => undefined };

test.for([
  ['ciphertext verification failed', 'damage'],
  ['the repository keeps failing: Load(<data/1f>, 9, 0) returned error: unexpected EOF', 'damage'],
  ['the repository keeps failing: unexpected HTTP response (503): 503 Service Unavailable', 'outage'],
  ['read: connection reset by peer Fatal: repository contains errors', 'outage'],
  ['no progress for 90 seconds', 'outage'],
])('if only the check fails with "%s", that counts as %s', async ([text, verdict]) => {
  vi.mocked(restic).mockImplementation(async (_, [verb]) => {
    if (verb === 'check') throw resticFailure(repository, text);
    return '[]';
  });
  const found = findDamage(repository, '1/1');
  await (verdict === 'damage' ? expect(found).resolves.toBe(text) : expect(found).rejects.toThrow(text));
});
