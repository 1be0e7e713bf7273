import { createClient } from '../../api/client.ts';
import { ping } from '../../api/ping.ts';
import { inspectSwarm } from '../../api/swarm.ts';
import { isAppError, messageOf } from '../../base/app-error.ts';
import type { HttpTransport } from '../../wire/http-client.ts';

/** A way to one manager. `probe` is `send` without a token that a stranger at that address could read. */
export type Route = {
  readonly host: string;
  readonly send: HttpTransport;
  readonly probe: HttpTransport;
};

type Routes = {
  readonly clusterId: string;
  /** The context's own server and the other managers, with a short time limit for connecting. */
  readonly own: Route;
  readonly others: readonly Route[];
  /** The own server with the usual time limit, because it may only be slow. */
  readonly last: Route;
};

/**
 * Sends requests to a context's own server, or else to another manager of the same cluster. It chooses before the
 * first request, and again after a lost connection. It never repeats a request.
 */
export function fallingBack(routes: Routes, say: (line: string) => void): HttpTransport {
  let chosen: Promise<Route> | undefined;
  return async (request) => {
    const choice = (chosen ??= choose(routes, say));
    try {
      return await (await choice).send(request);
    } catch (error) {
      if (chosen === choice && isAppError(error, 'CLI_REMOTE')) chosen = undefined;
      throw error;
    }
  };
}

async function choose(
  { clusterId, own, others, last }: Routes,
  say: (line: string) => void,
): Promise<Route> {
  try {
    await createClient(own.probe).call(ping, {});
    return own;
  } catch (error) {
    if (!isAppError(error, 'CLI_REMOTE')) return own;
    say(`warning: ${error.message}`);
  }
  for (const other of others) {
    const problem = await createClient(other.probe)
      .call(inspectSwarm, {})
      .then(({ id }) => (id === clusterId ? null : 'it belongs to another cluster'), messageOf);
    say(
      problem === null
        ? `Using ${other.host}, another manager of the same cluster`
        : `warning: ${other.host} can't stand in: ${problem}`,
    );
    if (problem === null) return other;
  }
  return last;
}
