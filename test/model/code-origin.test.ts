import { expect, test } from 'vitest';
import { originAfter, relationOf, remoteName } from '../../src/model/code-origin.ts';

const known = { remotes: ['team'], roots: ['first'] };

test.for([
  ['a fork or a renamed repository', ['mine'], ['first'], 'related'],
  ['a rewritten history', ['team'], ['other'], 'related'],
  ['a shallow clone', ['team'], [], 'related'],
  ['a shallow clone of a mirror', ['mirror'], [], 'unknown'],
  ['a directory without Git', [], [], 'unknown'],
  ['a new history without a remote', [], ['other'], 'unknown'],
  ['another project', ['other'], ['other'], 'unrelated'],
])('%s with %j and %j is %s', ([, remotes, roots, relation]) => {
  const own = { remotes, roots };
  expect([relationOf(known, own), relationOf(own, known)]).toEqual([relation, relation]);
  expect(originAfter(known, own).roots.includes('first')).toBe(relation !== 'unrelated');
});

test('a pipeline that makes a new repository each time is not refused', () => {
  expect(relationOf({ remotes: [], roots: ['one'] }, { remotes: [], roots: ['two'] })).toBe('unknown');
});

test.for([
  'git@example.com:Team/shop.git',
  'ssh://git@example.com:2222/team/shop',
  'https://ci:secret@example.com/team/shop.git/',
])('%s is the same remote', (url) => expect(remoteName(url)).toBe('example.com/team/shop'));
