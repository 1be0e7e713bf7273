import { integerFrom, type Shape } from '../../base/shape.ts';

/** The time after a release in which a bad version is still taken back. The leader removes it when it is over. */
export type Trial = {
  readonly durationMs: number;
  /** Set when the release succeeds. */
  readonly endsMs?: number;
  /** By service: the share of its requests that failed just before the release. */
  readonly failedShares?: Readonly<Record<string, number>>;
  /** The last time at which something else was wrong, such as a node or the database. */
  readonly disturbedMs?: number;
  /** The outside databases that the leader could reach when the release began. */
  readonly outsideDatabases?: readonly OutsideDatabase[];
};

/** A database outside the cluster. `reachedMs`: when it accepted the leader's last connection; 0 if it has not. */
export type OutsideDatabase = {
  readonly host: string;
  readonly port: number;
  readonly reachedMs: number;
};

export const usualTrialMs: number = 5 * 60_000;
export const trialMsMax: number = 60 * 60_000;

/** 0: no trial. */
export const trialDuration: Shape<number> = integerFrom(0, trialMsMax);

export function beginningOf({ endsMs = Infinity, durationMs }: Trial): number {
  return endsMs - durationMs;
}
