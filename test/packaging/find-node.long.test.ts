import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { skipUnless } from '../capabilities.ts';

const checkout = join(import.meta.dirname, '..', '..');
const fallback = `node_modules/node-linux-${process.arch}/bin/node`;
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'find-node-'));
  execFileSync('cp', ['-R', 'bin', 'packaging', dir], { cwd: checkout });
  write('dist/flotilla.cjs', '');
});
afterEach(() => rmSync(dir, { recursive: true }));

function write(path: string, text: string): void {
  mkdirSync(dirname(join(dir, path)), { recursive: true });
  writeFileSync(join(dir, path), text, { mode: 0o755 });
}

/** A program that has this version, and otherwise prints its path. */
function addNode(path: string, version: string): void {
  write(path, `#!/bin/sh\nif [ "$1" = --version ]; then echo v${version}; else echo ${path}; fi\n`);
}

function pinFallback(): void {
  addNode(fallback, '26.0.0');
  const cwd = join(dir, 'node_modules');
  const line = execFileSync('sha256sum', [fallback.replace('node_modules/', '')], {
    cwd,
    encoding: 'utf8',
  });
  write('packaging/node.sha256', line);
}

/** The Node.js that the command runs with, or its error. */
function launched(): string {
  const env = { PATH: `${dir}/a:${dir}/b:/usr/bin:/bin` };
  const { stdout, stderr } = spawnSync(join(dir, 'bin', 'flotilla'), ['ps'], { env, encoding: 'utf8' });
  return (stdout + stderr).trim();
}

/** The search also looks in the system's directories. */
const hasSystemNode = ['/usr/local/bin/node', '/usr/bin/node'].some(
  (path) =>
    existsSync(path) && execFileSync(path, ['--version'], { encoding: 'utf8' }).startsWith('v26.'),
);

test("the machine's Node.js 26 comes before the copy from npm, also behind an older one", () => {
  pinFallback();
  addNode('a/node', '24.21.0');
  addNode('b/node', '26.3.0');
  expect(launched()).toBe('b/node');
});

test('the choice is kept until that Node.js is replaced', () => {
  addNode('b/node', '26.3.0');
  expect(launched()).toBe('b/node');
  addNode('a/node', '26.4.0');
  expect(launched()).toBe('b/node');
  addNode('b/node', '24.21.0');
  utimesSync(join(dir, 'b/node'), 1000, 1000);
  expect(launched()).toBe('a/node');
});

test(
  'the copy from npm is the fallback, and only with its digest',
  skipUnless(!hasSystemNode, 'this machine has its own Node.js 26'),
  () => {
    addNode('a/node', '24.21.0');
    addNode(fallback, '26.0.0');
    expect(launched()).toContain('does not have the digest');
    pinFallback();
    expect(launched()).toBe(fallback);
  },
);

test('the digest is that of the version in package.json', () => {
  const cwd = join(checkout, 'node_modules');
  const line = execFileSync('sha256sum', [fallback.replace('node_modules/', '')], {
    cwd,
    encoding: 'utf8',
  });
  expect(readFileSync(join(checkout, 'packaging', 'node.sha256'), 'utf8')).toContain(line);
});
