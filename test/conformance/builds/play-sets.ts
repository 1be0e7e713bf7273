import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeWorld } from '../../e2e/product/world.ts';
import { type CaseResult, stableText } from '../set.ts';
import { type BuildCase, type Expected, readBuildCases } from './build-case.ts';
import { playCase } from './play-case.ts';
import { readImage } from './read-image.ts';

export type BuildSet = { readonly path: string; readonly cases: readonly BuildCase[] };

/** Neighbouring cases are similar, so by default only one in several is built. */
const partOf = 6;

/** `choice`: `all`, or a pattern for IDs. */
export function readBuildSets(folder: string, choice: string | undefined): readonly BuildSet[] {
  const isChosen = (one: BuildCase, index: number): boolean =>
    choice === undefined ? index % partOf === 0 : choice === 'all' || new RegExp(choice).test(one.id);
  return readdirSync(folder)
    .filter((name) => name.endsWith('.json'))
    .sort()
    .map((name) => join(folder, name))
    .map((path) => ({ path, cases: readBuildCases(path).filter(isChosen) }))
    .filter((set) => set.cases.length > 0);
}

type Queued = { readonly set: BuildSet; readonly one: BuildCase };

/**
 * Builds the cases with a separate daemon, and compares the images, or the instruction that fails. Two cases
 * run concurrently, except for those that use the shared address or project name.
 */
export async function playBuildSets(
  sets: readonly BuildSet[],
): Promise<ReadonlyMap<BuildSet, readonly CaseResult[]>> {
  const results = new Map<BuildSet, CaseResult[]>(sets.map((set) => [set, []]));
  const world = await makeWorld();
  try {
    const archive = join(world.dir, 'base.tar');
    await world.ok(['pull', '-q', 'busybox']);
    await world.ok(['save', '-o', archive, 'busybox']);
    const base = readImage(readFileSync(archive));
    const play = async (queue: Queued[]): Promise<void> => {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
        const { set, one } = next;
        const got = await playCase(one, { world, base }).catch((error: unknown) => String(error));
        results.get(set)?.push(judged(one, got));
      }
    };
    const all = sets.flatMap((set) => set.cases.map((one): Queued => ({ set, one })));
    const isAlone = ({ one }: Queued): boolean => one.http !== undefined || one.project !== undefined;
    const free = all.filter((each) => !isAlone(each));
    await Promise.all([play(all.filter(isAlone)).then(async () => await play(free)), play(free)]);
  } finally {
    await world.close();
  }
  return results;
}

function judged(one: BuildCase, got: readonly Expected[] | string): CaseResult {
  if (typeof got === 'string') return { id: one.id, ok: false, why: got };
  const wanted = [one.expect, ...(one.then ?? []).map((each) => each.expect)];
  const found = differencesOf(wanted, got);
  const isAsNewer = one.newer !== undefined && differencesOf(one.newer, got).length === 0;
  return found.length === 0 || isAsNewer
    ? { id: one.id, ok: true }
    : { id: one.id, ok: false, why: [...messagesIn(got), ...found.slice(0, 4)].join('; ') };
}

/** What failed builds said, for those who read the result. */
function messagesIn(got: readonly Expected[]): string[] {
  return got.flatMap(({ error }) => (isObject(error) ? [String(error['message']).slice(0, 200)] : []));
}

/** For readers; not compared. */
const unjudged: ReadonlySet<string> = new Set([
  'steps',
  'history',
  'texts',
  'message',
  'instruction',
  'cached',
  'ran',
  'warnings',
  'base',
]);

function differencesOf(wanted: unknown, got: unknown, place: string = ''): readonly string[] {
  if (!isObject(wanted) || !isObject(got))
    return stableText(wanted) === stableText(got)
      ? []
      : [`${place}: expected ${stableText(wanted).slice(0, 200)}, got ${stableText(got).slice(0, 200)}`];
  return [...new Set([...Object.keys(wanted), ...Object.keys(got)])]
    // We also report the line of errors for which the reference has none.
    .filter((key) => !unjudged.has(key) && !(key === 'line' && wanted[key] === undefined))
    .flatMap((key) => differencesOf(wanted[key], got[key], place === '' ? key : `${place}.${key}`));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
