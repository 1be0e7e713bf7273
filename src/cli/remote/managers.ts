import { isIP } from 'node:net';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '../../api/client.ts';
import { listNodes } from '../../api/nodes.ts';
import { inspectSwarm } from '../../api/swarm.ts';
import { isRecord, textIn } from '../../base/record.ts';
import { makeDirSync, removeTreeSync, replaceFileSync } from '../../os/sync-files.ts';
import type { CliContext } from '../context.ts';
import { readJson } from '../docker-config.ts';
import { findContext, ownFileOf } from './contexts.ts';
import { timeout } from '../../base/clock.ts';
import { realClock } from '../../os/real-clock.ts';

type Env = CliContext['env'];

/** The cluster of a context, and the IP addresses of its other managers. */
export type Managers = { readonly clusterId: string; readonly addresses: readonly string[] };

const learnMsMax = 1500;

/** What a context has learned. It is stored with the context's address, because a name can get another server. */
export function managersOf(env: Env, name: string): Managers | null {
  const stored = readJson(ownFileOf(env, 'managers', name));
  if (!isRecord(stored) || textIn(stored, 'host') !== findContext(env, name)?.host) return null;
  // They become arguments of ssh.
  const addresses = [stored['addresses']]
    .flat()
    .map(String)
    .filter((one) => isIP(one) !== 0);
  return { clusterId: textIn(stored, 'clusterId'), addresses };
}

export function forgetManagers(env: Env, name: string): void {
  removeTreeSync(ownFileOf(env, 'managers', name));
}

/** Asks a context's own server for the other managers, and stores them. If that fails, the former ones stay. */
export async function learnManagers(env: Env, name: string, client: Client<unknown>): Promise<void> {
  using signal = timeout(realClock, learnMsMax);
  try {
    const nodes = await client.call(listNodes, {}, signal);
    const addresses = nodes.flatMap((one) =>
      one.role === 'manager' && !one.isSelf ? (one.address ?? []) : [],
    );
    if (addresses.length === 0) return forgetManagers(env, name);
    const learned = { clusterId: (await client.call(inspectSwarm, {}, signal)).id, addresses };
    if (isDeepStrictEqual(learned, managersOf(env, name))) return;
    const path = ownFileOf(env, 'managers', name);
    makeDirSync(dirname(path));
    replaceFileSync(path, JSON.stringify({ host: findContext(env, name)?.host, ...learned }));
  } catch (error) {
    // The server may refuse or be slow, and a pipeline may have no home directory.
    if (!(error instanceof Error && 'code' in error)) throw error;
  }
}
