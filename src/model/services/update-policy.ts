import { durationMs } from '../../base/duration.ts';
import type { Service } from '../project.ts';

/**
 * How containers are replaced. Source: Compose spec, `deploy.update_config`; defaults as in
 * docs/internals/decisions/0220-updates.md.
 */
export type UpdatePolicy = {
  /** How many containers are replaced at a time; Infinity: all at once. */
  readonly parallelism: number;
  /** The file sets no pace, so a start-first update may replace more at a time (updates/width.ts). */
  readonly mayWiden: boolean;
  readonly delayMs: number;
  /** How long a new container is monitored after it has become ready. */
  readonly monitorMs: number;
  /** How long after a container has become ready its crash can still fail the update. Nothing waits for this time. */
  readonly crashWatchMs: number;
  /** `safe-rollback`: a rollback, unless a new version has opened the data; then a pause. */
  readonly failureAction: 'pause' | 'continue' | 'rollback' | 'safe-rollback';
  readonly maxFailureRatio: number;
  /** The number of restarts after which a new container counts as failed. */
  readonly restartsMax: number;
};

/** An update that widens never replaces more containers at a time. */
export const updateWidthMax = 32;

/**
 * How long a container without a health check has to run before it is trusted. A wrong
 * configuration, a missing variable or a syntax error stops most programs earlier.
 */
export const provenRunMs = 2_000;

const monitorDefaultMs = 5_000;
/** Long enough for the restarts below. */
const crashWatchDefaultMs = 30_000;
/** Without an `update_config`, a program that crashes until its database is available gets a few attempts. */
const defaultRestartsMax = 3;

export function updatePolicyOf(spec: Service, isRollback: boolean): UpdatePolicy {
  const config = isRollback ? spec.deploy?.rollback_config : spec.deploy?.update_config;
  const fallback = isRollback ? 'pause' : config === undefined ? 'safe-rollback' : 'pause';
  return {
    parallelism: config?.parallelism === 0 ? Infinity : (config?.parallelism ?? 1),
    // Whoever has slowed down updates doesn't want a rollback to hurry either.
    mayWiden: [config, spec.deploy?.update_config].every(
      (one) => (one?.parallelism ?? one?.delay) === undefined,
    ),
    delayMs: durationMs(config?.delay) ?? 0,
    monitorMs: durationMs(config?.monitor) ?? (config === undefined ? 0 : monitorDefaultMs),
    // A rollback that paused would leave the bad version running.
    crashWatchMs: config === undefined && !isRollback ? crashWatchDefaultMs : 0,
    failureAction: actionOf(config?.failure_action) ?? fallback,
    maxFailureRatio: config?.max_failure_ratio ?? 0,
    restartsMax: config === undefined ? defaultRestartsMax : 1,
  };
}

function actionOf(text: string | undefined): UpdatePolicy['failureAction'] | null {
  return text === 'pause' || text === 'continue' || text === 'rollback' ? text : null;
}
