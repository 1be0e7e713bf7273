import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach } from 'vitest';
import { daemonLogs } from '../daemon-logs.ts';

const keptDir = join(import.meta.dirname, '..', '..', '.cache', 'test-logs');

// A test file removes its daemons' directories at the end, so a failed test copies their logs.
afterEach(({ task }) => {
  if (task.result?.state !== 'fail') return;
  const dir = join(keptDir, task.file.name, task.name.replaceAll(/\W+/g, '-').slice(0, 80));
  mkdirSync(dir, { recursive: true });
  // Vitest only prints the errors when the whole run has ended.
  const errors = (task.result.errors ?? []).flatMap((one) => [one.stack ?? one.message, one.diff ?? '']);
  writeFileSync(join(dir, 'errors.txt'), errors.join('\n'));
  for (const [name, pathOf] of daemonLogs) {
    if (!existsSync(pathOf())) continue;
    copyFileSync(pathOf(), join(dir, `${name}.log`));
  }
});
