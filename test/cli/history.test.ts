import { expect, test } from 'vitest';
import { historyText } from '../../src/cli/compose/history.ts';

test('the oldest revision is only called the first deployment if it is', () => {
  const oldest = (number: number): string =>
    historyText([{ number, deployedMs: 0, isPresent: true, changes: [] }], 60_000);
  expect(oldest(1)).toContain('1 *        About a minute ago   first deployment\n');
  expect(oldest(2)).toContain('oldest revision\n');
});

test('a later revision without changes is not called the oldest', () => {
  const revisions = [5, 4].map((number) => ({ number, deployedMs: 0, isPresent: false, changes: [] }));
  expect(historyText(revisions, 0)).toMatch(/^5 .*no container changed\n4 .*oldest revision$/m);
});

test('a change of several lines stays in its row', () => {
  const changes = ['web: command: a\nb'];
  const text = historyText([{ number: 2, deployedMs: 0, isPresent: true, changes }], 0);
  expect(text.trimEnd().split('\n')).toEqual([
    expect.any(String),
    expect.stringMatching(/^2 .*command: a\\nb$/),
  ]);
});
