import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { runProcess } from '../../run-process.ts';
import { type Command, linesOf } from './release.ts';

type Ends = {
  readonly laptop: Machine;
  readonly manager: Machine;
  /** The path of the manager's command. */
  readonly installed: string;
  /** The path of the laptop's command. */
  readonly program: string;
};

/** Runs a command in an application's checkout. The laptop's `ssh` only enters the manager, so it sends no packets. */
export async function runInCheckout(
  { laptop, manager, installed, program }: Ends,
  project: string,
  line: string,
): Promise<string> {
  const ssh = `#!/bin/sh\nexec ${manager.dir}/shell ${installed} system serve-stdio\n`;
  writeFileSync(join(laptop.dir, 'ssh'), ssh, { mode: 0o755 });
  // Only the link knows the application's name, because the directory has another.
  const cwd = join(laptop.dir, `${project}-code`);
  const env = {
    HOME: laptop.dir,
    PATH: `${laptop.dir}:${process.env['PATH']}`,
    FLOTILLA_ROOT: join(laptop.dir, 'root'),
    FLOTILLA_RUN: join(laptop.dir, 'run'),
  };
  const start = () => spawn('unshare', ['--net', program, ...line.split(' ')], { cwd, env });
  const { code, stdout, stderr } = await runProcess(start, { timeoutMs: 180_000 });
  expect(code, `${project}: ${line}\n${stdout}${stderr}`).toBe(0);
  return stdout + stderr;
}

/** The ID and the start time of each container. */
export async function runsOf({ ok }: Command, projects: readonly string[]): Promise<string[]> {
  const ids = await Promise.all(projects.map((project) => ok(['compose', '-p', project, 'ps', '-q'])));
  return linesOf(
    await ok(['inspect', '--format', '{{.Id}} {{.State.StartedAt}}', ...ids.flatMap(linesOf)]),
  ).sort();
}
