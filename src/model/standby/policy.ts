import { durationMs } from '../../base/duration.ts';
import { isRecord } from '../../base/record.ts';
import type { Extensions, Volume } from '../project.ts';
import type { KeyProblem } from '../services/autoscale.ts';

export const standbyKey = 'x-standby';
/** On a volume with `x-standby`: `every=1m,max_pause=2s,failover=manual`. */
export const standbyLabel = 'io.flotilla.standby';

/** `x-standby` of a volume, with its defaults. */
export type StandbyPolicy = {
  readonly everyMs: number;
  readonly pauseMsMax: number;
  readonly failover: 'manual' | 'auto';
  /** With `auto`: for how long the node must be down before the copy takes over. */
  readonly failoverAfterMs: number;
};

/** The time that a node gets for a reboot, which must cost neither data nor a whole new copy. */
export const rebootMsMax = 5 * 60_000;

/** For a copy that has outlived its `x-standby`. */
export const undeclaredPolicy: StandbyPolicy = {
  everyMs: 60_000,
  pauseMsMax: 2_000,
  failover: 'manual',
  failoverAfterMs: rebootMsMax,
};

/** An older copy is a problem, and doesn't take over without a command. */
export function ageMsMax({ everyMs }: Pick<StandbyPolicy, 'everyMs'>): number {
  return 3 * everyMs + 60_000;
}

/** null: the volume has no valid label. */
export function policyOf({
  labels,
}: {
  readonly labels: Readonly<Record<string, string>>;
}): StandbyPolicy | null {
  const pairs = labels[standbyLabel]?.split(',').map((one) => one.split('='));
  if (pairs === undefined) return null;
  const given: Record<string, string> = Object.fromEntries(pairs);
  const read = readPolicy({ ...given, [delayKey]: given[delayKeyInLabel] });
  return 'path' in read ? null : read;
}

/** In: a volume without problems. undefined: it has no `x-standby`. */
export function labelOf(volume: Extensions): string | undefined {
  const given = volume[standbyKey];
  if (!isRecord(given)) return undefined;
  const all = Object.entries(defaults).map(([key, usual]) => {
    const value = given[key];
    return `${key}=${typeof value === 'string' ? value : usual}`;
  });
  const delay = givenDelayOf(volume);
  return [...all, ...(delay === undefined ? [] : [`${delayKeyInLabel}=${delay}`])].join(',');
}

/** `failover_after` of a volume or a service, as it is written. */
export function givenDelayOf({ [standbyKey]: given }: Extensions): string | undefined {
  return isRecord(given) && typeof given[delayKey] === 'string' ? given[delayKey] : undefined;
}

/** A mistake in `x-standby`, or a key that rules it out. `path` starts below the volume. */
export function standbyProblem(volume: Volume): KeyProblem | null {
  if (volume[standbyKey] === undefined) return null;
  const read = readPolicy(volume[standbyKey]);
  if ('path' in read) return read;
  if (volume.external === true)
    return wrong(
      null,
      "can't be set on an external volume",
      'set it in the application that owns the volume',
    );
  if (Object.keys(volume.driver_opts ?? {}).length > 0)
    return wrong(
      null,
      "can't be set on a volume with driver_opts",
      `remove driver_opts, or ${standbyKey}`,
    );
  if (volume.name?.includes('{{') === true)
    return wrong(
      null,
      "can't be set on a volume whose name is a template",
      'give the volume a fixed name',
    );
  return null;
}

/** A mistake in `x-standby` of a service, which is for its paths in the project. */
export function pathStandbyProblem(service: Extensions): KeyProblem | null {
  const read = service[standbyKey] === undefined ? undeclaredPolicy : readPolicy(service[standbyKey]);
  return 'path' in read ? read : null;
}

const defaults = { every: '1m', max_pause: '2s', failover: 'manual' } as const;
const delayKey = 'failover_after';
/**
 * The key's name in a label. A leader of version 0.5 skips `x-` keys, and would delete the copy for any other new key.
 */
const delayKeyInLabel = `x-${delayKey}`;

function readPolicy(given: unknown): StandbyPolicy | KeyProblem {
  if (!isRecord(given)) return wrong(null, 'must be a mapping');
  const unknown = Object.keys(given).find(
    (key) => !Object.hasOwn(defaults, key) && key !== delayKey && !key.startsWith('x-'),
  );
  if (unknown !== undefined) return wrong(unknown, 'is not a known key');
  const { every, max_pause, failover }: Record<string, unknown> = { ...defaults, ...given };
  const [everyMs, pauseMsMax] = [durationMs(every) ?? -1, durationMs(max_pause) ?? -1];
  if (everyMs < 5_000 || everyMs > 24 * 60 * 60_000)
    return wrong('every', 'must be a duration from 5s to 24h');
  if (pauseMsMax < 100 || pauseMsMax > 60_000)
    return wrong('max_pause', 'must be a duration from 100ms to 1m');
  if (failover !== 'manual' && failover !== 'auto') return wrong('failover', 'must be manual or auto');
  const delay = given[delayKey];
  const failoverAfterMs = delay === undefined ? rebootMsMax : (durationMs(delay) ?? -1);
  const example = `for example: ${standbyKey}: {failover: auto, ${delayKey}: 1m}`;
  if (failoverAfterMs < 60_000 || failoverAfterMs > 24 * 60 * 60_000)
    return wrong(delayKey, 'must be a duration from 1m to 24h', example);
  if (delay !== undefined && failover !== 'auto')
    return wrong(delayKey, 'needs `failover: auto`', example);
  return { everyMs, pauseMsMax, failover, failoverAfterMs };
}

function wrong(
  key: string | null,
  message: string,
  hint: string = `for example: ${standbyKey}: {every: 1m, max_pause: 2s, failover: manual}`,
): KeyProblem {
  const path = key === null ? [standbyKey] : [standbyKey, key];
  return { path, message: `${path.join('.')} ${message}`, hint };
}
