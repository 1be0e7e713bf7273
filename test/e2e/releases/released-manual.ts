import { execFileSync } from 'node:child_process';
import { home } from '../product/world.ts';
import type { Release } from './release.ts';

const git = (...args: string[]): string => execFileSync('git', args, { cwd: home, encoding: 'utf8' });

export function releasedPage(commit: Release, path: string): string {
  return git('show', `${commit}:${path}`);
}

/** The lines that call `flotilla` in the indented blocks of each page, without prompt and `sudo`. */
export function releasedCommands(commit: Release): Map<string, string[]> {
  const pages = git('ls-tree', '--name-only', commit, 'docs/', 'docs/guide/')
    .split('\n')
    // The reference only has synopses, and the architecture has diagrams.
    .filter((path) => path.endsWith('.md') && !/\/(cli|architecture)\.md$/.test(path));
  const commandsOf = (page: string): string[] =>
    page.replaceAll(/ \\\n +/g, ' ').match(/(?<=^ {4}(?:\w*\$ )?(?:sudo )?)flotilla .*/gm) ?? [];
  return new Map(pages.map((path) => [path, commandsOf(releasedPage(commit, path))]));
}
