import { startNodeChild } from '../../os/node-child.ts';
import { type AcmeOptions, type AcmeSession, OrderFailure } from './acme-session.ts';
import type { AcmeRequest, AcmeResponse } from './acme-worker.ts';

/**
 * A session in a process of its own, which ends with it: the library takes 30 MB, and loading it would hold up the
 * leader's heartbeats. Errors: OrderFailure.
 */
export async function startAcme(
  { settings, accountKey, proxy }: AcmeOptions,
  signal: AbortSignal,
): Promise<AcmeSession> {
  signal.throwIfAborted();
  const child = startNodeChild(workerFile());
  const close = (): void => {
    signal.removeEventListener('abort', close);
    child.kill();
  };
  signal.addEventListener('abort', close);
  const waiting = new Map<number, (response: AcmeResponse) => void>();
  // NOTE: only that process sends messages.
  child.onMessage((message) => waiting.get((message as AcmeResponse).id)?.(message as AcmeResponse));
  const ended = new Promise<AcmeResponse>((resolve) =>
    child.onEnd((why) => {
      const detail = `the process that talks to the CA has ended: ${why}`;
      resolve({ id: 0, problem: { kind: 'interrupted', detail, notBeforeMs: null } });
    }),
  );
  let lastId = 0;
  const ask = async (request: AcmeRequest): Promise<string> => {
    const id = (lastId += 1);
    const answered = new Promise<AcmeResponse>((resolve) => waiting.set(id, resolve));
    child.send({ id, request });
    const response = await Promise.race([answered, ended]);
    waiting.delete(id);
    if ('problem' in response) throw new OrderFailure(response.problem);
    return response.result;
  };
  try {
    await ask({
      kind: 'open',
      settings,
      accountKey: accountKey.reveal(),
      proxy: proxy?.reveal() ?? null,
    });
  } catch (error) {
    close();
    throw error;
  }
  return {
    begin: (host) => ask({ kind: 'begin', host }),
    finish: ({ privateKey, ...order }) =>
      ask({ kind: 'finish', ...order, privateKey: privateKey.reveal() }),
    close,
  };
}

function workerFile(): URL {
  const here = import.meta.url;
  return new URL(here.endsWith('.ts') ? './acme-worker.ts' : '../acme-worker.js', here);
}
