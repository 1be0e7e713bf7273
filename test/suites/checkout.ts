import { spawnSync } from 'node:child_process';
import { createHash, hash } from 'node:crypto';
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';

/** Without a base to compare with, what so many commits have edited counts as changed. */
const recentCommits = 20;

/** What git prints, split at line ends and zero bytes; nothing if it fails, as in a directory without history. */
function git(dir: string, ...args: string[]): string[] {
  const { status, stdout } = spawnSync('git', args, { cwd: dir, encoding: 'utf8', maxBuffer: 2 ** 30 });
  return status === 0 ? stdout.split(/[\n\0]/).filter((line) => line !== '') : [];
}

const untracked = (dir: string): string[] =>
  git(dir, 'ls-files', '-z', '--others', '--exclude-standard');

/** Names for the present files of a checkout. The digests don't depend on what is committed. */
export type Source = {
  /** `-` without git. */
  readonly commit: string;
  /** The digest of all files but Markdown. */
  readonly code: string;
  /** The digest of the Markdown files. */
  readonly pages: string;
};

export function presentSource(dir: string): Source {
  const [code, pages] = [createHash('sha256'), createHash('sha256')];
  for (const file of [...git(dir, 'ls-files', '-z'), ...untracked(dir)].sort()) {
    const path = join(dir, file);
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined || stats.isDirectory()) continue;
    const content = stats.isSymbolicLink() ? readlinkSync(path) : hash('sha256', readFileSync(path));
    const isProgram = (stats.mode & 0o100) !== 0;
    (file.endsWith('.md') ? pages : code).update(JSON.stringify([file, isProgram, content]));
  }
  return {
    commit: git(dir, 'rev-parse', 'HEAD')[0] ?? '-',
    code: code.digest('hex').slice(0, 16),
    pages: pages.digest('hex').slice(0, 16),
  };
}

/** The commits from this one to the present one; none if git doesn't know it. */
export function commitsSince(dir: string, commit: string): string[] {
  const [first] = git(dir, 'rev-parse', '--verify', `${commit}^{commit}`);
  return first === undefined ? [] : [first, ...git(dir, 'rev-list', `${first}..HEAD`)];
}

/**
 * The files that are new, edited or deleted since `base` or the upstream branch. If the commit is level with both, or
 * has neither, they are those of the last commits. A file that has only moved doesn't count.
 */
export function changedFiles(dir: string, base = ''): string[] {
  const editedIn = (...command: string[]): string[] =>
    git(dir, ...command, '--name-status', '--find-renames')
      .filter((line) => !line.startsWith('R100'))
      .map((line) => line.split('\t').at(-1) ?? '');
  const [head] = git(dir, 'rev-parse', 'HEAD');
  const fork = [base, '@{upstream}']
    .flatMap((other) => git(dir, 'merge-base', 'HEAD', other))
    .find((commit) => commit !== head);
  const recent = fork === undefined ? editedIn('log', `-${recentCommits}`, '--format=') : [];
  return [...new Set([...editedIn('diff', fork ?? 'HEAD'), ...untracked(dir), ...recent])].sort();
}
