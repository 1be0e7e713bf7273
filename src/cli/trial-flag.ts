import { durationMs } from '../base/duration.ts';
import { trialMsMax } from '../model/revisions/trial.ts';
import { text, usage } from './compose/options.ts';

export const trialFlag = [
  '--trial <duration>',
  'For how long a version that fails is still taken back; 0: no trial (default 5m)',
] as const;

/** Errors: CLI_USAGE. */
export function trialMsOf(options: Readonly<Record<string, unknown>>): number | undefined {
  const given = text(options['trial']);
  if (given == null) return undefined;
  const ms = durationMs(given) ?? -1;
  if (ms === 0 || (ms >= 30_000 && ms <= trialMsMax)) return Math.round(ms);
  throw usage(`--trial takes 0, or a duration from 30s to 1h, not "${given}"`);
}
