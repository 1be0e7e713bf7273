import { dirname } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import {
  ensureDir,
  fileFacts,
  readTextIfThere,
  removeFile,
  renameDurable,
  writeFileDurable,
} from '../../os/files.ts';
import { makeWireguardKey, publicKeyOf } from '../../os/wireguard.ts';
import { createQueue } from '../queue.ts';

/**
 * This node's WireGuard keys. Only root can read the private ones, and they never leave the node. A key is renewed
 * after 30 days: the node first announces the new one, and uses it as soon as the other nodes expect it.
 */
export type NodeKeys = {
  /** The public key that the other nodes should use. */
  readonly announce: () => Promise<string>;
  /** In: the public key that the other nodes use; null: unknown. Out: the key to use now. */
  readonly use: (known: string | null) => Promise<NodeKey>;
};

export type NodeKey = { readonly privateKey: string; readonly publicKey: string };

const renewAfterMs = 30 * 24 * 3600 * 1000;

export function createNodeKeys({
  keyFile,
  clock,
}: {
  readonly keyFile: string;
  readonly clock: Clock;
}): NodeKeys {
  const nextFile = nextOf(keyFile);
  let now: NodeKey | null = null;
  const current = async (): Promise<NodeKey> =>
    (now ??= (await readKey(keyFile)) ?? (await makeKey(keyFile)));
  const announce = async (): Promise<string> => {
    const { publicKey } = await current();
    const next = await readKey(nextFile);
    if (next !== null) return next.publicKey;
    const madeMs = (await fileFacts(keyFile))?.modifiedMs ?? clock.nowMs();
    return clock.nowMs() - madeMs < renewAfterMs ? publicKey : (await makeKey(nextFile)).publicKey;
  };
  const use = async (known: string | null): Promise<NodeKey> => {
    const key = await current();
    if (known === null || known === key.publicKey) return key;
    const next = await readKey(nextFile);
    if (next?.publicKey !== known) return key;
    await renameDurable(nextFile, keyFile);
    now = next;
    return next;
  };
  // NOTE: callers take turns, so that only one of them makes a key, and none gets a key that is being replaced.
  const queue = createQueue();
  return { announce: () => queue(announce), use: (known) => queue(() => use(known)) };
}

/** After the node has left its cluster: in the next one, it is another node. */
export async function removeNodeKeys(keyFile: string): Promise<void> {
  for (const file of [keyFile, nextOf(keyFile)]) await removeFile(file);
}

function nextOf(keyFile: string): string {
  return `${keyFile}.next`;
}

async function readKey(path: string): Promise<NodeKey | null> {
  const privateKey = (await readTextIfThere(path))?.trim() ?? '';
  return privateKey === '' ? null : { privateKey, publicKey: publicKeyOf(privateKey) };
}

async function makeKey(path: string): Promise<NodeKey> {
  const privateKey = makeWireguardKey();
  await ensureDir(dirname(path));
  await writeFileDurable(path, `${privateKey}\n`);
  return { privateKey, publicKey: publicKeyOf(privateKey) };
}
