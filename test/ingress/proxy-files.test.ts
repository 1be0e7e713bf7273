import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { ProxyFiles } from '../../src/ingress/proxy-files.ts';
import { makeMemoryDir } from '../../src/os/memory-dir.ts';

vi.mock('../../src/os/memory-dir.ts', () => ({ makeMemoryDir: vi.fn() }));

test('there is no directory for keys until a tmpfs can be mounted', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-proxy-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const files = new ProxyFiles({ dir, log: silentLog });
  vi.mocked(makeMemoryDir).mockReturnValueOnce('EPERM').mockReturnValueOnce(null);
  await expect(files.create()).rejects.toMatchObject({
    code: 'INGRESS_PROXY_FAILED',
    message: expect.stringContaining(`${dir} (EPERM)`),
  });
  expect(readdirSync(dir)).toEqual([]);
  await files.create();
  expect(readdirSync(dir)).toContain('certificates');
});
