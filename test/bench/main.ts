// make bench [ONLY=name,…] [RUNS=n] [RELEASE=commit]: prints a JSON line for each result, and a table at the end. The exit code is 1 if
// a budget is broken or a benchmark could not run.
import { benchFiles, loadBenches } from './bench-files.ts';
import { type BenchLine } from './harness.ts';

/** What users wait for. These have to fit into 25 minutes. */
const byDefault = [
  'backup/',
  'build-changed',
  'build-large',
  'build10',
  'build5000',
  'compose/',
  'down10',
  'deploy',
  'frequent-backups',
  'image-copy',
  'loaded-code',
  'mounted-files',
  'noop',
  'push-unread',
  'scale/routed-update',
  'update-30',
  'volume/move',
];

const named = (process.env['ONLY'] ?? '').split(',').filter((one) => one !== '');
const only = named.length === 0 ? byDefault : named;
const runs = Number(process.env['RUNS'] ?? 5);
const lines: BenchLine[] = [];
const failures: string[] = [];

for (const file of benchFiles()) {
  const { benches, close } = await loadBenches(file);
  for (const bench of benches) {
    if (!only.some((one) => one === 'all' || `${bench.name}$`.startsWith(one))) continue;
    if (bench.needsRoot && process.getuid?.() !== 0) {
      process.stderr.write(`${bench.name}: left out, it needs root\n`);
      continue;
    }
    const beganMs = performance.now();
    try {
      const results = await bench.run({
        runs,
        note: (text) => process.stderr.write(`${bench.name}: ${text}\n`),
      });
      for (const line of results) {
        lines.push(line);
        process.stdout.write(`${JSON.stringify(line)}\n`);
      }
    } catch (error) {
      failures.push(bench.name);
      process.stderr.write(
        `${bench.name}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
      );
    }
    process.stderr.write(`${bench.name}: took ${Math.round((performance.now() - beganMs) / 1000)} s\n`);
  }
  await close?.();
}

const rows = [
  ['figure', 'unit', 'ours', 'peer', 'ratio', 'budget', '', 'goal', ''],
  ...lines.map((one) => [
    one.name,
    one.unit,
    String(one.ours),
    one.peer === null ? '' : `${one.peer} (${one.peerName ?? ''})`,
    one.ratio === null ? '' : String(one.ratio),
    one.bar ?? '',
    one.ok === null ? '' : one.ok ? 'ok' : 'BROKEN',
    one.goal ?? '',
    one.isReached === null ? '' : one.isReached ? 'reached' : 'missed',
  ]),
];
const widths =
  rows[0]?.map((_, column) => Math.max(...rows.map((row) => (row[column] ?? '').length))) ?? [];
process.stdout.write(
  `\n${rows
    .map((row) =>
      row
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n')}\n`,
);
if (failures.length > 0) process.stdout.write(`could not run: ${failures.join(', ')}\n`);
process.exit(failures.length > 0 || lines.some((one) => one.ok === false) ? 1 : 0);
