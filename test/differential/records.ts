import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { eventually, home } from '../e2e/product/world.ts';
import { clientVersions, type Engine } from './engines.ts';
import type { Outcome } from './facts.ts';
import type { Observation } from './observer.ts';
import { files, pathsOf, type Step } from './steps.ts';
import { undisturbed } from './undisturbed.ts';

const dir = join(home, '.cache', 'differential');
const signalMs = 1000;

/** Returns Docker's outcome of each step. Docker runs a sequence only once, and is only started for that. */
export function recorder(
  startDocker: () => Promise<Engine>,
): (steps: readonly Step[]) => Promise<Outcome[]> {
  let docker: Promise<Engine> | undefined;
  let queue: Promise<unknown> = Promise.resolve();
  return (steps) =>
    recorded([clientVersions, files, steps], () => {
      // One sequence at a time, because `prune` concerns the whole daemon.
      const outcomes = queue.then(() =>
        undisturbed(
          async () => record(await (docker ??= startDocker()), steps),
          (all) => all.every((one) => one.code !== 137),
        ),
      );
      queue = outcomes;
      return outcomes;
    });
}

/** Returns what `make` has once returned for this key. */
export async function recorded<T>(key: unknown, make: () => Promise<T>): Promise<T> {
  const hash = createHash('sha256').update(JSON.stringify(key)).digest('hex');
  const file = join(dir, `${hash.slice(0, 32)}.json.gz`);
  if (existsSync(file)) return JSON.parse(gunzipSync(readFileSync(file)).toString());
  const made = await make();
  mkdirSync(dir, { recursive: true });
  writeFileSync(`${file}.new`, gzipSync(JSON.stringify(made)));
  renameSync(`${file}.new`, file);
  return made;
}

async function record(docker: Engine, steps: readonly Step[]): Promise<Outcome[]> {
  await docker.clear();
  const outcomes: Outcome[] = [];
  for (const [index, step] of steps.entries()) {
    docker.observer.beginStep();
    const { code, stdout, stderr } = await docker.run(step);
    // The command returns before the signal has had its effect.
    if (step.startsWith('kill -s')) await setTimeout(signalMs);
    const paths = pathsOf(steps.slice(0, index + 1));
    outcomes.push({
      ...(await eventually(() => docker.observer.look(paths), isAtRest)),
      code,
      stdout,
      stderr,
    });
  }
  return outcomes;
}

/** No container is about to change by itself. */
function isAtRest({ containers }: Observation): boolean {
  return containers.every(({ State, Path, HostConfig }) =>
    State.Status === 'running'
      ? Path !== 'false' && State.Health?.Status !== 'starting'
      : State.Status === 'exited'
        ? !HostConfig.AutoRemove
        : State.Status === 'created' || State.Status === 'paused',
  );
}
