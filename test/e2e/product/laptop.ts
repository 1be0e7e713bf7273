import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runProcess } from '../../run-process.ts';
import { home, type World } from './world.ts';

const flotilla = join(home, 'bin/flotilla');

/** A checkout in `seenAt` that only the laptop sees. Its `ssh` enters the daemon, and sends no packets. */
export function laptopOf(
  world: World,
  name: string,
  files: Record<string, string | Buffer>,
  { hasGit = true, subdir = '', seenAt = '/mnt' } = {},
) {
  const top = world.project({ ssh: `#!/bin/sh\nexec ${flotilla} system serve-stdio\n` });
  chmodSync(join(top, 'ssh'), 0o755);
  const dir = join(top, name);
  const write = (more: Record<string, string | Buffer | null>) => {
    for (const [path, text] of Object.entries(more)) {
      mkdirSync(dirname(join(dir, path)), { recursive: true });
      if (text === null) rmSync(join(dir, path));
      else writeFileSync(join(dir, path), text);
    }
    if (hasGit) execFileSync('sh', ['-c', 'git init -q && git add -A'], { cwd: dir });
  };
  write(files);
  const script = `mount --bind ${top} ${seenAt} && cd ${seenAt}/${name}/${subdir} && exec "$0" --host ssh://server "$@"`;
  const env = { ...world.env, PATH: `${top}:${process.env['PATH']}` };
  const run = async (line: string, program = flotilla) => {
    const start = () =>
      spawn('unshare', ['--mount', 'sh', '-c', script, program, ...line.split(' ')], { env });
    const { code, stdout, stderr } = await runProcess(start, { timeoutMs: 120_000 });
    return { code, output: stdout + stderr };
  };
  const succeed = async (line: string, program = flotilla) => {
    const { code, output } = await run(line, program);
    if (code !== 0) throw new Error(`flotilla ${line} ended with ${code}\n${output}`);
    return output;
  };
  return { dir, write, run, ok: succeed };
}
