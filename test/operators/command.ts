import { inspect } from 'node:util';
import { setImmediate } from 'node:timers/promises';
import { allActions } from '../../src/actions/all-actions.ts';
import { createDispatch, type Dispatch } from '../../src/actions/dispatch.ts';
import { createClient } from '../../src/api/client.ts';
import { AppError } from '../../src/base/app-error.ts';
import { Secret } from '../../src/base/secret.ts';
import { type CliContext, ExitWith, type Output } from '../../src/cli/context.ts';
import { program } from '../../src/cli/program.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { hostPaths } from './memory-files.ts';
import { epochMs } from './process.ts';
import { respond } from './respond.ts';
import { derived } from '../../src/base/derived.ts';

/** `lost`: the leader was lost meanwhile. `waiting`: the operator has given up waiting. */
export type Outcome = 'ok' | 'failed' | 'lost' | 'waiting';

type Command = {
  readonly machine: Machine;
  readonly cwd: string;
  readonly line: string;
  readonly msMax: number;
  /** The command runs on a laptop, which knows the machine by this name. */
  readonly remoteHost?: string;
  readonly token?: string;
  readonly onLine: (line: string) => void;
  readonly onInterrupt?: CliContext['onInterrupt'];
  readonly onError?: (error: AppError) => void;
};

/** For each command that is under way: whether it is between two calls. */
const commandsOf = derived<object, Set<() => boolean>>(() => new Set());

/**
 * Runs the real command line on a manager, with the real routes of the API. Time only passes during calls: in between,
 * the command may load modules, which takes real time.
 */
export async function runCommand(
  cluster: Cluster,
  {
    machine,
    cwd,
    line,
    msMax,
    remoteHost,
    token,
    onLine,
    onError,
    onInterrupt = () => () => undefined,
  }: Command,
): Promise<Outcome> {
  const { world, leader } = cluster;
  const own = cluster.daemons.get(machine.process);
  if (leader === null || own === undefined) return 'lost';
  const { process: leaderProcess } = leader.machine;
  const isLost = (): boolean =>
    cluster.store.leader !== leader.machine || leaderProcess.state === 'dead';
  const ended = new AbortController();
  let openCalls = 0;
  const { manager, queries, links } = leader.daemon.parts;
  const ofLeader = createDispatch(leader.daemon.parts, allActions);
  const ofOwn = createDispatch({ ...own.parts, manager, queries, links }, allActions);
  // Other managers send some operations to the leader. They handle the rest, and it writes for them.
  const dispatch: Dispatch = (operation, ...call) =>
    (operation.runsOn === 'leader' ? ofLeader : ofOwn)(operation, ...call);
  const routes = nativeRoutes(dispatch, { via: 'socket', nodeId: machine.nodeId });
  const client = createClient(async (request) => {
    openCalls += 1;
    // `backup run` pauses between these calls, but time only passes during a call.
    await leaderProcess.clock.sleep(request.target === '/v1/backup-schedules' ? 200 : 1);
    const response = await respond(
      {
        ...request,
        authorization: token === undefined ? null : new Secret(token),
        signal: AbortSignal.any([ended.signal, request.signal ?? ended.signal]),
      },
      {
        routes,
        log: leader.daemon.log,
        connect: () => machine.process.connect(leaderProcess),
        onEnd: () => void (openCalls -= 1),
      },
    );
    if (response.warning !== null) onLine(`WARN ${response.warning}`);
    return response;
  });
  if (remoteHost !== undefined) Object.assign(client, { remoteHost });
  const out: Output = {
    write: (text) => {
      if (!ended.signal.aborted) String(text).trim().split('\n').forEach(onLine);
    },
    isTty: false,
    columns: () => 120,
    rows: () => 24,
  };
  const context: CliContext = {
    env: {
      DOCKER_CONFIG: '/dev/null',
      RESTIC_REPOSITORY: 'rest:https://backups.test',
      RESTIC_PASSWORD: 'x',
    },
    cwd,
    out,
    err: out,
    daemon: async () => client,
    daemonIfRunning: async () => client,
    onInterrupt,
    get stdin(): never {
      throw new Error('no command reads its input');
    },
    nowMs: () => epochMs + world.nowMs,
    messages: { isJson: false, isColoured: false },
  };
  world.note(`${machine.name}:${cwd}$ flotilla ${line}`);
  let outcome = null as Outcome | null;
  void hostPaths
    .run(leader.machine.binds, () => program.run(wordsOf(line), context))
    .then(
      () => (outcome = 'ok'),
      (error: unknown) => {
        if (error instanceof ExitWith && error.exitCode === 0) return void (outcome = 'ok');
        const reason = error instanceof ExitWith ? error.reason : error;
        if (reason instanceof AppError && reason.code !== 'CLI_USAGE') {
          onError?.(reason);
          if (!ended.signal.aborted) world.note(`  ${reason.code}: ${reason.message.split('\n')[0]}`);
        } else if (reason !== undefined)
          world.fail('error', reason instanceof Error ? `${reason.stack}` : inspect(reason));
        outcome = 'failed';
      },
    );
  const untilMs = world.nowMs + msMax;
  const commands = commandsOf(world);
  const isBetweenCalls = (): boolean => openCalls === 0;
  const mustWait = (): boolean => commands.values().some((one) => one());
  commands.add(isBetweenCalls);
  while (outcome === null && !isLost() && world.nowMs < untilMs && world.failure === null)
    if (mustWait()) await setImmediate();
    else await world.pass(untilMs - world.nowMs, () => mustWait() || outcome !== null || isLost());
  commands.delete(isBetweenCalls);
  const result = outcome ?? (isLost() ? 'lost' : 'waiting');
  ended.abort();
  world.note(`  → ${result}`);
  world.count(`commands ${result}`);
  return result;
}

/** As a shell splits a line that only has single quotes. */
function wordsOf(line: string): string[] {
  return Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
}
