import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { problemKinds } from '../../src/model/problems/kinds.ts';
import { quickScenes } from '../e2e/cluster/problems/quick-scenes.ts';
import { slowScenes } from '../e2e/cluster/problems/slow-scenes.ts';

test('each kind of problem has a scene that causes it for real', () => {
  const caused = Object.values({ ...quickScenes, ...slowScenes }).flatMap((all) =>
    all.flatMap((one) => one.kinds),
  );
  expect(problemKinds.filter((kind) => !caused.includes(kind))).toEqual([]);
});

test('the manual lists exactly the kinds of problems', () => {
  const page = readFileSync(new URL('../../docs/status.md', import.meta.url), 'utf8');
  const section = page.split(/^## /m).find((one) => one.startsWith('Kinds of problems')) ?? '';
  expect(new Set(section.match(/(?<=^\| `)[a-z-]+(?=` \|)/gm))).toEqual(new Set(problemKinds));
});
