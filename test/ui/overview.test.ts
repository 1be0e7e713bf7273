import { expect, test } from 'vitest';
import { deployBranch } from '../../src/model/problems/fix-actions.ts';
import { applicationNameOf } from '../../src/ui/data/application-name.ts';
import { dateText, sizeText, withLocalDates } from '../../src/ui/data/format.ts';
import { pageFixOf } from '../../src/ui/data/page-fix.ts';
import { cardsOf } from '../../src/ui/data/problem-cards.ts';

const shown = (fix: string): string =>
  pageFixOf({ fix, actions: [deployBranch('shop')], projectName: 'shop' })
    .map((one) => (typeof one === 'string' ? one : `[${one.text}](${one.path})`))
    .join('');

test('a fix names buttons and pages, and keeps the commands that need a shell', () => {
  expect(shown('correct what `flotilla git logs shop` shows; or run `flotilla git sync shop`')).toBe(
    'correct what [the output of the run](/applications/shop/repository) shows; or press “Retry the push”',
  );
  expect(shown('to see more: flotilla logs -p shop --previous --tail 50 web')).toBe(
    'to see more: [the log of replaced containers](/applications/shop/logs?of=replaced)',
  );
  expect(shown('run `flotilla backup recover`')).toBe('run `flotilla backup recover`');
});

test('one failed deployment has one card, and a later crash has its own', () => {
  const services = ['web', 'db'].map((id) => ({ id, projectName: 'shop', serviceName: id }));
  const of = (id, kind, more = {}) => ({ id, kind, projectName: 'shop', sinceMs: 0, ...more });
  const release = of('release', 'release-failed');
  const cards = (...problems) =>
    cardsOf(problems, services).map((one) => one.problems.map(({ id }) => id));
  const back = of('back', 'update-rolled-back', { serviceName: 'web', causedBy: 'release' });
  const crash = of('crash', 'crash-loop', { serviceName: 'db' });
  expect(cards(back, release)).toEqual([['release', 'back']]);
  expect(cards(crash, release)).toEqual([['release', 'crash']]);
  expect(cards({ ...crash, sinceMs: 3_600_000 }, release, back)).toEqual([
    ['crash'],
    ['release', 'back'],
  ]);
});

test("the daemon's dates get the page's form, and sizes are rounded before their unit is chosen", () => {
  const stamp = '2020-03-01T02:30:00Z';
  expect(withLocalDates(`snapshot of ${stamp}`)).toBe(`snapshot of ${dateText(Date.parse(stamp))}`);
  expect(dateText(Date.parse(stamp))).toMatch(/^\w{3} \d+, 2020, \d\d:\d\d$/);
  expect([0, 999_700, 211_000_000_000].map(sizeText)).toEqual(['0B', '1MB', '211GB']);
});

test('a typed name becomes one that an application can have', () => {
  const typed = ['My Blog', ' Café.example.com ', '_a_b-', '!?'];
  expect(typed.map(applicationNameOf)).toEqual(['my-blog', 'cafe-example-com', 'a_b-', '']);
});
