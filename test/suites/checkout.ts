import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { root } from './suites.ts';

/** Without a base to compare with, so many of the files that these commits have edited last count as changed. */
const recent = { commits: 20, files: 1 };

/** What git prints; '' if it fails, as in a directory without history. */
function git(...args: string[]): string {
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30 });
  return status === 0 ? stdout.trim() : '';
}

const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');
const untracked = (): string[] => linesOf(git('ls-files', '--others', '--exclude-standard'));

export const headCommit = (): string => git('rev-parse', 'HEAD');

/** A name for the present files: the commit, and after a `+` the digest of what is not committed. */
export function presentSource(): string {
  const added = untracked();
  const changes = git('diff', 'HEAD') + (added.length > 0 ? git('hash-object', '--', ...added) : '');
  return headCommit() + (changes === '' ? '' : `+${hash('sha256', changes).slice(0, 8)}`);
}

/** The commits from this one to the present one; none if git doesn't know it. */
export function commitsSince(commit: string): string[] {
  const first = git('rev-parse', '--verify', `${commit}^{commit}`);
  return first === '' ? [] : [first, ...linesOf(git('rev-list', `${first}..HEAD`))];
}

/**
 * Those of these files that are new or edited since BASE or the upstream branch. If the commit is level with both, they
 * are the files that were edited last. A file that has only moved doesn't count.
 */
export function changedAmong(files: readonly string[]): string[] {
  const editedIn = (...command: string[]): string[] =>
    linesOf(git(...command, '--name-status', '--find-renames', '--diff-filter=AMR'))
      .filter((line) => !line.startsWith('R100'))
      .map((line) => line.split('\t').at(-1) ?? '');
  const known = (names: string[]): string[] => [...new Set(names)].filter((one) => files.includes(one));
  const base = [process.env['BASE'] ?? '', '@{upstream}']
    .map((other) => git('merge-base', 'HEAD', other))
    .find((commit) => commit !== '' && commit !== headCommit());
  const last = base === undefined ? known(editedIn('log', `-${recent.commits}`, '--format=')) : [];
  return known([...editedIn('diff', base ?? 'HEAD'), ...untracked(), ...last.slice(0, recent.files)]);
}
