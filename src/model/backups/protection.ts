import {
  flag,
  listOf,
  named,
  nullable,
  number,
  object,
  optional,
  text,
  type ValueOf,
} from '../../base/shape.ts';
import { frequencyShape, frequencyText } from '../schedules/frequency.ts';
import { humanDuration } from '../../base/units.ts';

export type Protection = ValueOf<typeof protectionShape>;
export const protectionShape = named(
  'Protection',
  'Advice for an application. `hasData`: it has volumes or writable paths. ' +
    '`unsaved`: its data that the last backups of its schedules lack. ' +
    '`warnings`: what these backups have warned of. `provedMs`: when a restore of it ' +
    'last became healthy. `risks`: why the loss of a node would take a service down. `defeatsFailover`: that ' +
    'happens although a standby copy takes over from this node. ' +
    '`savedMs`: its last backup has all writes before this time.',
  object({
    hasData: optional(flag),
    unsaved: listOf(text),
    warnings: optional(listOf(text)),
    provedMs: nullable(number),
    savedMs: optional(number),
    frequency: optional(frequencyShape),
    risks: listOf(object({ node: text, cause: text, remedy: text, defeatsFailover: flag })),
  }),
);

export function riskText({ node, cause, remedy }: Protection['risks'][number]): string {
  return `if ${node} is lost, ${cause} (to prevent that, ${remedy})`;
}

/** By how much the clocks of two leaders may differ. */
export const skewMsMax = 60_000;

/** `3 minutes of writes (its schedule runs every 5 minutes)`; null without a scheduled backup. */
export function lossText({ savedMs, frequency }: Protection, nowMs: number): string | null {
  if (savedMs === undefined) return null;
  if (savedMs > nowMs + skewMsMax)
    return 'unknown, because a clock was ahead when the last backup was made';
  const writes = `${humanDuration(Math.max(0, nowMs - savedMs) / 1000).toLowerCase()} of writes`;
  return frequency === undefined ? writes : `${writes} (its schedule runs ${frequencyText(frequency)})`;
}
