import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test } from 'vitest';
import { Recorder } from '../../src/actions/history/recorder.ts';
import * as tables from '../../src/actions/history/tables.ts';
import { mergedIncidents } from '../../src/model/history/incident.ts';
import { axisOf, historyMs, peakOf, sumOf, totalOf } from '../../src/model/history/series.ts';
import { storyOf } from '../../src/model/history/story.ts';
import { Database } from '../../src/os/database.ts';

const startMs = Date.UTC(2026, 0, 1);

function newPath() {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-history-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return join(dir, 'history.db');
}

/** Two containers of one service, each with a tenth of a core. The proxy's log holds 100 lines. */
function newNode(path = newPath()) {
  let nowMs = startMs;
  const [lines, warnings]: string[][] = [[], []];
  const service = { projectName: 'shop', name: 'web', routes: [{ id: 'x' }] };
  const usage = () => ({
    cpuMs: (nowMs - startMs) / 10,
    memoryBytes: 100,
    network: { receivedBytes: 3, sentBytes: 4 },
    disk: { readBytes: 0, writtenBytes: 0 },
  });
  const parts = {
    path,
    clock: { nowMs: () => nowMs, monotonicMs: () => nowMs, sleep: async () => undefined },
    log: { warn: (name) => warnings.push(name) },
    facts: { hostname: 'node1', cpuCount: 2 },
    machineUsage: async () => ({
      cpuShare: 0.5,
      memoryBytes: 9,
      memoryFreeBytes: 1,
      diskBytes: 9,
      diskFreeBytes: 2,
    }),
    assigned: () => ({ tasks: ['a', 'b'].map((containerId) => ({ task: { containerId }, service })) }),
    engine: { containers: { list: () => ['a', 'b'].map((id) => ({ id, startedMs: startMs })), usage } },
    ingress: async () => ({ state: { services: [service] } }),
    proxy: {
      command: async () => `# pxname,hrsp_2xx\nr_x,${lines.length}\n`,
      accessLogAfter: async (mark) => ({
        lines: lines.slice(Number(mark)).slice(-100),
        mark: String(lines.length),
        hasGap: lines.length - Number(mark) > 100,
      }),
    },
  };
  const open = () => new Recorder(parts, { startMs: nowMs, crashes: [] });
  let recorder = open();
  onTestFinished(() => recorder.close());
  return {
    warnings,
    samples: () => recorder.samples('a'),
    request: (count, status, ms) =>
      lines.push(
        ...Array(count).fill(`${nowMs / 1000}.000 ::1 r_x t ${status} 1 ${ms} -- GET / HTTP/1.1 shop`),
      ),
    rounds: async (count) => {
      for (let round = 0; round < count; round += 1) {
        nowMs += 30_000;
        await recorder.round();
      }
    },
    restart: async () => {
      await recorder.close();
      recorder = open();
    },
    read: async (spanMs = 3_600_000, project = 'shop') => ({
      ...axisOf(nowMs - spanMs, nowMs),
      ...(await recorder.read({ project, since: nowMs - spanMs, until: nowMs })),
    }),
  };
}

test.for([1, 12, 24, 100, 168, 336])(
  'a period of %i hours counts everything once, across a restart',
  async (hours) => {
    const node = newNode();
    await node.rounds(4);
    node.request(20, 500, 3_000);
    node.request(1, 101, 900_000);
    await node.rounds(2);
    await node.restart();
    await node.rounds(2);
    const history = await node.read(hours * 3_600_000);
    expect(sumOf(totalOf(history.series, 'cpuMs'))).toBe(7 * 6_000);
    expect(peakOf(totalOf(history.series, 'memoryBytes'))).toBe(200);
    expect(storyOf(history).map((one) => one.text)).toEqual([
      'web: 21 requests, 20 failed, 20 slow; the slowest took 3 s',
    ]);
    expect([history.incidents.length, node.warnings]).toEqual([5, []]);
    expect(await node.read(hours * 3_600_000, 'bank')).toMatchObject({ series: [], incidents: [] });
  },
);

test('requests that the proxy has overwritten in its log are counted', async () => {
  const node = newNode();
  await node.rounds(1);
  node.request(1_000, 200, 7);
  await node.rounds(1);
  const { series } = await node.read();
  expect(['requests', 'durationMs'].map((one) => sumOf(totalOf(series, one)))).toEqual([1_000, 7_000]);
});

test('a container has an hour of samples, and the present one', async () => {
  const node = newNode();
  await node.rounds(125);
  expect(await node.samples()).toHaveLength(122);
}, 60_000);

test('a damaged file is replaced by one that only its owner reads', async () => {
  const path = newPath();
  writeFileSync(path, 'damage'.repeat(9_999));
  const node = newNode(path);
  await node.rounds(2);
  expect([node.warnings, statSync(path).mode & 0o777]).toEqual([['history.not-written'], 0o600]);
  expect((await node.read()).series.map((one) => one.measure)).toEqual(['cpuMs', 'memoryBytes']);
  expect((await node.read()).failure).toContain('file is not a database');
  expect((await node.read(10_000)).failure).toBeUndefined();
});

test('a full file refuses a write, and keeps what it has', async () => {
  const database = new Database({
    path: newPath(),
    schema: 'pragma max_page_count = 9; create table t (a)',
  });
  const add = (bytes) => database.use((sql) => sql.exec(`insert into t values (zeroblob(${bytes}))`));
  await add(1);
  await expect(add(1e6)).rejects.toThrow('full');
  await add(1);
  expect(await database.use((sql) => sql.prepare('select a from t').all())).toHaveLength(2);
  await database.close();
});

test('old figures go an hour at a time, and a noisy application only displaces its own incidents', () => {
  const sql = new DatabaseSync(':memory:');
  sql.exec(tables.schema);
  const count = (rows) => sql.prepare(`select count(*) as n from ${rows}`).get().n;
  tables.addReadings(
    sql,
    Array.from({ length: 200 }, (_, index) => ({
      project: '',
      name: '',
      timeMs: startMs + index * 60_000,
      figures: {},
    })),
  );
  tables.addEntries(
    sql,
    Array.from({ length: 50_001 }, (_, index) => ({
      project: index === 0 ? 'quiet' : 'noisy',
      key: String(index),
      incident: { kind: 'failed', timeMs: startMs + historyMs + index },
    })),
  );
  for (const left of [140, 100, 100]) {
    tables.prune(sql, startMs + historyMs + 100 * 60_000);
    expect(count('figures where step = 1')).toBe(left);
  }
  expect([count('incidents'), count("incidents where project = 'quiet'")]).toEqual([49_501, 1]);
  sql.close();
}, 60_000);

test('a problem that two leaders have seen is one, and its return is another', () => {
  const seen = (from, to) => ({
    kind: 'problem',
    timeMs: from * 1e3,
    endMs: to * 1e3,
    problem: { id: 'a' },
  });
  expect(mergedIncidents([seen(900, 950), seen(130, 200), seen(0, 100)])).toEqual([
    seen(0, 200),
    seen(900, 950),
  ]);
});
