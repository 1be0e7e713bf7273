import type { Dispatch } from '../../../src/actions/dispatch.ts';
import { EventQueue } from '../../../src/actions/event-queue.ts';
import { type Client, createClient } from '../../../src/api/client.ts';
import { Secret } from '../../../src/base/secret.ts';
import { nativeRoutes } from '../../../src/server/native-routes.ts';
import type { Cluster } from '../cluster.ts';
import { machineAt } from '../directories.ts';
import type { Machine } from '../machine.ts';
import { files, removeTree } from '../memory-files.ts';
import { respond } from '../respond.ts';
import { performJob } from '../../../src/deploy/perform-job.ts';

// What daemons get instead of src/actions/projects/source-process.ts: the same work, without a process or a jail.

const sockets = new WeakMap<Machine, { readonly cluster: Cluster; readonly dispatch: Dispatch }>();

/** Only the dispatcher that has lent a token accepts it, so each daemon has to name its own. */
export function serveSourceProcesses(cluster: Cluster, machine: Machine, dispatch: Dispatch): void {
  sockets.set(machine, { cluster, dispatch });
}

export function dispatchOn(machine: Machine): Dispatch {
  return sockets.get(machine).dispatch;
}

/** A client on a machine. Without a token, it calls the leader, as the machine's daemon would. */
export function clientOn(machine: Machine, signal: AbortSignal, token?: string): Client<unknown> {
  const { process, nodeId } = machine;
  const { cluster } = sockets.get(machine);
  return createClient(async (request) => {
    do await process.clock.sleep(cluster.leader === null ? 100 : 1, signal);
    while (token === undefined && cluster.leader === null);
    const { dispatch } = sockets.get(token === undefined ? cluster.leader.machine : machine);
    return respond(
      {
        ...request,
        authorization: token === undefined ? null : new Secret(token),
        signal: AbortSignal.any([signal, request.signal ?? signal]),
      },
      { routes: nativeRoutes(dispatch, { via: 'socket', nodeId }), log: dispatch.context.log },
    );
  });
}

export function prepareSourceProcess() {
  return undefined;
}

export function startSourceProcess(given: object, signal: AbortSignal) {
  signal.throwIfAborted();
  const job = JSON.parse(JSON.stringify(given));
  const [queue, stop, killed] = [new EventQueue(1), new AbortController(), new AbortController()];
  const client = clientOn(
    machineAt(job.jail ?? job.env.FLOTILLA_SOCKET),
    killed.signal,
    job.kind === 'run' ? job.env.FLOTILLA_ACCESS_TOKEN : undefined,
  );
  for (const [path, text] of files)
    if (path.startsWith(`${job.jail}/`)) files.set(path.slice(job.jail.length), text);
  const work = async (): Promise<void> => {
    const events = performJob(job, { client, logins: async () => [], signal: stop.signal });
    for await (const event of events) void queue.push(event);
  };
  work().then(
    () => queue.end(),
    (error: unknown) => queue.end(error),
  );
  signal.addEventListener('abort', () => queue.end(), { once: true });
  async function* events() {
    try {
      yield* queue;
    } finally {
      killed.abort();
    }
  }
  return { events: events(), stop: () => stop.abort() };
}

let jails = 0;

export async function openJail({ daemon }) {
  jails += 1;
  const root = `${daemon.rootDir}/jails/${jails}`;
  return { root, close: () => removeTree(root) };
}
