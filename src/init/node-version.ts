import satisfies from 'semver/functions/satisfies.js';
import intersects from 'semver/ranges/intersects.js';
import validRange from 'semver/ranges/valid.js';
import { type JsonRecord, recordIn, textIn } from '../base/record.ts';
import { firstFile, type Folder } from './recipe.ts';

/** The releases with long-term support, with the preferred one first. */
const nodeVersions: readonly number[] = [24, 22, 20, 26, 18, 16, 14];
const codeNames: Readonly<Record<string, string>> = {
  gallium: '16',
  hydrogen: '18',
  iron: '20',
  jod: '22',
};

/**
 * The major version of Node.js that the project asks for, or the exact one of `engines`, which installers check.
 * `runningMajor`: the one that the application has now.
 */
export function nodeVersionOf(folder: Folder, manifest: JsonRecord, runningMajor?: number): string {
  const pinned = folder.text(firstFile(folder, ['.nvmrc', '.node-version']) ?? '.nvmrc') ?? '';
  const major =
    /^\s*v?(\d+)/m.exec(pinned)?.[1] ??
    codeNames[/^\s*lts\/([a-z]+)/m.exec(pinned.toLowerCase())?.[1] ?? ''] ??
    /^node(?:js)? +(\d+)/m.exec(folder.text('.tool-versions') ?? '')?.[1] ??
    /^\d+/.exec(textIn(recordIn(manifest, 'volta') ?? {}, 'node'))?.[0];
  const range = textIn(recordIn(manifest, 'engines') ?? {}, 'node');
  const exact = /^[=v~]?(\d+\.\d+(?:\.\d+)?)(?:\.x)?$/.exec(range)?.[1];
  if (exact !== undefined && (major === undefined || exact.startsWith(`${major}.`))) return exact;
  return major ?? String(majorInRange(range, runningMajor) ?? /\d+/.exec(range)?.[0] ?? 24);
}

/** The preferred major version whose last release is in a range of npm. */
function majorInRange(written: string, runningMajor: number | undefined): number | undefined {
  // npm only warns of a range that it can't read, so some have such mistakes.
  const text = written.replaceAll(',', ' ').replaceAll('=>', '>=');
  const range = validRange(text, { loose: true });
  if (range === null) return undefined;
  const allowsLast = (major: number): boolean => satisfies(`${major}.999.999`, range);
  // Version 0.6.0 could choose 20 for `>20`, `<=20.5` and `>=20.0.0-0`. An application that runs on it stays there.
  const lenient = validRange(text.replace(/>(?!=)/g, '>='), { loose: true }) ?? range;
  const stays = (major: number): boolean =>
    intersects(lenient, `${major}.x`) && (!allowsLast(major) || /\d-\w/.test(text));
  return runningMajor !== undefined && stays(runningMajor)
    ? runningMajor
    : nodeVersions.find(allowsLast);
}
