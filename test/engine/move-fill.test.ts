import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { moveFill } from '../../src/engine/volume/copy-up.ts';
import { syncDir } from '../../src/os/files.ts';

vi.mock('../../src/os/files.ts', { spy: true });

test('the moved files are on disk before their copy is removed, and so is that removal afterwards', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'move-fill-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const [fill, data] = [join(dir, '_data.fill'), join(dir, '_data')];
  for (const one of [fill, data]) mkdirSync(one);
  writeFileSync(join(fill, 'seed'), '');
  const synced = [];
  vi.mocked(syncDir).mockImplementation(
    async (path) => void synced.push({ path, files: readdirSync(data), hasCopy: existsSync(fill) }),
  );
  await moveFill(fill, data);
  expect(synced).toEqual([
    { path: data, files: ['seed'], hasCopy: true },
    { path: dir, files: ['seed'], hasCopy: false },
  ]);
});
