import { expect, test } from 'vitest';
import { decideOutbox } from '../../src/cluster/notifications/decide.ts';
import { sightingsAfter } from '../../src/cluster/notifications/sightings.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { emptyView } from '../../src/cluster/state/view.ts';
import { previewRecords } from '../../src/model/git-previews.ts';
import { emptyOutbox } from '../../src/model/problems/notifications.ts';
import { fc } from '../property.ts';

const problem = (fields = {}) => ({
  id: 'disk',
  kind: 'disk-filling',
  severity: 'warning',
  subject: { type: 'node', name: 'n1' },
  projectName: null,
  sinceMs: 0,
  cause: 'it is full',
  detail: 'SECRET',
  fix: '',
  ...fields,
});

/** A round every five seconds. Out: the notices that were sent, with their seconds. */
function sent(
  seconds: number,
  problemsAt: (second: number) => object[],
  settings = {},
  view = emptyView(),
) {
  const receiver = { type: 'webhook', projects: [], severity: 'warning', ...settings };
  let [outbox, sightings] = [emptyOutbox, new Map()];
  const notices = [];
  for (let second = 0; second <= seconds; second += 5) {
    const [problems, nowMs] = [problemsAt(second), second * 1000];
    sightings = sightingsAfter(sightings, problems, nowMs);
    const round = { view, problems, nowMs, watchedMs: nowMs, sightings };
    const { messages, ...rest } = decideOutbox(round, { name: 'ops', receiver, outbox, id: 'm' });
    notices.push(...messages.flatMap((one) => one.notices.map((notice) => ({ second, ...notice }))));
    outbox = { ...rest, messages: [] };
  }
  return notices;
}
const brief = (notices) => notices.map(({ second, event, id }) => `${second} ${event} ${id}`);

test('a route whose cause has ended is only reported when it has failed anew', () => {
  const route = (second) => [problem({ id: 'route', ...(second < 100 && { causeEndedMs: 0 }) })];
  expect(brief(sent(120, route))).toEqual(['100 problem route']);
});

test('a short problem is not reported, and a longer one with its end, without its detail', () => {
  expect(sent(300, (second) => (second < 25 ? [problem()] : []))).toEqual([]);
  const notices = sent(300, (second) => (second <= 100 ? [problem()] : []));
  expect(brief(notices)).toEqual(['30 problem disk', '130 resolved disk']);
  expect(JSON.stringify(notices)).not.toContain('SECRET');
});

test('a fix that is too long for a message is not cut off', () => {
  const fix = `${'true && '.repeat(50)}flotilla node rm --force node10`;
  expect(sent(30, () => [problem({ fix })])).toMatchObject([
    { fix: '`flotilla status` shows the steps' },
  ]);
});

test('a problem that comes and goes for a day is five notices', () => {
  const notices = sent(86_400, (second) => (second % 240 < 60 ? [problem()] : []));
  expect(notices.map((one) => one.event)).toEqual([
    'problem',
    'resolved',
    'problem',
    'resolved',
    'problem',
  ]);
});

test('a warning that becomes critical is reported again, and only then to those who want no warnings', () => {
  const problemsAt = (second: number) => [problem(second >= 100 ? { severity: 'critical' } : {})];
  expect(brief(sent(200, problemsAt))).toEqual(['30 problem disk', '100 problem disk']);
  expect(brief(sent(200, problemsAt, { severity: 'critical' }))).toEqual(['100 problem disk']);
});

test('a problem that outlasts its cause is reported by itself', () => {
  const problemsAt = (second: number) =>
    second <= 60 ? [problem(), problem({ id: 'route', causedBy: 'disk' })] : [problem({ id: 'route' })];
  expect(brief(sent(80, problemsAt))).toEqual(['30 problem disk', '65 problem route']);
});

test('failing requests are reported sooner, also if their cause is found late', () => {
  const route = problem({ id: 'route', subject: { type: 'route', name: 'shop.test' } });
  expect(brief(sent(60, () => [route]))).toEqual(['20 problem route']);
  const problemsAt = (second) => (second < 15 ? [route] : [problem(), { ...route, causedBy: 'disk' }]);
  expect(brief(sent(60, problemsAt))).toEqual(['20 problem disk']);
});

test('nobody is told what was caused on purpose, but what follows from it', () => {
  const problems = [problem({ isPlanned: true }), problem({ id: 'db', causedBy: 'disk' })];
  expect(brief(sent(60, () => problems))).toEqual(['30 problem db']);
});

test('only a receiver that names a preview is told about it', () => {
  const preview = { id: '1', branch: 'b', label: 'b', host: 'b.test', createdMs: 0, isRemoving: false };
  const changes = [putRecord(previewRecords, 'shop-pr-1', preview)];
  const { view } = applyChanges(emptyView(), { ...emptyView(), revision: 1, changes });
  const toldTo = (projects) =>
    sent(60, () => [problem({ projectName: 'shop-pr-1' })], { projects }, view);
  expect([[], ['shop'], ['shop-pr-1']].map((one) => toldTo(one).length)).toEqual([0, 0, 1]);
});

test('another kind is reported if it begins anew, but not if a lasting problem turns into it', () => {
  const turning = (gap) => (second) =>
    second < 60 - gap ? [problem()] : second < 60 ? [] : [problem({ kind: 'other', sinceMs: 60_000 })];
  // A container that moves to another node interrupts its problem for a moment.
  for (const gap of [0, 5]) expect(brief(sent(100, turning(gap)))).toEqual(['30 problem disk']);
  expect(brief(sent(100, turning(20)))).toEqual(['30 problem disk', '90 problem disk']);
});

test('each push that fails is reported, although the problem of the last one is still open', () => {
  const failing = (second) => [problem({ kind: 'git-run-failed', cause: `run ${second < 60 ? 1 : 2}` })];
  expect(sent(100, failing).map((one) => one.second)).toEqual([30, 60]);
});

test('a route that fails anew is reported if it needs another fix', () => {
  const subject = { type: 'route', name: 'shop.test' };
  const failing = (fix) => (second) =>
    second >= 40 && second < 60
      ? []
      : [problem({ subject, ...(second >= 60 && { fix, sinceMs: 60_000 }) })];
  expect(sent(100, failing('')).map((one) => one.second)).toEqual([20]);
  expect(sent(100, failing('correct the port')).map((one) => one.second)).toEqual([20, 80]);
});

test("a node's problems don't count as resolved because it is down", () => {
  const problemsAt = (second: number) => [
    problem(second <= 60 ? {} : { id: 'down', kind: 'node-down' }),
  ];
  expect(brief(sent(300, problemsAt))).toEqual(['30 problem disk', '95 problem down']);
});

test('problems and their ends alternate, and the last notice says what is true in the end', async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { minLength: 1, maxLength: 60, size: 'max' }), (states) => {
      const isThere = (second: number) => states[Math.floor(second / 20)] ?? states.at(-1);
      const events = sent(3_200, (second) => (isThere(second) ? [problem()] : [])).map(
        (one) => one.event,
      );
      expect(events).toEqual(events.map((_, index) => (index % 2 === 0 ? 'problem' : 'resolved')));
      expect(events.at(-1) === 'problem').toBe(states.at(-1));
    }),
  );
});
