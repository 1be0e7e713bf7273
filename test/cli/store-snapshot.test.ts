import { expect, test } from 'vitest';
import { chosen } from '../../src/cli/commands/backups/store-repository.ts';

const madeBy = (installations: string) =>
  installations
    .split(' ')
    .map((one, at) => ({ id: `${at}`, time: '2026-03-01T02:30:00Z', tags: [`installation=${one}`] }));

test('the last snapshot of a store is chosen, also after a recovery', () => {
  expect(chosen(madeBy('a a a.1 a.2'), undefined).id).toBe('3');
});

test.for(['a b', 'a a.1 a a.1'])('the user chooses among the installations %s', (installations) => {
  expect(() => chosen(madeBy(installations), undefined)).toThrow('several installations');
});
