import { spawnSync } from 'node:child_process';
import { compareNumbered } from '../../base/compare-text.ts';
import { findProgram } from '../machine.ts';

type Requirement = {
  readonly package: string;
  readonly oldest: string;
  /** What its description of itself must contain, and the name of that feature. */
  readonly feature?: { readonly name: string; readonly pattern: RegExp };
  readonly fix: string;
};

const newerSystem = 'Debian 12, Ubuntu 24.04, RHEL 9.4 or later';

/**
 * The oldest versions that the tests run with, by program. A test compares packaging/ and docs/install.md with them.
 * NOTE: nft 1.0.2 of Ubuntu 22.04 refuses `numgen` in the key of a map.
 */
export const requirements: Readonly<Record<string, Requirement>> = {
  nft: { package: 'nftables', oldest: '1.0.6', fix: `upgrade the system to ${newerSystem}` },
  haproxy: {
    package: 'haproxy',
    oldest: '2.6',
    feature: { name: 'Lua', pattern: /\+LUA\b/ },
    fix: 'install a newer HAProxy with Lua: see https://github.com/haproxy/wiki/wiki/Packages',
  },
  restic: {
    package: 'restic',
    oldest: '0.14',
    fix: 'put a release from https://github.com/restic/restic/releases into /usr/local/bin',
  },
};

/** The arguments with which a program describes itself. */
export function versionArguments(program: string): string[] {
  return [{ restic: 'version', haproxy: '-vv', ip: '-V', nsupdate: '-V' }[program] ?? '--version'];
}

/**
 * Its description of itself; null if it is missing.
 * Looks where the daemon does: the PATH of a user lacks /usr/sbin.
 */
export function descriptionOf(program: string): string | null {
  const path = findProgram([program]);
  if (path === null) return null;
  const { status, stdout, stderr } = spawnSync(path, versionArguments(program), {
    encoding: 'utf8',
    timeout: 5000,
  });
  return status === 0 ? stdout || stderr : null;
}

/** Why a program that describes itself like this can't be used; null if it can, or if it names no version. */
export function shortfallOf(
  program: string,
  description: string,
): { readonly message: string; readonly hint: string } | null {
  const requirement = requirements[program];
  const version = /\d+(?:\.\d+)+/.exec(description)?.[0];
  if (requirement === undefined || version === undefined) return null;
  const { oldest, feature, fix: hint } = requirement;
  if (compareNumbered(version, oldest) < 0)
    return { message: `${program} ${version} is too old: Flotilla needs ${oldest} or later`, hint };
  return feature?.pattern.test(description) === false
    ? { message: `${program} ${version} was built without ${feature.name}`, hint }
    : null;
}
