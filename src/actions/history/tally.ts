import { combined, type Figures, measures, minuteMs } from '../../model/history/series.ts';
import type { Reading } from './tables.ts';

/** Combines the figures of one round into a reading for each service and minute. */
export class Tally {
  readonly #readings = new Map<string, Reading>();

  /** Out: the figures of that minute so far. */
  add(place: Omit<Reading, 'figures'>, more: Figures): Figures {
    const key = `${place.project} ${place.name} ${Math.floor(place.timeMs / minuteMs)}`;
    const reading: Reading = this.#readings.get(key) ?? { ...place, figures: {} };
    this.#readings.set(key, reading);
    for (const measure of measures) {
      const value = more[measure];
      if (value !== undefined)
        reading.figures[measure] = combined(measure, reading.figures[measure] ?? 0, value);
    }
    return reading.figures;
  }

  readings(): Reading[] {
    return [...this.#readings.values()];
  }
}
