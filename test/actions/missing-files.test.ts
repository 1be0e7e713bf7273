import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Node } from '../../src/actions/node.ts';
import { AppError } from '../../src/base/app-error.ts';
import { comparePaths } from '../../src/actions/projects/missing-files.ts';
import { fakeNode, nodeOver } from '../fakes/fake-node.ts';

/** The service got its path at second 1,000. Files map to the second of their last change. */
async function compare(
  files: Record<string, number>,
  node: Node = fakeNode({}).node,
): Promise<readonly string[] | undefined> {
  const dir = mkdtempSync(join(tmpdir(), 'missing-files-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const [name, seconds] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), '');
    utimesSync(join(dir, name), seconds, seconds);
  }
  const from = { nodeId: 'node1', path: join(dir, 'old'), sinceMs: 1_000_000 };
  const change = {
    serviceName: 'db',
    from,
    to: { nodeId: 'node1', path: join(dir, 'new') },
    needsCopy: true,
  };
  return (await comparePaths([change], () => node, new AbortController().signal))[0]?.names;
}

test.for([
  ['a new directory lacks everything', { 'old/db': 500 }, ['db']],
  [
    'a directory that Git keeps is empty',
    { 'old/db': 500, 'old/.gitkeep': 1, 'new/.gitkeep': 1 },
    ['db'],
  ],
  [
    'a checkout lacks what the service wrote',
    { 'old/seed': 500, 'old/db': 2000, 'new/seed': 3000 },
    ['db'],
  ],
  ['a checkout may drop a file of its own', { 'old/app': 500, 'old/gone': 500, 'new/app': 3000 }, []],
  ['a copy lacks nothing', { 'old/db': 2000, 'new/db': 3000 }, []],
  ['a copy may have rounded times', { 'old/db': 2000.9, 'new/db': 2000 }, []],
  ['an outdated copy lacks the changes', { 'old/db': 2000, 'new/db': 1500 }, ['db']],
  ['a project that was moved leaves nothing behind', { 'new/db': 2000 }, []],
  ['a mounted file has to exist', { old: 500 }, ['.']],
  ['a mounted file that exists is enough', { old: 2000, new: 3000 }, []],
] as const)('%s', async ([, files, names]) => {
  expect(await compare(files)).toEqual(names);
});

test("nothing is known of a path on a node that can't be reached", async () => {
  const error = new AppError({ code: 'DAEMON_NODE_UNREACHABLE', message: 'no answer' });
  expect(
    await compare(
      { 'old/db': 1 },
      nodeOver(() => Promise.reject(error)),
    ),
  ).toBeUndefined();
});
