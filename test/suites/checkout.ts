import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { root } from './suites.ts';

/** Without BASE or an upstream branch, the commits of so many hours before the last one count as one change. */
const changeHours = 3;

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

/** The files that are new or edited since the base of the present change. A file that has only moved is neither. */
export function changedFiles(): string[] {
  const fields = git('diff', '--name-status', '--find-renames', '--diff-filter=AMR', baseCommit());
  const edited = linesOf(fields).filter((line) => !line.startsWith('R100'));
  return [...edited.map((line) => line.split('\t').at(-1) ?? ''), ...untracked()];
}

function baseCommit(): string {
  const head = headCommit();
  const forked = [process.env['BASE'] ?? '', '@{upstream}']
    .map((other) => git('merge-base', 'HEAD', other))
    .find((commit) => commit !== '' && commit !== head);
  const before = Number(git('log', '-1', '--format=%ct')) - changeHours * 3600;
  return forked ?? (git('rev-list', '-1', `--before=@${before}`, 'HEAD') || head);
}
