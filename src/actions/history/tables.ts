import type { DatabaseSync } from 'node:sqlite';
import type { NodeHistory } from '../../api/history.ts';
import type { UsageSample } from '../../api/usage-samples.ts';
import { parseJsonText } from '../../base/shape.ts';
import { endOf, type Incident, incidentShape, isRequest } from '../../model/history/incident.ts';
import {
  type Axis,
  type Figures,
  historyMs,
  measures,
  minuteMs,
  peakMeasures,
} from '../../model/history/series.ts';

/** The node itself, and problems of no application, have the `project` ''. */
export type Reading = {
  readonly project: string;
  readonly name: string;
  readonly timeMs: number;
  readonly figures: Figures;
};
/** It replaces an earlier one with the same kind, project and key. */
export type Entry = { readonly project: string; readonly key: string; readonly incident: Incident };
export type Sample = UsageSample & { readonly containerId: string };
export type Question = {
  readonly project?: string | undefined;
  readonly since: number;
  readonly until: number;
};

const pageBytes = 4096;
/** Above `soft`, the oldest figures give way. At `hard`, SQLite refuses to write. */
const sizeBytesMax = { soft: 160e6, hard: 190e6 };
const incidentsMax = 50_000;
/** Of each kind, in one answer. */
const listedMax = 200;
const samplesMs = 60 * minuteMs;
/** Figures are also kept in steps of so many minutes, so that a week has few rows. */
const longStep = 30;

/** Figures and samples are in the order of time, so a write changes few pages. */
export const schema: string = `
  pragma max_page_count = ${Math.floor(sizeBytesMax.hard / pageBytes)};
  create table if not exists series (
    id integer primary key autoincrement, project text, name text, lastMinute integer, unique (project, name));
  create table if not exists figures (
    step integer, minute integer, series integer, ${measures.map((one) => `${one} integer`).join()},
    primary key (step, minute, series)) without rowid;
  create table if not exists samples (
    timeMs integer, containerId text, cpuMs real, memoryBytes integer, receivedBytes integer, sentBytes integer,
    primary key (timeMs, containerId)) without rowid;
  create table if not exists incidents (
    kind text, project text, key text, timeMs integer, endMs integer, json text, unique (kind, project, key));
  create index if not exists incidentTimes on incidents (kind, project, endMs, timeMs);
  create table if not exists marks (name text primary key, value text) without rowid;`;

export function addReadings(sql: DatabaseSync, readings: readonly Reading[]): void {
  const series = sql.prepare(`
    insert into series (project, name, lastMinute) values (?, ?, ?)
    on conflict do update set lastMinute = max(lastMinute, excluded.lastMinute) returning id`);
  const merges = measures.map((one) => {
    const both = peakMeasures.includes(one)
      ? `max(${one}, excluded.${one})`
      : `${one} + excluded.${one}`;
    return `${one} = coalesce(${both}, ${one}, excluded.${one})`;
  });
  const add = sql.prepare(`
    insert into figures (step, minute, series, ${measures.join()})
    values (?, ?, ?, ${measures.map(() => 'round(?)').join()}) on conflict do update set ${merges.join()}`);
  for (const { project, name, timeMs, figures } of readings) {
    const minute = Math.floor(timeMs / minuteMs);
    const id = Number(series.get(project, name, minute)?.['id']);
    const values = measures.map((one) => figures[one] ?? null);
    for (const step of [1, longStep]) add.run(step, minute - (minute % step), id, ...values);
  }
}

/** A row for each name and step. `timeMs` is the beginning of the step. */
export function figuresIn(
  sql: DatabaseSync,
  project: string,
  { startMs, untilMs, stepMs }: Axis,
): Readonly<Record<string, unknown>>[] {
  const step = stepMs / minuteMs;
  const columns = measures.map(
    (one) => `${peakMeasures.includes(one) ? 'max' : 'sum'}(${one}) as ${one}`,
  );
  return sql
    .prepare(`
      select name, minute / ${step} * ${stepMs} as timeMs, ${columns.join()}
      from figures cross join series on id = series
      where step = ? and minute >= ? and minute < ? and project = ? group by timeMs, series`)
    .all(step % longStep === 0 ? longStep : 1, startMs / minuteMs, untilMs / minuteMs, project);
}

