import { allActions } from '../../../src/actions/all-actions.ts';
import { createDispatch } from '../../../src/actions/dispatch.ts';
import type { Operation } from '../../../src/api/operation.ts';
import { isAppError } from '../../../src/base/app-error.ts';
import type { Principal } from '../../../src/model/access/user.ts';
import { hostPaths } from '../memory-files.ts';
import type { scene } from '../scene.ts';

export type Scene = Awaited<ReturnType<typeof scene>>;

/** `code`: of the error, or null. `text`: all that the caller gets to see. */
export type Answer = { readonly code: string | null; readonly text: string; readonly value: unknown };

export const root: Principal = { name: '(root)', role: 'admin', projects: null };
export const viewerOf = (project: string): Principal => ({
  name: 'guest',
  role: 'viewer',
  projects: [project],
});
export const deployerOf = (project: string): Principal => ({
  name: 'dev',
  role: 'deployer',
  projects: [project],
});

/** Calls the leader's dispatcher as a user. A stream is read until it ends, or for ten seconds. */
export async function callAs(
  { world, cluster }: Scene,
  { user, actions = allActions }: { user: Principal; actions?: typeof allActions },
  operation: Operation,
  { body, ...parameters }: Record<string, unknown> = {},
): Promise<Answer> {
  const { daemon, machine } = cluster.leader;
  const ended = new AbortController();
  const seen: unknown[] = [];
  const caller = {
    via: 'socket' as const,
    nodeId: machine.nodeId,
    peer: null,
    token: null,
    onNode: null,
    user,
    signal: ended.signal,
    warn: (warning: string) => void seen.push(warning),
  };
  const dispatch = createDispatch(daemon.parts, actions);
  let [code, value, isOver] = [null, null, false];
  const call = async () => {
    value = await dispatch(operation, async () => ({ parameters, body }), caller);
    if (value?.[Symbol.asyncIterator] === undefined) return void seen.push(value);
    for await (const one of value as AsyncIterable<unknown>)
      seen.push(one instanceof Uint8Array ? Buffer.from(one).toString() : one);
  };
  void hostPaths
    .run(machine.binds, call)
    .catch((error: unknown) => {
      if (ended.signal.aborted) return;
      code = isAppError(error) ? error.code : `crash: ${(error as Error).stack}`;
      seen.push(isAppError(error) ? error.toJSON() : String(error));
    })
    .finally(() => (isOver = true));
  await world.modulesLoaded();
  await world.pass(10_000, () => isOver);
  ended.abort();
  return { code, text: JSON.stringify(seen), value };
}
