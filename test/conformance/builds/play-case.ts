import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { daemonLog, type World } from '../../e2e/product/world.ts';
import { buildArguments } from './build-arguments.ts';
import type { BuildCase, BuildFlags, Expected } from './build-case.ts';
import { describeImage } from './describe-image.ts';
import { failureIn } from './failure.ts';
import { layFiles } from './lay-files.ts';
import type { FillIn } from './lay-files.ts';
import { readImage } from './read-image.ts';
import type { ReadImage, Tree } from './read-image.ts';
import { httpUrl, serveFiles } from './serve-files.ts';

type Place = { readonly world: World; readonly dir: string; readonly fillIn: FillIn };

/** Runs all builds of a case, and returns the results in the format of `expect`. `base`: busybox. */
export async function playCase(
  one: BuildCase,
  { world, base }: { readonly world: World; readonly base: ReadImage },
): Promise<readonly Expected[]> {
  const word = randomBytes(4).toString('hex');
  const fillIn: FillIn = (text) => text.replaceAll('@HTTP@', httpUrl).replaceAll('@NEW@', word);
  // NOTE: a project can refer to its parent directory as the context, including the name of its own
  // directory.
  const dir = join(world.dir, 'cases', word, one.id.replace(/[^a-z0-9]+/gi, '-').toLowerCase());
  const place = { world, dir, fillIn };
  const served = { ...one.http };
  const server = one.http === undefined ? null : await serveFiles(served, fillIn);
  try {
    layCase(one, place);
    for (const image of one.images ?? []) if (typeof image === 'object') await makeImage(image, place);
    const outcomes: Expected[] = [];
    let before: Trees | null = null;
    for (const step of [one, ...(one.then ?? [])]) {
      if (step.wait !== undefined)
        await new Promise((resolve) => setTimeout(resolve, Number(step.wait) * 1000));
      Object.assign(served, step.http);
      layFiles(one.project === undefined ? join(dir, 'context') : dir, step.change ?? {}, fillIn);
      for (const [name, files] of Object.entries(step.changeExtra ?? {}))
        layFiles(join(dir, 'extra', name), files, fillIn);
      const result =
        one.project === undefined
          ? await build(one, { ...one.build, ...step.build }, place)
          : await composeBuild(one, step, place);
      const trees: Trees = new Map(
        [...result.images].map(([name, image]) => [name, image?.tree ?? new Map()]),
      );
      const described = [...result.images].map(
        ([name, image]) =>
          [name, image === null ? null : describeImage(image, base, one.random ?? [])] as const,
      );
      outcomes.push({
        ...result.outcome,
        ...(one.project === undefined ? described[0]?.[1] : { images: Object.fromEntries(described) }),
        ...(before === null || (one.random ?? []).length === 0 || result.images.size === 0
          ? {}
          : comparedWith(before, trees, one.random ?? [])),
      });
      if (result.images.size > 0 && (before === null || one.project !== undefined)) before = trees;
    }
    return outcomes;
  } finally {
    server?.close();
    // All cases use the same project name, and therefore the same image names.
    if (one.project !== undefined) await world.run(['rmi', '-f', ...(one.images ?? []).map(String)]);
    rmSync(dirname(dir), { recursive: true, force: true });
  }
}

type Trees = ReadonlyMap<string, Tree>;
type Built = { readonly outcome: Expected; readonly images: ReadonlyMap<string, ReadImage | null> };

function layCase(
  one: Pick<BuildCase, 'dockerfile' | 'context' | 'extra' | 'project' | 'ssh'>,
  { dir, fillIn }: Place,
): void {
  const { dockerfile = null } = one;
  layFiles(
    one.project === undefined ? join(dir, 'context') : dir,
    one.project ?? { ...(dockerfile === null ? {} : { Dockerfile: dockerfile }), ...one.context },
    fillIn,
  );
  for (const [name, files] of Object.entries(one.extra ?? {}))
    layFiles(join(dir, 'extra', name), files, fillIn);
}

async function makeImage(
  image: Exclude<NonNullable<BuildCase['images']>[number], string>,
  place: Place,
): Promise<void> {
  const side = { ...place, dir: join(place.dir, 'images', image.tag.replaceAll(/[^a-z0-9]+/g, '-')) };
  layCase(image, side);
  const { words, env } = buildArguments(image.build ?? {}, side.dir, place.fillIn);
  await place.world.ok(['build', '-t', image.tag, ...words, join(side.dir, 'context')], { env });
}

async function build(one: BuildCase, flags: BuildFlags, place: Place): Promise<Built> {
  const { world, dir, fillIn } = place;
  const tag = `yard/${one.id.replaceAll(/[^a-z0-9]+/gi, '-').toLowerCase()}`;
  const { words, env } = buildArguments(flags, dir, fillIn);
  const context = join(dir, 'context');
  const stdin =
    flags.stdin === 'tar'
      ? execFileSync('tar', ['-cf', '-', '--format=ustar', '-C', context, '.'])
      : flags.stdin === 'dockerfile'
        ? readFileSync(join(context, 'Dockerfile'))
        : flags.file === '-'
          ? readFileSync(join(context, flags.stdinFile ?? ''))
          : undefined;
  const ran = await world.run(
    ['build', '-t', tag, ...words, flags.stdin === undefined ? (flags.context ?? context) : '-'],
    { env, cwd: dir, ...(stdin === undefined ? {} : { input: stdin }) },
  );
  if (ran.stderr.includes('BASE_INTERNAL'))
    throw new Error(ran.stderr + daemonLog(join(world.dir, 'root')));
  if (ran.code !== 0) return { outcome: { ok: false, error: failureIn(ran.stderr) }, images: new Map() };
  return { outcome: { ok: true }, images: new Map([[tag, await savedImage(tag, place)]]) };
}

async function composeBuild(
  one: BuildCase,
  step: Pick<BuildCase, 'run' | 'flags'>,
  place: Place,
): Promise<Built> {
  const { world, dir, fillIn } = place;
  const env: Record<string, string> = { ...one.env };
  if (one.ssh === true) {
    layFiles(dir, { 'agent.sock': { socket: true } }, fillIn);
    env['SSH_AUTH_SOCK'] = join(dir, 'agent.sock');
  }
  const files = (one.files ?? ['compose.yaml']).flatMap((file) => ['-f', join(dir, file)]);
  const project = ['-p', 'yard', '--project-directory', dir, ...files];
  const ran = await world.run(
    ['compose', ...project, ...(step.flags ?? []), ...(step.run ?? ['build'])],
    { env },
  );
  const images = new Map<string, ReadImage | null>();
  for (const name of one.images ?? []) images.set(String(name), await savedImage(String(name), place));
  return {
    outcome: ran.code === 0 ? { ok: true } : { ok: false, error: failureIn(ran.stderr) },
    images,
  };
}

async function savedImage(tag: string, { world, dir }: Place): Promise<ReadImage | null> {
  const archive = join(dir, 'saved.tar');
  const ran = await world.run(['save', '-o', archive, tag]);
  return ran.code === 0 ? readImage(readFileSync(archive)) : null;
}

/** Which files with random content came from the cache, and which are new. */
function comparedWith(before: Trees, now: Trees, random: readonly string[]): Expected {
  const isSame = (path: string): boolean =>
    [...now].every(([name, tree]) => before.get(name)?.get(path)?.sha256 === tree.get(path)?.sha256);
  const there = random.filter((path) => [...now.values()].some((tree) => tree.has(path)));
  return { same: there.filter(isSame), fresh: there.filter((path) => !isSame(path)) };
}
