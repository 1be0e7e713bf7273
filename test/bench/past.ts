import { appendFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { addEntries, addReadings, schema } from '../../src/actions/history/tables.ts';
import { historyMs, measures, minuteMs } from '../../src/model/history/series.ts';

// The files that a node only has after weeks.

export const linesPerMinute = 1_000;

/** Each service has had requests in every minute of two weeks. */
export function writeHistory(
  path: string,
  nowMs: number,
  services: readonly { project: string; name: string }[],
): void {
  using sql = new DatabaseSync(path);
  sql.exec(`${schema} begin`);
  const figures = {
    cpuMs: 20_000,
    memoryBytes: 3e8,
    ioBytes: 1e7,
    requests: 2_000,
    failed: 3,
    slow: 9,
    durationMs: 2e5,
    slowestMs: 1_500,
  };
  addReadings(
    sql,
    services.map((one) => ({ ...one, timeMs: nowMs, figures })),
  );
  sql.exec(`create temp table last as select * from figures; delete from figures;
    with recursive ages (age) as (select ${historyMs / minuteMs} union all select age - 1 from ages where age > 0)
    insert into figures select step, minute - age, series, ${measures.join()}
    from ages cross join last where age % step = 0`);
  const request = {
    kind: 'failed',
    node: 'node1',
    serviceName: 's0',
    method: 'GET',
    host: 'shop.example.com',
    path: '/a'.repeat(100),
    status: 500,
    durationMs: 9,
  } as const;
  addEntries(
    sql,
    Array.from({ length: 50_000 }, (_, index) => ({
      project: services[index % services.length].project,
      key: String(index),
      incident: { ...request, timeMs: nowMs - index * 24_000 },
    })),
  );
  sql.exec('commit');
}

/** A minute has 200 kB. */
export function writeLog(path: string, nowMs: number, minutes: number): void {
  for (let age = minutes; age > 0; age -= 1)
    appendFileSync(
      path,
      `${`${new Date(nowMs - age * minuteMs).toISOString()} stdout F `.padEnd(199, 'x')}\n`.repeat(
        linesPerMinute,
      ),
    );
}
