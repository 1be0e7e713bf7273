import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { CheckOut } from '../../src/actions/git/check-out.ts';
import { KeptCheckout } from '../../src/actions/git/kept-checkout.ts';
import { cachedCopies } from '../../src/engine/volume/cached-copies.ts';
import { startGitServer } from '../e2e/git-server.ts';

const rootDir = mkdtempSync(join(tmpdir(), 'flotilla-checkout-'));
const server = await startGitServer(join(rootDir, 'server'));
afterAll(() => {
  server.close();
  rmSync(rootDir, { recursive: true });
});

let runs = 0;

/** Checks out the branch as a run does. Returns its files, and the identity of the file `same`. */
async function run(url: string) {
  const dir = join(rootDir, 'jails', String((runs += 1)));
  const places = { dir, scratchDir: `${dir}.git` };
  const source = { id: 'one', settings: { url } };
  const checkout = new KeptCheckout(
    { daemon: { rootDir } },
    { project: 'shop', run: {}, source, ...places },
  );
  mkdirSync(dir, { recursive: true });
  await checkout.take();
  const access = {
    settings: { url },
    keyDir: rootDir,
    environment: { PATH: process.env['PATH'] },
    signal: new AbortController().signal,
  };
  await new CheckOut(access, { ...places, wanted: 'refs/heads/main' }).perform();
  const paths = execFileSync('find', ['-type', 'f', '!', '-name', '.*', '-printf', '%P '], {
    cwd: dir,
    encoding: 'utf8',
  });
  const files = Object.fromEntries(
    paths
      .trim()
      .split(' ')
      .map((path) => [path, readFileSync(join(dir, path), 'utf8')]),
  );
  const { ino, ctimeMs } = statSync(join(dir, 'same'));
  await checkout.keep();
  return { files, same: `${ino} ${ctimeMs}` };
}

test('a run finds exactly the files of its commit, and git leaves the unchanged ones alone', async () => {
  const { url, git, push } = await server.repository('shop');
  await push({ same: 'a\n', changed: '1', 'old/file': 'x' });
  const first = await run(url);
  await git('rm', '-qr', 'old');
  await push({ changed: '2', old: 'now a file' });
  expect(await run(url)).toEqual({
    files: { same: 'a\n', changed: '2', old: 'now a file' },
    same: first.same,
  });
  await push({ '.gitattributes': 'same text eol=crlf' });
  expect((await run(url)).files).toEqual({ same: 'a\r\n', changed: '2', old: 'now a file' });
  await git('reset', '-q', '--hard', 'HEAD~2');
  expect((await run(url)).files).toEqual(first.files);
}, 60_000);

test('a checkout that is being removed only delays the runs of its own application', async () => {
  const removal = Promise.withResolvers<void>();
  using _ = vi.spyOn(cachedCopies, 'reclaim').mockReturnValueOnce(removal.promise);
  const taken: string[] = [];
  const take = async (project: string) => {
    const source = { id: 'one', settings: { url: 'unused' } };
    await new KeptCheckout({ daemon: { rootDir } }, { project, source }).take();
    taken.push(project);
  };
  const slow = [take('slow'), take('slow')];
  await take('other');
  removal.resolve();
  await Promise.all(slow);
  expect(taken).toEqual(['other', 'slow', 'slow']);
});
