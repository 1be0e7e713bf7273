import { createCipheriv, createHash, randomBytes } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { poly1305 } from '@noble/ciphers/_poly1305.js';
import { decideRetention } from '../../src/model/backups/retention.ts';
import { timed } from './harness.ts';

// Real runs would need an hour to fill a repository, so this writes restic's files itself.
// Source: restic's design document, "Repository Format" and "Keys, Encryption and MAC".

const everyMs = 5 * 60_000;
const runsOfDay = 288;

/**
 * Repeats the files that `run` adds, as if its schedule had run for five weeks, and were just about to prune. The added
 * index files name packs that don't exist, so the repository fails a check. Returns the number of kept backups.
 */
export async function ageRepository(
  env: Readonly<Record<string, string>>,
  run: () => Promise<unknown>,
): Promise<number> {
  const dir = env['RESTIC_REPOSITORY'];
  const cat = async (...what: string[]) =>
    JSON.parse((await timed(['restic', 'cat', '--no-cache', '--no-lock', ...what], { env })).stdout);
  const known = ['snapshots', 'index'].flatMap((kind) => readdirSync(join(dir, kind)));
  await run();
  const added = (kind: string) => readdirSync(join(dir, kind)).filter((id) => !known.includes(id));
  const snapshots = await Promise.all(added('snapshots').map((id) => cat('snapshot', id)));
  const indexes = await Promise.all(added('index').map((id) => cat('index', id)));
  const key = await cat('masterkey');
  const write = (kind: string, value: object) => {
    const sealed = seal(key, JSON.stringify(value));
    writeFileSync(join(dir, kind, createHash('sha256').update(sealed).digest('hex')), sealed);
  };
  const times = keptTimes(Date.now() - 2 * everyMs);
  for (const timeMs of times)
    for (const one of snapshots) {
      const tags = one.tags.map((tag) => (tag.startsWith('set=') ? `set=${timeMs}` : tag));
      write('snapshots', { ...one, tags, time: new Date(timeMs).toISOString() });
    }
  // The last prune has left one index for the kept backups, and each run since has added its own.
  write('index', { packs: times.flatMap(() => indexes.flatMap((one) => withNewIds(one.packs))) });
  for (let count = 0; count < runsOfDay; count += 1)
    for (const one of indexes) write('index', withNewIds(one));
  return times.length;
}

function keptTimes(newestMs: number): number[] {
  const all = Array.from({ length: 35 * runsOfDay }, (_, age) => ({
    id: `${age}.`,
    parts: [],
    timeMs: newestMs - age * everyMs,
  })).toReversed();
  const expired = new Set(decideRetention(all, { isFrequent: true, keep: 7, newestId: '0.' }).expired);
  return all.flatMap(({ id, timeMs }) => (expired.has(id) ? [] : timeMs));
}

function withNewIds(value: object) {
  return JSON.parse(
    JSON.stringify(value).replaceAll(/[0-9a-f]{64}/g, () => randomBytes(32).toString('hex')),
  );
}

/** AES-256 in counter mode, with Poly1305-AES. */
function seal({ encrypt, mac }, text: string): Buffer {
  const [key, k, r] = [encrypt, mac.k, mac.r].map((one) => Buffer.from(one, 'base64'));
  const nonce = randomBytes(16);
  const data = createCipheriv('aes-256-ctr', key, nonce).update(text);
  const macKey = Buffer.concat([r, createCipheriv('aes-128-ecb', k, null).update(nonce)]);
  return Buffer.concat([nonce, data, poly1305(data, macKey)]);
}
