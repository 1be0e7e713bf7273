import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isEmptied } from '../../src/model/data/data-loss.ts';
import { measureTrees } from '../../src/os/tree-size.ts';

test.for([
  { name: 'a database has started over', files: 30, rewritten: 30, bytes: 90, isLost: true },
  { name: 'one old file is left', files: 30, rewritten: 29, bytes: 90, isLost: false },
  { name: 'a new database is larger', files: 30, rewritten: 30, bytes: 200, isLost: true },
  { name: 'assets are copied again', files: 30, rewritten: 30, bytes: 90, apart: 0, isLost: false },
  { name: 'a program rewrites its few files', files: 19, rewritten: 19, bytes: 90, isLost: false },
])(
  '$name: the volume counts as emptied: $isLost',
  async ({ files, rewritten, bytes, apart = 1, isLost }) => {
    const dir = mkdtempSync(join(tmpdir(), 'tree-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const write = async (count: number, size: number, seconds: number) => {
      for (let index = 0; index < count; index += 1) {
        writeFileSync(join(dir, `${index}`), 'x'.repeat(size));
        utimesSync(join(dir, `${index}`), seconds, seconds + index * apart);
      }
      return (await measureTrees([dir])).get(dir);
    };
    expect(isEmptied(await write(files, 100, 1_000), await write(rewritten, bytes, 2_000))).toBe(isLost);
  },
);
