import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ping } from '../../src/api/ping.ts';
import { version } from '../../src/api/system.ts';
import { programVersion } from '../../src/base/version.ts';
import type { CliContext } from '../../src/cli/context.ts';
import { connectOrStart } from '../../src/cli/daemon-client.ts';
import { startDaemon } from '../../src/os/daemon-start.ts';

vi.mock('../../src/os/daemon-start.ts');

const ofDaemon = { Version: programVersion, NodeVersion: '24', Arch: 'arm64', Os: 'linux' };

/** Makes a call as root. It starts a daemon that drops its first requests, as one does when it restarts. */
async function callNewDaemon(droppedCount: number) {
  const dir = mkdtempSync(join(tmpdir(), 'daemon-client-'));
  const env = { HOME: dir, FLOTILLA_SOCKET: join(dir, 'flotilla.sock') };
  const paths: string[] = [];
  const server = createServer((request, response) => {
    if (paths.push(request.url) <= droppedCount) request.socket.destroy();
    else response.end(JSON.stringify(request.url === ping.path ? 'pong' : ofDaemon));
  });
  const getuid = vi.spyOn(process, 'getuid').mockReturnValue(0);
  onTestFinished(() => {
    getuid.mockRestore();
    server.close();
    rmSync(dir, { recursive: true });
  });
  vi.mocked(startDaemon).mockImplementationOnce(async () => {
    await once(server.listen(env.FLOTILLA_SOCKET), 'listening');
    return null;
  });
  const client = await connectOrStart({ env } as unknown as CliContext, () => undefined);
  await client.call(version, {});
  return paths;
}

test('a command continues if the new daemon restarts during the first ping', async () => {
  expect(await callNewDaemon(1)).toEqual([ping.path, ping.path, version.path]);
});

test('a command fails if the new daemon drops the second ping, too', async () => {
  await expect(callNewDaemon(2)).rejects.toMatchObject({ code: 'CLI_DAEMON_NOT_STARTED' });
});
