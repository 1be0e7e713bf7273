import { setFrozen } from '../../os/cgroup.ts';
import type { Pause } from '../../os/standby/freeze.ts';
import { pathExistsSync, removeTreeSync, replaceVolatileSync } from '../../os/sync-files.ts';
import type { ExecOptions, ExecSession } from '../engine.ts';
import type { EngineContext } from './engine-context.ts';
import type { ExecEndings } from './exec-endings.ts';
import { execInContainer } from './exec.ts';
import type { KeyedLock } from './keyed-lock.ts';
import { isRunning, type ManagedContainer } from './managed-container.ts';

type Parts = {
  readonly context: EngineContext;
  readonly entries: ReadonlyMap<string, ManagedContainer>;
  readonly endings: ExecEndings;
  readonly locked: KeyedLock;
};

type Work = (signal: AbortSignal) => Promise<void>;
type Exec = { readonly id: string; readonly session: Promise<ExecSession> };

/** Short pauses for copies. Users don't see them: the container stays `running`, and commands wait. */
export class Freezes {
  readonly #parts: Parts;
  readonly #thaws = new Map<string, Promise<void>>();
  readonly #execs = new Set<Exec>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** For the start of the daemon, if the former one was killed in a pause together with the guard. */
  thawAbandoned(): void {
    const { cgroups, layout } = this.#parts.context;
    for (const id of this.#parts.entries.keys()) {
      if (!pathExistsSync(layout.frozen(id))) continue;
      setFrozen(cgroups, layout.cgroup(id), false);
      removeTreeSync(layout.frozen(id));
    }
  }

  async thawed({ id }: ManagedContainer): Promise<void> {
    await this.#thaws.get(id);
  }

  /** Runtimes refuse to start a command in a frozen container, so a start and a freeze wait for each other. */
  async exec(container: ManagedContainer, options: ExecOptions): Promise<ExecSession> {
    const { id } = container;
    while (this.#thaws.has(id)) await this.#thaws.get(id);
    const exec = { id, session: execInContainer(this.#parts.context, container, options) };
    const forget = (): void => void this.#execs.delete(exec);
    this.#execs.add(exec);
    exec.session.then((session) => session.exitCode).then(forget, forget);
    const { signal, survivesClose = false } = options;
    return signal === undefined
      ? exec.session
      : this.#parts.endings.endOnAbort(container, await exec.session, signal, survivesClose);
  }

  /** Holds the locks of all the containers, so that those that are stopped or paused stay so. */
  during(ids: readonly string[], msMax: number, work: Work): Promise<Pause> {
    const sorted = [...new Set(ids)].sort();
    const lockFrom = (index: number): Promise<Pause> => {
      const id = sorted[index];
      return id === undefined
        ? this.#freeze(sorted, msMax, work)
        : this.#parts.locked(id, () => lockFrom(index + 1));
    };
    return lockFrom(0);
  }

  async #freeze(ids: readonly string[], msMax: number, work: Work): Promise<Pause> {
    const { cgroups, layout, clock } = this.#parts.context;
    const { whileGroupsFrozen } = await import('../../os/standby/freeze.ts');
    const thaw = Promise.withResolvers<void>();
    for (const id of ids) this.#thaws.set(id, thaw.promise);
    const starts = [...this.#execs].filter((one) => ids.includes(one.id));
    await Promise.allSettled(starts.map(async (one) => (await one.session).started()));
    const running = ids
      .flatMap((id) => this.#parts.entries.get(id) ?? [])
      .filter((one) => isRunning(one) && !one.isPaused);
    const beganMs = clock.monotonicMs();
    try {
      for (const one of running) one.frozenMs += msMax;
      for (const { id } of running) replaceVolatileSync(layout.frozen(id), '');
      const paths = running.map(({ id }) => layout.cgroup(id));
      return await whileGroupsFrozen({ layout: cgroups, paths }, msMax, work);
    } finally {
      for (const id of ids) this.#thaws.delete(id);
      thaw.resolve();
      for (const one of running) {
        one.frozenMs -= Math.max(0, msMax - Math.ceil(clock.monotonicMs() - beganMs));
        removeTreeSync(layout.frozen(one.id));
      }
    }
  }
}
