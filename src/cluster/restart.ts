import { nanosToMs, parseDuration } from '../base/duration.ts';
import type { Service } from '../model/project.ts';
import type { TaskObject } from '../model/task-object.ts';
import { isJob } from '../model/services/service-kinds.ts';

/** What happens when a container's process exits by itself. */
export type RestartPolicy = {
  readonly condition: 'no' | 'on-failure' | 'always' | 'unless-stopped';
  /** null: unlimited. */
  readonly attemptsMax: number | null;
  /** A fixed delay; null: exponential backoff. */
  readonly delayMs: number | null;
  /** A run of at least this length resets the number of attempts; null: it is never reset. */
  readonly windowMs: number | null;
  /** A container that has become unhealthy is ended, which counts as a failure. */
  readonly endsUnhealthy: boolean;
};

/** The restart history of a container. */
export type RestartHistory = {
  /** Restarts that count towards `attemptsMax`. */
  readonly attempts: number;
  /** Consecutive runs that were too short: the exponent of the backoff. */
  readonly shortRuns: number;
};

export const freshHistory: RestartHistory = { attempts: 0, shortRuns: 0 };

/** As in Docker: 100 ms, doubled up to a minute, and reset after a run of 10 s. */
const backoffFirstMs = 100;
const backoffMaxMs = 60_000;
const healthyRunMs = 10_000;
const jitterShare = 0.1;

/**
 * The number of restarts after which `--wait` or a dependent gives up on a container that keeps exiting. With the
 * usual backoff, that takes 13 seconds.
 */
export const awaitedRestartsMax = 7;

/** The number of awaited restarts for a dependency that has to become healthy. It grows with the `start_period`. */
export function awaitedRestartsOf({ healthcheck }: Pick<Service, 'healthcheck'>): number {
  const startMs = durationMs(healthcheck?.start_period) ?? 0;
  return Math.max(awaitedRestartsMax, Math.ceil(Math.log2(1 + startMs / backoffFirstMs)));
}

/**
 * `deploy.restart_policy` takes precedence over `restart`, as in Compose. Without either, nothing is
 * restarted, except for jobs that fail. Only the former restarts unhealthy containers (docs/internals/decisions/0221).
 * Source: Compose spec, `restart` and `deploy.restart_policy`.
 */
export function restartPolicyOf(spec: Pick<Service, 'restart' | 'deploy'>): RestartPolicy {
  const policy = declaredPolicyOf(spec);
  // As in Swarm, no policy repeats a job that has succeeded.
  return isJob(spec) && policy.condition !== 'no' ? { ...policy, condition: 'on-failure' } : policy;
}

function declaredPolicyOf(spec: Pick<Service, 'restart' | 'deploy'>): RestartPolicy {
  const policy = spec.deploy?.restart_policy;
  if (policy !== undefined) {
    const { condition = 'any' } = policy;
    // `any` doesn't say whether a reboot undoes a stop, so `restart` may say that.
    const keepsStop = condition === 'any' && spec.restart === 'unless-stopped';
    return {
      condition: keepsStop ? 'unless-stopped' : conditionOf(condition),
      attemptsMax:
        policy.max_attempts === undefined || policy.max_attempts === 0 ? null : policy.max_attempts,
      delayMs: durationMs(policy.delay),
      windowMs: durationMs(policy.window),
      endsUnhealthy: conditionOf(condition) !== 'no',
    };
  }
  const [name = 'no', count] = (spec.restart ?? (isJob(spec) ? 'on-failure' : 'no')).split(':');
  const attempts = Number(count ?? 0);
  return {
    condition: conditionOf(name),
    attemptsMax: attempts > 0 ? attempts : null,
    delayMs: null,
    windowMs: null,
    endsUnhealthy: false,
  };
}

export type RestartDecision = { readonly delayMs: number; readonly history: RestartHistory };

type ExitedProcess = {
  readonly policy: RestartPolicy;
  readonly exitCode: number;
  readonly ranMs: number;
  readonly history: RestartHistory;
  readonly jitter: number;
};

/**
 * Whether and when to start a container again after its process has exited by itself; null: never.
 * In: `jitter` in [0,1), so that a hundred containers that failed together don't restart together. Units:
 * milliseconds.
 */
export function decideRestart(input: ExitedProcess): RestartDecision | null {
  const { policy, history } = input;
  if (policy.condition === 'no') return null;
  if (policy.condition === 'on-failure' && input.exitCode === 0) return null;
  const attempts = policy.windowMs !== null && input.ranMs >= policy.windowMs ? 0 : history.attempts;
  if (policy.attemptsMax !== null && attempts >= policy.attemptsMax) return null;
  const shortRuns = input.ranMs >= healthyRunMs ? 0 : history.shortRuns;
  const backoffMs = Math.min(backoffFirstMs * 2 ** Math.min(shortRuns, 20), backoffMaxMs);
  const baseMs = policy.delayMs ?? backoffMs;
  return {
    delayMs: Math.round(baseMs * (1 + jitterShare * input.jitter)),
    history: { attempts: attempts + 1, shortRuns: shortRuns + 1 },
  };
}

/**
 * Whether the container starts again after a reboot, as with Docker. `wasAlive`: it was running when the node
 * went down.
 */
export function comesBackAfterReboot(policy: RestartPolicy, wasAlive: boolean): boolean {
  if (policy.condition === 'always') return true;
  return policy.condition !== 'no' && wasAlive;
}

function conditionOf(text: string): RestartPolicy['condition'] {
  switch (text) {
    case 'any':
    case 'always':
      return 'always';
    case 'on-failure':
    case 'unless-stopped':
      return text;
    default:
      return 'no';
  }
}

function durationMs(text: string | undefined): number | null {
  if (text === undefined) return null;
  const nanos = parseDuration(text);
  return nanos.ok && nanos.value > 0n ? nanosToMs(nanos.value) : null;
}

/** Whether a container has exited, and its policy delays the restart by a minute or more. */
export function isRestartFar(
  { status }: Pick<TaskObject, 'status'>,
  spec: Pick<Service, 'restart' | 'deploy'>,
): boolean {
  return status.state === 'restarting' && (restartPolicyOf(spec).delayMs ?? 0) >= backoffMaxMs;
}
