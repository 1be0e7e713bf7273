import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { closureOf, download, extract } from '../../../examples/images/debian.ts';
import { promisify } from 'node:util';
import { home, type World } from './world.ts';

const cacheDir = join(home, '.cache/recipes');
const build = (world: World, tag: string, dir: string) =>
  world.ok(['build', '-t', tag, dir], { timeoutMs: 600_000 });

/** A directory to build in, with the files of these packages of this machine's Debian release. */
async function withPackages(world: World, names: string[], files: Record<string, string>) {
  const dir = world.project(files);
  mkdirSync(cacheDir, { recursive: true });
  mkdirSync(join(dir, 'usr/lib'), { recursive: true });
  symlinkSync('usr/lib', join(dir, 'lib'));
  const packages = (await closureOf(names, [], cacheDir)).filter(
    ({ name }) => !/perl|^libc6/.test(name),
  );
  await extract(await download(packages, cacheDir), dir);
  return dir;
}

export async function buildSqlite(world: World): Promise<void> {
  const Dockerfile = 'FROM debian\nCOPY usr /usr\nCMD ["sh", "-c", "trap exit TERM; sleep 1d & wait"]\n';
  await build(world, 'my-app', await withPackages(world, ['sqlite3'], { Dockerfile }));
}

/** Puts the stand-ins into the mirror that are only built when they are named. */
export async function needImages(...names: string[]): Promise<void> {
  await promisify(execFile)(process.execPath, [join(home, 'examples/images/build.ts'), ...names]);
}