export function addEntries(sql: DatabaseSync, entries: readonly Entry[]): void {
  const add = sql.prepare(`
    insert into incidents values (?, ?, ?, ?, ?, ?)
    on conflict do update set timeMs = excluded.timeMs, endMs = excluded.endMs, json = excluded.json
    where json != excluded.json`);
  for (const { project, key, incident } of entries)
    add.run(incident.kind, project, key, incident.timeMs, endOf(incident), JSON.stringify(incident));
}

export function incidentsIn(
  sql: DatabaseSync,
  { project, since, until }: Question,
): Omit<NodeHistory, 'series'> {
  // The remainder spreads a selection over the whole period. The newest ones alone would hide the night.
  const select = sql.prepare(`
    select json from incidents where rowid in (
      select rowid from incidents
      where kind = ? and endMs >= ? and timeMs <= ? and ${project === undefined ? '? is null' : "project in (?, '')"}
      order by timeMs % 997 limit ${listedMax})`);
  const kinds =
    project === undefined ? ['problem'] : ['problem', 'deployment', 'crash', 'failed', 'slow'];
  const lists = kinds.map((kind) =>
    select.all(kind, since, until, project ?? null).flatMap(({ json }) => {
      const parsed = parseJsonText(incidentShape, String(json), 'incident');
      return parsed.kind === 'parsed' ? [parsed.value] : [];
    }),
  );
  return {
    incidents: lists.flat(),
    isPartial: lists.some((one) => one.length === listedMax && !one.some(isRequest)),
  };
}

export function addSamples(sql: DatabaseSync, samples: readonly Sample[]): void {
  const add = sql.prepare(
    'replace into samples values (:timeMs, :containerId, :cpuMs, :memoryBytes, :receivedBytes, :sentBytes)',
  );
  for (const one of samples) add.run(one);
}

export function samplesOf(sql: DatabaseSync, containerId: string, nowMs: number): UsageSample[] {
  return sql
    .prepare('select * from samples where timeMs between ? and ? and containerId = ? order by timeMs')
    .all(nowMs - samplesMs, nowMs, containerId)
    .map((row) => ({
      timeMs: Number(row['timeMs']),
      cpuMs: Number(row['cpuMs']),
      memoryBytes: Number(row['memoryBytes']),
      receivedBytes: Number(row['receivedBytes']),
      sentBytes: Number(row['sentBytes']),
    }));
}

/** How far the proxy's log has been counted. The proxy outlives the daemon. */
export function logMark(sql: DatabaseSync): string {
  return String(sql.prepare("select value from marks where name = 'access'").get()?.['value'] ?? '');
}

export function setLogMark(sql: DatabaseSync, mark: string): void {
  sql.prepare("replace into marks values ('access', ?)").run(mark);
}

/** Removes at most an hour of figures, so a call is short, and a clock that is wrong for a while does little harm. */
export function prune(sql: DatabaseSync, nowMs: number): void {
  const numberOf = (query: string): number => Number(Object.values(sql.prepare(query).get() ?? {})[0]);
  const usedBytes = (numberOf('pragma page_count') - numberOf('pragma freelist_count')) * pageBytes;
  const minute = Math.min(
    numberOf('select min(minute) from figures where step = 1') + 60,
    usedBytes > sizeBytesMax.soft ? Infinity : (nowMs - historyMs) / minuteMs,
  );
  sql.prepare(`delete from figures where step in (1, ${longStep}) and minute < ?`).run(minute);
  sql.prepare('delete from series where lastMinute < ?').run(minute);
  sql.prepare('delete from samples where timeMs < ? or timeMs > ?').run(nowMs - samplesMs, nowMs);
  sql
    .prepare('delete from incidents where rowid in (select rowid from incidents where endMs < ?)')
    .run(minute * minuteMs);
  // The longest list loses its oldest entries, so a noisy application does not displace the others.
  const shorten = sql.prepare(`
    delete from incidents where rowid in (
      select rowid from incidents where (kind, project) = (
        select kind, project from incidents group by kind, project order by count(*) desc limit 1)
      order by endMs limit 500)`);
  while (numberOf('select count(*) from incidents') > incidentsMax) shorten.run();
}
