import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, afterAll } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { type Ran, runProcess, type RunOptions } from '../../run-process.ts';
import { eventually, home } from '../product/world.ts';

/** The command of one version, on one machine. Like ours, it starts its own daemon if none is running. */
export type Command = {
  readonly run: (args: readonly string[], options?: RunOptions) => Promise<Ran>;
  readonly ok: (args: readonly string[], options?: RunOptions) => Promise<string>;
};

/** The released commits, with the version that each reports. */
export const releases = {
  '2aa70211': '0.1.0',
  a7724b7e: '0.1.0',
  '01a5c4fb': '0.2.0',
  '9a7bd0f6': '0.3.0',
  '4068f098': '0.4.0',
  '1640a609': '0.5.0',
  df04ae64: '0.6.0',
  '4316e418': '0.7.0',
} as const;
export type Release = keyof typeof releases;

export type ReleaseLab = Lab & {
  /** The path of the released command. */
  readonly program: string;
  /** The released command on a machine. */
  readonly oldOn: (machine: Machine) => Command;
};

/** Builds a release and opens a lab for the tests of a file. They are skipped if the clone lacks the commit. */
export function useRelease(commit: Release, nodes: number, take: (lab: ReleaseLab) => void): void {
  const isMissing = skipWithout(commit);
  let lab: Lab | undefined;
  beforeAll(async () => {
    if (isMissing) return;
    const program = builtRelease(commit);
    lab = await openLab({ nodes, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
    take({ ...lab, program, oldOn: (machine) => commandOf(program, machine) });
  }, 300_000);
  afterAll(() => lab?.close());
}

/** Builds a release, unless that is done, and returns the path of its command. */
export function builtRelease(commit: Release): string {
  return execFileSync(join(home, 'scripts/build-release.sh'), [commit], { encoding: 'utf8' }).trim();
}

/** Skips the tests of a file if the clone lacks the commit, and returns whether it does. */
export function skipWithout(commit: Release): boolean {
  const isMissing =
    spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: home }).status !== 0;
  beforeEach(({ skip }) =>
    skip(isMissing, `this clone lacks the release ${commit}; run: git fetch --unshallow`),
  );
  return isMissing;
}

export function commandOf(program: string, machine: Machine): Command {
  const run: Command['run'] = (args, options = {}) =>
    runProcess(() => machine.start([program, ...args], options), options);
  const ok: Command['ok'] = async (args, options) => {
    const { code, stdout, stderr } = await run(args, options);
    if (code === 0) return stdout;
    throw new Error(
      `${machine.name}: the released flotilla ${args.join(' ')} ended with ${code}\n${stdout}\n${stderr}\n${machine.log(15)}`,
    );
  };
  return { run, ok };
}

/** Ends the daemon as systemd does, and starts ours. */
export async function upgrade(machine: Machine, to: Command = machine): Promise<void> {
  await stopDaemon(machine);
  await to.ok(['info']);
}

export async function stopDaemon(machine: Machine): Promise<void> {
  const pid = machine.shell(`cat ${join(machine.dir, 'run', 'daemon.pid')}`).trim();
  machine.signalDaemon('SIGTERM');
  await eventually(
    () => machine.shell(`cat /proc/${pid}/cmdline 2>/dev/null || true`),
    (command) => command === '',
  );
}

/** Writes files to the machine's directory, in which its commands run. */
export function writeFiles(machine: Machine, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(machine.dir, name, '..'), { recursive: true });
    writeFileSync(join(machine.dir, name), text);
  }
}

export const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');
