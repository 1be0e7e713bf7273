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
  ['ciphertext verification failed Fatal: repository contains errors', 'damage'],
  ['Fatal: LoadIndex returned errors', 'damage'],
  ['it was killed by SIGKILL, perhaps for lack of memory', 'outage'],
  ['fatal error: runtime: out of memory', 'outage'],
  ['signal interrupt received, cleaning up', 'outage'],
  ['Fatal: unable to create temporary directory: read-only file system', 'outage'],
  ['open data/1f: too many open files Fatal: repository contains errors', 'outage'],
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
