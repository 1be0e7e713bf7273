import { setImmediate } from 'node:timers/promises';
import { createClient, type Request, type Response } from '../../src/api/client.ts';
import { AppError } from '../../src/base/app-error.ts';
import { type CliContext, ExitWith, type Output } from '../../src/cli/context.ts';
import { commands } from '../../src/cli/run.ts';
import { apiRoutes, leaderRoutes } from '../../src/daemon/api/routes.ts';
import { failureOf, statusOf } from '../../src/wire/http-reply.ts';
import type { Route } from '../../src/wire/http-server.ts';
import { bySpecificity, type PathMatcher, pathMatcher } from '../../src/wire/path-pattern.ts';
import type { Cluster } from './cluster.ts';
import type { Daemon } from './daemon.ts';
import type { Machine } from './machine.ts';
import { epochMs } from './process.ts';

/** `lost`: the leader was lost meanwhile. `waiting`: the operator has given up waiting. */
export type Outcome = 'ok' | 'failed' | 'lost' | 'waiting';

type Command = {
  readonly machine: Machine;
  readonly cwd: string;
  readonly line: string;
  readonly msMax: number;
};

/**
 * Runs the real command line on a manager, with the real routes of the API. Time only passes during calls: in between,
 * the command may load modules, which takes real time.
 */
export async function runCommand(
  cluster: Cluster,
  { machine, cwd, line, msMax }: Command,
): Promise<Outcome> {
  const { world, leader } = cluster;
  const own = cluster.daemons.get(machine.process);
  if (leader === null || own === undefined) return 'lost';
  const { process: leaderProcess } = leader.machine;
  const isLost = (): boolean =>
    cluster.store.leader !== leader.machine || leaderProcess.state === 'dead';
  const ended = new AbortController();
  let openCalls = 0;
  const client = createClient(async (request) => {
    openCalls += 1;
    await leaderProcess.clock.sleep(1);
    const signal = AbortSignal.any([ended.signal, request.signal ?? ended.signal]);
    return respond({ ...request, signal }, { own, leader: leader.daemon }, () => void (openCalls -= 1));
  });
  const out: Output = {
    write: (text) =>
      String(text)
        .trim()
        .split('\n')
        .forEach(
          (one) =>
            ended.signal.aborted ||
            (/error|^warn/i.test(one) ? world.note(`  ${one}`) : world.detail(`| ${one}`)),
        ),
    isTty: false,
    columns: () => 120,
    rows: () => 24,
  };
  const context: CliContext = {
    env: { DOCKER_CONFIG: '/dev/null' },
    ...{ cwd, out, err: out },
    daemon: async () => client,
    daemonIfRunning: async () => client,
    onInterrupt: () => () => undefined,
    get stdin(): never {
      throw new Error('no command reads its input');
    },
    nowMs: () => epochMs + world.nowMs,
    messages: { isJson: false, isColoured: false },
  };
  world.note(`${machine.name}:${cwd}$ flotilla ${line}`);
  const [name = '', ...args] = line.split(' ');
  let outcome = null as Outcome | null;
  void commands[name]
    ?.load()
    .then((run) => run(args, context))
    .then(
      () => (outcome = 'ok'),
      (error: unknown) => {
        const reason = error instanceof ExitWith ? error.reason : error;
        if (reason instanceof AppError && reason.code !== 'CLI_USAGE') {
          if (!ended.signal.aborted) world.note(`  ${reason.code}: ${reason.message.split('\n')[0]}`);
        } else if (reason !== undefined)
          world.fail('error', reason instanceof Error ? `${reason.stack}` : `${reason}`);
        outcome = 'failed';
      },
    );
  const untilMs = world.nowMs + msMax;
  while (outcome === null && !isLost() && world.nowMs < untilMs && world.failure === null)
    if (openCalls === 0) await setImmediate();
    else await world.pass(untilMs - world.nowMs, () => openCalls === 0 || outcome !== null || isLost());
  const result = outcome ?? (isLost() ? 'lost' : 'waiting');
  ended.abort();
  world.note(`  → ${result}`);
  world.count(`commands ${result}`);
  return result;
}

type Daemons = { readonly own: Daemon; readonly leader: Daemon };

/** As the HTTP server would. `onEnd`: called when the response has been read. */
async function respond(
  { method, target, body, signal }: Request & { readonly signal: AbortSignal },
  daemons: Daemons,
  onEnd: () => void,
): Promise<Response<never>> {
  const { own, leader } = daemons;
  const failure = (error: unknown): unknown => ({ error: failureOf(error, leader.log) });
  const response = (
    status: number,
    values: Iterable<unknown> | AsyncIterable<unknown>,
  ): Response<never> => ({
    status,
    body: (async function* () {
      try {
        for await (const value of values) yield Buffer.from(`${JSON.stringify(value ?? null)}\n`);
      } catch (error) {
        if (!signal.aborted) yield Buffer.from(`${JSON.stringify(failure(error))}\n`);
      } finally {
        onEnd();
      }
    })(),
    switched: () => {
      throw new Error('no command upgrades its connection');
    },
  });
  try {
    const { pathname, searchParams: query } = new URL(target, 'http://daemon');
    const { route, params } = findRoute(daemons, method, pathname);
    const subject = { O: 'cluster', OU: 'manager', CN: own.parts.facts.nodeId };
    const remote = own === leader ? null : { address: '', certificate: { subject, problem: null } };
    const content = (async function* () {
      if (body !== null) yield* body.content instanceof Uint8Array ? [body.content] : body.content;
    })();
    const reply = await route.handle({ params, query, body: content, signal, remote });
    if (reply.kind !== 'json' && reply.kind !== 'lines')
      throw new Error(`${target} replies with ${reply.kind}`);
    return response(200, reply.kind === 'json' ? [reply.value] : reply.values);
  } catch (error) {
    return response(statusOf(error), [signal.aborted ? null : failure(error)]);
  }
}

const matchers = new Map<string, PathMatcher>();

/** Other managers forward some operations to the leader. They handle the rest, and the leader writes for them. */
function findRoute(
  { own, leader }: Daemons,
  method: string,
  path: string,
): { readonly route: Route; readonly params: Readonly<Record<string, string>> } {
  const { manager, queries } = leader.parts;
  for (const routes of [
    () => leaderRoutes(leader.parts),
    () => apiRoutes({ ...own.parts, manager, queries }),
  ]) {
    const [found] = routes()
      .filter((route) => route.method === method)
      .flatMap((route) => {
        const match = matchers.get(route.path) ?? pathMatcher(route.path);
        matchers.set(route.path, match);
        const params = match(path);
        return params === null ? [] : [{ route, params }];
      })
      .sort((a, b) => bySpecificity(a.route.path, b.route.path));
    if (found !== undefined) return found;
  }
  throw new Error(`there is no route for ${method} ${path}`);
}
