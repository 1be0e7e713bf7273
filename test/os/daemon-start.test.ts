import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startDaemon } from '../../src/os/daemon-start.ts';

test("the daemon gets the settings of the command that starts it, but not the user's access token", async () => {
  const logDir = mkdtempSync(join(tmpdir(), 'flotilla-start-'));
  const [script, seen] = [join(logDir, 'daemon.cjs'), join(logDir, 'seen')];
  writeFileSync(
    script,
    `const fs = require('node:fs');
     fs.writeFileSync(${JSON.stringify(seen)}, JSON.stringify(process.env));
     fs.writeSync(3, 'ready');`,
  );
  try {
    const env = { FLOTILLA_ROOT: '/somewhere', FLOTILLA_ACCESS_TOKEN: 'FLTKA-1-secret' };
    const launcher = join(import.meta.dirname, '../../packaging/run-daemon.sh');
    expect(await startDaemon({ launcher, script, logDir, env })).toBeNull();
    const text = readFileSync(seen, 'utf8');
    expect(text).toContain('/somewhere');
    expect(text).not.toContain('FLTKA');
  } finally {
    rmSync(logDir, { recursive: true, force: true });
  }
});
