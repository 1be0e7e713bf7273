import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import type { Engine as WholeEngine } from '../engine.ts';
import { type ContainerInfo, isUp } from '../../model/container.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import { isSystemPath } from '../../model/data/system-paths.ts';

type Engine = Pick<WholeEngine, 'containers' | 'volumes'>;

/** The IDs of the containers that see files of the path, except monitors that mount a directory of the system. */
export function containersWithPath({ containers }: Engine, path: string): string[] {
  const sees = (source: string): boolean =>
    isWithin(path, source) || (isWithin(source, path) && !isSystemPath(source));
  return containers
    .list()
    .map(({ id }) => id)
    .filter((id) => containers.mounts(id).some((one) => one.kind === 'bind' && sees(one.source)));
}

/** The names of the containers with a volume or a path. */
export function usersOf(engine: Engine, name: string): readonly string[] {
  if (!isPathVolume(name)) return engine.volumes.usersOf(name);
  return containersWithPath(engine, name).flatMap((id) => engine.containers.get(id)?.name ?? []);
}

export function runningUsers(engine: Engine, name: string): ContainerInfo[] {
  const users = new Set(usersOf(engine, name));
  return engine.containers.list().filter((one) => users.has(one.name) && isUp(one));
}

/**
 * Runs `work` only as long as no container with the volume does. The leader has stopped them, but the next one may
 * start them before this node notices the loss of the first. Errors: ENGINE_VOLUME_IN_USE.
 */
export async function whileStopped<T>(
  engine: Engine,
  { name, signal }: { readonly name: string; readonly signal: AbortSignal },
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const started = new AbortController();
  const refuse = (user: string): void =>
    started.abort(
      new AppError({
        code: 'ENGINE_VOLUME_IN_USE',
        message: `volume ${name} is in use by ${user}`,
        hint: 'stop that container, and run the command again',
      }),
    );
  const unsubscribe = engine.containers.onEvent(({ kind, containerId }) => {
    const user = kind === 'starting' ? engine.containers.get(containerId)?.name : undefined;
    if (user !== undefined && usersOf(engine, name).includes(user)) refuse(user);
  });
  try {
    for (const one of runningUsers(engine, name)) refuse(one.name);
    started.signal.throwIfAborted();
    const result = await work(AbortSignal.any([signal, started.signal]));
    started.signal.throwIfAborted();
    return result;
  } finally {
    unsubscribe();
  }
}
