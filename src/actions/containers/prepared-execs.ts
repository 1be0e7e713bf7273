import type { Duplex } from 'node:stream';
import {
  containerOfExec,
  createExec,
  inspectExec,
  type PreparedExec,
  resizeExec,
  startExec,
} from '../../api/sessions.ts';
import { AppError } from '../../base/app-error.ts';
import { derived } from '../../base/derived.ts';
import { noSuch } from '../../base/error-fact.ts';
import { randomHexId } from '../../base/ids.ts';
import { limits } from '../../base/limits.ts';
import { requireRunning } from '../../engine/container/require-running.ts';
import type { Engine, ExecOptions, ExecSession } from '../../engine/engine.ts';
import { type Action, action } from '../action.ts';
import type { Context } from '../context.ts';
import type { Serve } from '../node.ts';
import { lateSession } from './late-session.ts';
import { endSession, serveSession } from './serve-session.ts';
import { findContainer } from './summaries.ts';

type Exec = {
  readonly id: string;
  readonly containerId: string;
  request: PreparedExec;
  state: 'created' | 'running' | 'exited';
  session: ExecSession | null;
  pid: number | null;
  exitCode: number | null;
  /** Cancels its expiry. */
  keep: () => void;
};

const notRunCode = 126;
const keptMs = 10 * 60 * 1000;

/** They are only in memory, oldest first. */
const execsOf = derived((_engine: Engine) => new Map<string, Exec>());

/** `exec` in steps: prepare, start, resize, inspect. */
export const preparedExecActions: readonly Action[] = [
  action(createExec, async (context, { name, body }) => {
    const container = findContainer(context.engine, name);
    requireRunning(container);
    if (!body.argv[0])
      throw new AppError({
        code: 'DAEMON_BAD_REQUEST',
        message: 'no command to execute was specified',
        fact: { kind: 'no-exec-command' },
      });
    if (body.user !== undefined) await checkUser(context.engine, container.id, body.user);
    return { id: prepare(context, container.id, body).id };
  }),
  action(inspectExec, async (context, { exec: id }) => {
    const { containerId, request, state, session, pid, exitCode } = find(context, id);
    const { environment: _, ...shown } = request;
    return {
      containerId,
      request: shown,
      state,
      pid: pid ?? session?.pid?.() ?? null,
      exitCode,
    };
  }),
  action(resizeExec, async (context, { exec: id, columns, rows }) => {
    const exec = find(context, id);
    exec.request = { ...exec.request, size: { columns, rows } };
    exec.session?.resize(columns, rows);
    return {};
  }),
  action(startExec, async (context, { name, exec: id, detach }) => {
    const exec = find(context, id);
    requireUnused(exec);
    requireRunning(findContainer(context.engine, name));
    if (detach !== true) return serving(context, exec);
    const session = await run(context, exec, { stdin: false });
    await session.started();
    exec.pid = session.pid?.() ?? null;
    const failure = session.failure();
    if (failure !== null) throw failure;
    return async (socket: Duplex) => endSession(socket.resume(), { exitCode: 0 });
  }),
];

/** `killFirst` kills the first process of a command, and `endAll` ends all its processes. */
type Endings = { readonly killFirst?: AbortSignal; readonly endAll?: AbortSignal | undefined };

/** `exec` in one step. */
export function execNow(
  context: Context,
  containerId: string,
  request: PreparedExec,
  endings: Endings = {},
): Promise<ExecSession> {
  return run(context, prepare(context, containerId, request), {
    stdin: request.stdin === true,
    ...endings,
  });
}

/** The commands of a container that have not ended, including those that wait for their start. */
export function execIdsOf(engine: Engine, containerId: string): string[] {
  return [...execsOf(engine).values()]
    .filter((one) => one.containerId === containerId && one.state !== 'exited')
    .map((one) => one.id);
}

function prepare(context: Context, containerId: string, request: PreparedExec): Exec {
  const id = containerOfExec(containerId) + randomHexId(context.random).slice(32);
  const fresh = { session: null, pid: null, exitCode: null, keep: () => undefined };
  const exec: Exec = { id, containerId, request, state: 'created', ...fresh };
  remember(context, exec);
  return exec;
}

async function checkUser({ containers }: Engine, containerId: string, user: string): Promise<void> {
  const files = await containers.files(containerId);
  try {
    files.checkUser(user);
  } finally {
    files.close();
  }
}

/** The command only starts when the client is connected: some lose output that arrives with the response. */
function serving(context: Context, exec: Exec): Serve {
  return (socket, head) => {
    const late = lateSession();
    run(context, exec, { stdin: exec.request.stdin === true })
      .then(async (session) => {
        late.begin(session);
        const exitCode = await session.exitCode;
        const failure = session.failure();
        if (failure === null) late.end(exitCode);
        else late.fail(failure);
      })
      .catch(late.fail);
    if (exec.request.tty !== true) socket.once('close', late.session.endInput);
    return serveSession(late.session, socket, head);
  };
}

async function run(
  context: Context,
  exec: Exec,
  { stdin, killFirst, endAll }: Pick<ExecOptions, 'stdin'> & Endings,
): Promise<ExecSession> {
  requireUnused(exec);
  const {
    argv,
    environment = {},
    user = null,
    workingDir = null,
    tty = false,
    privileged = false,
  } = exec.request;
  const options = { id: exec.id, argv, environment, user, workingDir, tty, privileged, stdin };
  // This only kills the first process, and so spares a job that a user has started with `nohup`.
  const kill = (): void => exec.session?.kill('SIGKILL');
  const end = (exitCode: number): void => {
    killFirst?.removeEventListener('abort', kill);
    const request = { ...exec.request, environment: {} };
    remember(context, Object.assign(exec, { state: 'exited', session: null, request, exitCode }));
  };
  exec.state = 'running';
  exec.keep();
  try {
    const session = (exec.session = await context.engine.containers.exec(exec.containerId, {
      ...options,
      leavesBackground: true,
      ...(endAll !== undefined && { signal: endAll, survivesClose: true }),
    }));
    if (killFirst?.aborted === true) kill();
    killFirst?.addEventListener('abort', kill);
    if (exec.request.size !== undefined)
      session.resize(exec.request.size.columns, exec.request.size.rows);
    session.exitCode.then(
      (exitCode) => end(exitCode),
      () => end(notRunCode),
    );
    return session;
  } catch (error) {
    end(notRunCode);
    throw error;
  }
}

/** Keeps a command that is not running for a while. If there are too many, the oldest is forgotten. */
function remember({ engine, clock }: Context, exec: Exec): void {
  const execs = execsOf(engine);
  execs.delete(exec.id);
  execs.set(exec.id, exec);
  exec.keep = clock.after(keptMs, () => execs.delete(exec.id), true);
  if (execs.size <= limits.preparedExecsMax) return;
  const oldest = execs.values().find((one) => one.state !== 'running' && one !== exec);
  oldest?.keep();
  execs.delete(oldest?.id ?? '');
}

function find({ engine }: Context, id: string): Exec {
  const exec = execsOf(engine).get(id);
  if (exec !== undefined) return exec;
  throw new AppError({ code: 'DAEMON_EXEC_NOT_FOUND', ...noSuch('exec instance', id) });
}

function requireUnused({ id, state }: Exec): void {
  if (state !== 'created')
    throw new AppError({
      code: 'DAEMON_EXEC_IN_USE',
      message: `the command ${id} has already been started`,
    });
}
