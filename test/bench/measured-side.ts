import type { CpuGroup } from './cpu-group.ts';
import { timed } from './harness.ts';

/**
 * One of the two sides that are compared: runs `compose …` in a separate directory, with a separate daemon.
 */
export type Side = {
  readonly name: string;
  /** The directory as seen from this machine, in which `compose` runs. */
  readonly folder: (name: string) => string;
  readonly compose: (
    folder: string,
    args: readonly string[],
  ) => Promise<Spent & { readonly stdout: string }>;
  /** The same for `build`, `push` … */
  readonly command: (folder: string, args: readonly string[]) => Promise<Spent>;
  /** With Docker's API, as seen from this machine. */
  readonly dockerSocket: string;
  /** The prefix for commands that run in the daemon's network. */
  readonly network: readonly string[];
  /** The resident memory of its idle daemons, in bytes. */
  readonly residentBytes: () => number;
  /** All its processes, except for those in containers. */
  readonly group: CpuGroup;
  readonly close: () => Promise<void>;
};

/** The duration of the command, and the CPU time of the command and all daemons together. */
export type Spent = { readonly wallMs: number; readonly cpuMs: number };

/** Runs a command in the same group as the daemons, so that their CPU time is added. */
export async function spend(
  group: CpuGroup,
  argv: readonly string[],
  options: { readonly cwd?: string; readonly env?: Readonly<Record<string, string>> },
): Promise<Spent & { readonly stdout: string }> {
  const before = group.usedMs();
  const { wallMs, cpuMs, stdout } = await timed(argv, options);
  return { wallMs, cpuMs: cpuMs + group.usedMs() - before, stdout };
}
