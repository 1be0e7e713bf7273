import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const probe = `import net from 'node:net';
process.on('exit', () => console.error('limit', net.getDefaultAutoSelectFamilyAttemptTimeout()));`;

test.for(['daemon/main.ts', 'cli/main.ts', 'manager/certificates/acme-worker.ts'])(
  'from its start, %s gives each address of a far host time for a lost SYN',
  { timeout: 180_000 },
  (file) => {
    const argv = [
      '--import',
      `data:text/javascript,${encodeURIComponent(probe)}`,
      `src/${file}`,
      '--help',
    ];
    const { stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
    expect(Number(/^limit (\d+)$/m.exec(stderr)?.[1]), stderr).toBeGreaterThan(2000);
  },
);
