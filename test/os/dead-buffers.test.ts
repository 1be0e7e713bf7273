import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

test('reading a large file keeps few of its buffers', { timeout: 60_000 }, () => {
  const script = `
    const { readPieces } = await import(process.argv[1]);
    let mostBytes = 0;
    for await (const _ of readPieces('/dev/zero', { offset: 0, sizeBytes: 200e6 }))
      mostBytes = Math.max(mostBytes, process.memoryUsage().arrayBuffers);
    console.log(mostBytes);`;
  const files = join(import.meta.dirname, '../../src/os/files.ts');
  const flags = ['--expose-gc', '--no-concurrent-array-buffer-sweeping', '--input-type=module'];
  const printed = execFileSync(process.execPath, [...flags, '-e', script, files], { encoding: 'utf8' });
  expect(Number(printed)).toBeLessThan(25e6);
});
