import type { DatabaseSync } from 'node:sqlite';
import type { NodeHistory } from '../../api/history.ts';
import type { UsageSample } from '../../api/usage-samples.ts';
import { AppError, messageOf } from '../../base/app-error.ts';
import { slicesOf } from '../../base/pacer.ts';
import { axisOf, measures, type Series, timesOf } from '../../model/history/series.ts';
import { Database } from '../../os/database.ts';
import type { NodeParts } from '../context.ts';
import { createLoadMeter, type LoadParts, sampleOf } from './load-meter.ts';
import { createRequestMeter, type RequestParts } from './request-meter.ts';
import * as tables from './tables.ts';

export type RecorderParts = LoadParts &
  RequestParts &
  Pick<NodeParts, 'log'> & { readonly path: string };

const roundsPerPrune = 10;
/** Open pages share a measurement for this long. */
const freshMs = 2_000;
/** A reader does without the last seconds if the proxy is busy. */
const measureMsMax = 1_000;
const stepsPerTurn = 20;

/** Writes and reads the history of this node. What can't be written is dropped, and readers are told so. */
export class Recorder {
  readonly #parts: RecorderParts;
  readonly #database: Database;
  readonly #crashes: tables.Entry[];
  readonly #load: ReturnType<typeof createLoadMeter>;
  readonly #requests: ReturnType<typeof createRequestMeter>;
  readonly #running = new Map<string, Promise<void>>();
  readonly #failing = new Set<string>();
  #lastFailure = { timeMs: -Infinity, text: '' };
  #measuredMs = -Infinity;
  #rounds = 0;

  /** It takes entries out of `crashes` once they are stored. */
  constructor(
    parts: RecorderParts,
    from: { readonly startMs: number; readonly crashes: tables.Entry[] },
  ) {
    this.#parts = parts;
    this.#crashes = from.crashes;
    this.#database = new Database({ path: parts.path, schema: tables.schema });
    this.#load = createLoadMeter(parts, from.startMs);
    this.#requests = createRequestMeter(parts);
  }

  async round(): Promise<void> {
    await this.#measure({ withSamples: true });
    if (this.#rounds++ % roundsPerPrune !== 0) return;
    await this.#attempt('prune', () => this.#use((sql) => tables.prune(sql, this.#parts.clock.nowMs())));
    await this.#attempt('checkpoint', () => this.#database.checkpoint());
  }

  async add(entries: readonly tables.Entry[]): Promise<void> {
    // An attempt that is under way writes other entries.
    while (this.#running.has('problems')) await this.#running.get('problems');
    return this.#attempt('problems', () => this.#use((sql) => tables.addEntries(sql, entries)));
  }

  async samples(containerId: string): Promise<UsageSample[]> {
    const { engine, clock } = this.#parts;
    const kept = await this.#use((sql) => tables.samplesOf(sql, containerId, clock.nowMs())).catch(
      () => [],
    );
    const usage = engine.containers.usage(containerId);
    return usage === null ? kept : [...kept, sampleOf(usage, clock.nowMs())];
  }

  /** Errors: DAEMON_HISTORY_FAILED. */
  async read(question: tables.Question): Promise<NodeHistory> {
    const { clock, path } = this.#parts;
    if (clock.monotonicMs() - this.#measuredMs > freshMs)
      await Promise.race([this.#measure({ withSamples: false }), clock.sleep(measureMsMax)]);
    try {
      const series = await this.#series(question);
      const incidents = await this.#use((sql) => tables.incidentsIn(sql, question));
      const { timeMs, text } = this.#lastFailure;
      return { series, ...incidents, ...(timeMs >= question.since && { failure: text }) };
    } catch (cause) {
      throw new AppError({
        code: 'DAEMON_HISTORY_FAILED',
        message: `${path} can't be read: ${messageOf(cause)}`,
        cause,
      });
    }
  }

  async close(): Promise<void> {
    await this.#measure({ withSamples: false });
    await this.#database.close();
  }

  async #series({ project = '', since, until }: tables.Question): Promise<Series[]> {
    const { clock, facts } = this.#parts;
    const axis = axisOf(since, until);
    const times = timesOf(axis);
    const byName = new Map<unknown, (Series & { readonly values: (number | null)[] })[]>();
    for (const { 0: startMs = 0, length } of slicesOf(times, stepsPerTurn)) {
      const part = { ...axis, startMs, untilMs: startMs + length * axis.stepMs };
      for (const row of await this.#use((sql) => tables.figuresIn(sql, project, part))) {
        const name = project === '' ? facts.hostname : String(row['name']);
        if (!byName.has(name))
          byName.set(
            name,
            measures.map((measure) => ({ name, measure, values: times.map(() => null) })),
          );
        const index = (Number(row['timeMs']) - axis.startMs) / axis.stepMs;
        for (const { measure, values } of byName.get(name) ?? [])
          if (typeof row[measure] === 'number') values[index] = row[measure];
      }
      await clock.sleep(0);
    }
    return [...byName.values()].flat().filter(({ values }) => values.some((one) => one !== null));
  }

  async #measure({ withSamples }: { readonly withSamples: boolean }): Promise<void> {
    this.#measuredMs = this.#parts.clock.monotonicMs();
    await this.#attempt('load', async () => {
      const [{ readings, samples }, crashes] = [await this.#load(), [...this.#crashes]];
      await this.#use((sql) => {
        tables.addReadings(sql, readings);
        tables.addEntries(sql, crashes);
        if (withSamples) tables.addSamples(sql, samples);
      });
      this.#crashes.splice(0, crashes.length);
    });
    await this.#attempt('requests', async () => {
      const counted = await this.#requests(await this.#use(tables.logMark));
      if (counted === null) return;
      await this.#use((sql) => {
        tables.addReadings(sql, counted.readings);
        tables.addEntries(sql, counted.entries);
        tables.setLogMark(sql, counted.mark);
      });
    });
  }

  #use<T>(work: (sql: DatabaseSync) => T): Promise<T> {
    const { clock, path } = this.#parts;
    return this.#database.use(work).catch((error: unknown) => {
      this.#lastFailure = {
        timeMs: clock.nowMs(),
        text: `${path} could not be written: ${messageOf(error)}`,
      };
      throw error;
    });
  }

  /** Joins a step that is still running, so nothing is counted twice, and no work piles up behind a slow disk. */
  #attempt(step: string, work: () => Promise<void>): Promise<void> {
    const fail = (error: unknown): void => {
      if (!this.#failing.has(step))
        this.#parts.log.warn('history.not-written', { step, error: messageOf(error) });
      this.#failing.add(step);
    };
    const running =
      this.#running.get(step) ??
      work()
        .then(() => void this.#failing.delete(step), fail)
        .finally(() => this.#running.delete(step));
    this.#running.set(step, running);
    return running;
  }
}
