import { waitAtMost } from '../../base/wait-until.ts';
import { cgroupProcesses } from '../../os/cgroup.ts';
import { longerPauseMs } from '../../os/isolation/force-exit.ts';
import { endTree, killedExitCode } from '../../os/process-tree.ts';
import type { ExecSession } from '../engine.ts';
import type { EngineContext } from './engine-context.ts';
import type { StartedExec } from './exec.ts';
import type { ManagedContainer } from './managed-container.ts';

/** A process that is frozen, or waits for a disk, ends later. The caller and a closing daemon only wait this long. */
const callerMsMax = 2_000;
const closeMsMax = 5_000;

/** The one way to end a health check, a hook, a dump or a load: see `signal` in `ExecOptions`. */
export class ExecEndings {
  readonly #context: EngineContext;
  /** For each command that runs or is being ended, the function that ends it. */
  readonly #ends = new Set<() => Promise<void>>();

  constructor(context: EngineContext) {
    this.#context = context;
  }

  endOnAbort(
    container: ManagedContainer,
    session: StartedExec,
    signal: AbortSignal,
    survivesClose: boolean,
  ): ExecSession {
    const exit = Promise.withResolvers<number>();
    let ending: Promise<void> | null = null;
    const end = (): Promise<void> => {
      if (ending !== null) return ending;
      this.#ends.add(end);
      ending = this.#end(container, session).finally(forget);
      waitAtMost(this.#context.clock, callerMsMax, ending).then(() => {
        session.onOutput(() => undefined);
        exit.resolve(killedExitCode);
      }, exit.reject);
      return ending;
    };
    const onAbort = (): void => void end();
    const forget = (): void => {
      this.#ends.delete(end);
      signal.removeEventListener('abort', onAbort);
    };
    const onExit = (): void => {
      if (ending !== null) return;
      forget();
      exit.resolve(session.exitCode);
    };
    if (!survivesClose) this.#ends.add(end);
    session.exitCode.then(onExit, onExit);
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort);
    return { ...session, exitCode: exit.promise };
  }

  async close(): Promise<void> {
    await waitAtMost(
      this.#context.clock,
      closeMsMax,
      Promise.allSettled([...this.#ends].map((end) => end())),
    );
  }

  async #end({ id, spec, state }: ManagedContainer, session: StartedExec): Promise<void> {
    const { clock, cgroups, layout, log } = this.#context;
    let isOver = false;
    const over = Promise.allSettled([session.exitCode]).then(() => (isOver = true));
    let pid = session.pid();
    for (let pauseMs = 1; pid === null; pauseMs = longerPauseMs(pauseMs)) {
      await clock.sleep(pauseMs);
      if (isOver) return;
      pid = session.pid();
    }
    const candidates = (): number[] => cgroupProcesses(cgroups, layout.cgroup(id));
    if (!(await endTree(clock, { pid, ...session.traits(), initPid: state.run?.pid ?? 0, candidates })))
      log.warn('engine.exec-killed', {
        container: spec.name,
        message:
          "a process of a command could not be traced and was killed, which the container's PID 1 may notice",
      });
    await over;
  }
}
