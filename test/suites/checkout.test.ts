import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { needsProgram } from '../capabilities.ts';
import { changedFiles, presentSource } from './checkout.ts';

describe('a checkout', needsProgram('git'), () => {
  let dir;
  const sh = (script) => execSync(script, { cwd: dir, env: { PATH: process.env['PATH'], HOME: dir } });
  const commit = 'git add -A && git -c user.name=a -c user.email=a@a.test commit -qm change';

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'checkout-'));
    sh(`git init -q -b main && echo code >a.ts && echo page >a.md && ${commit}`);
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  test.for([
    ['echo >>a.md', 'pages'],
    ['touch b.md', 'pages'],
    ['echo >>a.ts', 'code'],
    ['touch ä.ts', 'code'],
    ['rm a.ts', 'code'],
    ['mv a.ts b.ts', 'code'],
    ['chmod +x a.ts', 'code'],
    ['ln -s nowhere link', 'code'],
  ])('`%s` only changes the digest of the %s, and its commit changes none', ([script, digest]) => {
    const differing = (one, other) => Object.keys(one).filter((key) => one[key] !== other[key]);
    const before = presentSource(dir);
    sh(script);
    const edited = presentSource(dir);
    expect(differing(before, edited)).toEqual([digest]);
    sh(commit);
    expect(differing(edited, presentSource(dir))).toEqual(['commit']);
  });

  test('is compared with its base or its upstream, and otherwise goes by its last commits', () => {
    sh(`git branch base && echo new >b.ts && ${commit}`);
    expect(changedFiles(dir)).toEqual(['a.md', 'a.ts', 'b.ts']);
    expect(changedFiles(dir, 'base')).toEqual(['b.ts']);
    sh('git branch level && git branch -qu level');
    expect(changedFiles(dir)).toEqual(['a.md', 'a.ts', 'b.ts']);
    sh(`mv a.ts moved.ts && rm b.ts && ${commit} && touch c.ts`);
    expect(changedFiles(dir)).toEqual(['b.ts', 'c.ts']);
  });
});
