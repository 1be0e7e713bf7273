import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { closeFd } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { removeTree } from '../../os/files.ts';
import { makeDirExact, setOwnerAndMode } from '../../os/sync-files.ts';

const connectionsMax = 256;

/**
 * Creates a socket in the new directory `dir` that leads to an SSH agent. The agent's own socket belongs to the
 * caller, so it can't get the owner and mode that a step asks for.
 */
export async function openSshRelay(
  agentSocket: string,
  dir: string,
  access: { readonly uid: number; readonly gid: number; readonly mode: number },
): Promise<{ readonly path: string; readonly close: () => Promise<void> }> {
  const clients = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const agent = connect({ path: agentSocket, allowHalfOpen: true });
    clients.add(client);
    client.once('close', () => {
      clients.delete(client);
      agent.destroy();
    });
    // After an error, both are destroyed, which tells the client.
    pipeline(client, agent, client, () => undefined);
  });
  server.maxConnections = connectionsMax;
  makeDirExact(dir, 0o700);
  const fd = fdFiles.openDir(dir);
  const close = async (): Promise<void> => {
    for (const client of clients) client.destroy();
    await new Promise((resolve) => server.close(resolve));
    closeFd(fd);
    await removeTree(dir);
  };
  try {
    // NOTE: by descriptor, because the path of a socket has at most 107 bytes.
    await once(server.listen(`/proc/self/fd/${fd}/agent`), 'listening');
    setOwnerAndMode(`${dir}/agent`, access, access.mode);
    return { path: `${dir}/agent`, close };
  } catch (error) {
    await close();
    throw error;
  }
}
