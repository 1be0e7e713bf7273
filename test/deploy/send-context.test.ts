import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { FolderContexts } from '../../src/deploy/build/send-context.ts';

const dir = mkdtempSync(join(tmpdir(), 'flotilla-context-'));
mkdirSync(join(dir, 'src'));
writeFileSync(join(dir, 'src/main'), 'small');
writeFileSync(join(dir, 'video'), Buffer.alloc(9_000_000));
afterAll(() => rmSync(dir, { recursive: true }));

/** Returns the sizes of the uploads in whole megabytes, and the events. */
async function build(answer: (context: object) => object[], isCheck = false) {
  const uploads: number[] = [];
  const client = {
    call: async (_, { body }) => ({
      id: String(uploads.push(Math.floor(Buffer.concat(await Array.fromAsync(body)).length / 1e6))),
    }),
    events: async function* (_, { body }) {
      yield* answer(body.contexts['']);
    },
  };
  const folders = new FolderContexts({ client }, { isCheck });
  const events = await Array.fromAsync(
    folders.build({ contexts: { '': await folders.send('', dir, null) } }),
  );
  return { uploads, events };
}

const built = { kind: 'built', image: 'sha256:1' };

test('a check sends nothing', async () => {
  expect(await build(() => [], true)).toEqual({ uploads: [], events: [] });
});

test('a build sends a listing, and then the files that the daemon asks for', async () => {
  const wanted = { kind: 'files-wanted', context: '', paths: ['src'] };
  expect(await build(() => [wanted, built])).toEqual({ uploads: [0, 0], events: [built] });
});

test.for(['DAEMON_UNKNOWN_KEY', 'DAEMON_NODE_OUTDATED'])(
  'after %s, it sends the whole directory',
  async (code) => {
    const answer = (context: object) => {
      if ('isListing' in context) throw new AppError({ code, message: 'isListing is unknown' });
      return [built];
    };
    expect(await build(answer)).toEqual({ uploads: [0, 9], events: [built] });
  },
);
