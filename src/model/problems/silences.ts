import { named, number, object, oneOf, text, type ValueOf } from '../../base/shape.ts';
import { collection } from '../record.ts';

export type Silence = ValueOf<typeof silenceShape>;
export const silenceShape = named(
  'Silence',
  'Until then, no receiver is told about the problems of an application or a node, or about their effects.',
  object({ type: oneOf('application', 'node'), name: text, untilMs: number }),
);

/** By `silenceKey`. One that is over stays until the next one is written. */
export const silenceRecords = collection('silences', silenceShape);

/** A silence that is forgotten must end by itself. */
export const silenceDaysMax = 30;

export function silenceKey({ type, name }: Pick<Silence, 'type' | 'name'>): string {
  return `${type}/${name}`;
}
