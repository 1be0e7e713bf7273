import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The registry with the examples' base images, which scripts/bench.sh has started. */
export const mirror: string = process.env['FLOTILLA_TEST_MIRROR'] ?? '';

/** The commit of a release that is measured instead of this checkout; '' for none. */
export const release: string = process.env['RELEASE'] ?? '';

/** The command that is measured. */
export const program: string = join(
  import.meta.dirname,
  '../..',
  release === '' ? '' : `.cache/releases/${release}`,
  'bin/flotilla',
);

/** For names that other runs can see. Each run has its own process IDs, so they are not unique. */
export const runId: string = randomBytes(4).toString('hex');

/**
 * A row of the result. `ratio` is our value divided by the other tool's; `ok` is whether the budget is kept,
 * or null without a budget.
 */
export type BenchLine = {
  readonly name: string;
  readonly unit: string;
  readonly ours: number;
  readonly peer: number | null;
  readonly peerName: string | null;
  readonly ratio: number | null;
  /**
   * The budget, such as `<= 0.25` or `>= 3`. It applies to the ratio if there is another tool (unless the benchmark
   * specifies otherwise), else to our own value.
   */
  readonly bar: string | null;
  readonly ok: boolean | null;
  /** Written like the budget. Missing a goal is no failure. */
  readonly goal: string | null;
  readonly isReached: boolean | null;
};

export type Limits = { readonly bar?: string; readonly goal?: string };

export type Bench = {
  /** The name that ONLY selects: `compose/up10`, `store/writes-32`. */
  readonly name: string;
  readonly needsRoot: boolean;
  readonly run: (context: BenchContext) => Promise<readonly BenchLine[]>;
};

export type BenchContext = { readonly runs: number; readonly note: (text: string) => void };

/** Runs both sides alternately, so that a slow machine affects both. Returns the medians. */
export async function inTurn(
  runs: number,
  ours: () => Promise<number>,
  peer: () => Promise<number>,
): Promise<{ readonly ours: number; readonly peer: number }> {
  const [a, b]: [number[], number[]] = [[], []];
  for (let run = 0; run < runs; run += 1) {
    a.push(await ours());
    b.push(await peer());
  }
  return { ours: median(a), peer: median(b) };
}

export async function secondsOf(action: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await action();
  return (performance.now() - began) / 1000;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((x, y) => x - y);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1
    ? (sorted[middle] ?? Number.NaN)
    : ((sorted[middle - 1] ?? Number.NaN) + (sorted[middle] ?? Number.NaN)) / 2;
}

export function line(fields: {
  readonly name: string;
  readonly unit: string;
  readonly ours: number;
  readonly peer?: number;
  readonly peerName?: string;
  readonly bar?: string;
  readonly goal?: string;
  readonly barOf?: 'ratio' | 'ours';
}): BenchLine {
  const ratio = fields.peer === undefined ? null : fields.ours / fields.peer;
  const value = fields.barOf === 'ours' ? fields.ours : (ratio ?? fields.ours);
  return {
    name: fields.name,
    unit: fields.unit,
    ours: round(fields.ours),
    peer: fields.peer === undefined ? null : round(fields.peer),
    peerName: fields.peerName ?? null,
    ratio: ratio === null ? null : round(ratio),
    bar: fields.bar ?? null,
    ok: fields.bar === undefined ? null : keeps(value, fields.bar),
    goal: fields.goal ?? null,
    isReached: fields.goal === undefined ? null : keeps(value, fields.goal),
  };
}

function keeps(value: number, bar: string): boolean {
  const match = /^(<=|>=) ([\d.]+)$/.exec(bar);
  if (match === null) throw new Error(`a bar is "<= n" or ">= n", not ${bar}`);
  return match[1] === '<=' ? value <= Number(match[2]) : value >= Number(match[2]);
}

function round(value: number): number {
  return Number(value.toPrecision(4));
}

export type Timed = { readonly wallMs: number; readonly cpuMs: number; readonly stdout: string };

/**
 * Runs a command; if it fails, the error contains its output. The CPU time is that of the command and its
 * reaped children.
 */
export function timed(
  argv: readonly string[],
  options: {
    readonly cwd?: string;
    readonly env?: Readonly<Record<string, string>>;
    readonly mayFail?: boolean;
  } = {},
): Promise<Timed> {
  const [file = '', ...args] = argv;
  return new Promise((resolve, reject) => {
    const before = childCpuMs();
    const began = performance.now();
    const child = spawn(file, args, {
      cwd: options.cwd,
      env: { ...process.env, ...options.env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let stdout = '';
    let stderr = '';
    child.stdout.on('data', (chunk: Buffer) => void (stdout += chunk.toString()));
    child.stderr.on('data', (chunk: Buffer) => void (stderr += chunk.toString()));
    child.on('error', reject);
    child.on('close', (code) => {
      const wallMs = performance.now() - began;
      if (code !== 0 && options.mayFail !== true)
        reject(new Error(`${argv.join(' ')} ended with ${code}: ${stderr.slice(-2000)}`));
      else resolve({ wallMs, cpuMs: childCpuMs() - before, stdout });
    });
  });
}

/** The CPU time of reaped children in ms: fields 16 and 17 of /proc/self/stat, in ticks of 10 ms. */
function childCpuMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[13]) + Number(fields[14])) * 10;
}

/** The CPU time of a running process, in ms. */
export function processCpuMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

/** The resident memory of a process and its share of shared pages, in bytes. */
export function processMemory(pid: number): { readonly rssBytes: number; readonly pssBytes: number } {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  const field = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(text)?.[1] ?? 0) * 1024;
  return { rssBytes: field('Rss'), pssBytes: field('Pss') };
}

/** The most that a process has ever had resident. */
export function peakMb(pid: number): number {
  return (Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024) / 1e6;
}

/** MemAvailable plus the free pages that the kernel keeps for each CPU, which vary by over 100 MB. */
export function availableBytes(): number {
  const kilobytes = Number(
    /MemAvailable:\s+(\d+) kB/.exec(readFileSync('/proc/meminfo', 'utf8'))?.[1] ?? 0,
  );
  const lists = readFileSync('/proc/zoneinfo', 'utf8').matchAll(/^ +count: +(\d+)$/gm);
  const pageBytes = Number(execFileSync('getconf', ['PAGESIZE']));
  return lists.reduce((sum, [, pages]) => sum + Number(pages) * pageBytes, kilobytes * 1024);
}
