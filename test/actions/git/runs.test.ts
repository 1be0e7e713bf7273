import { expect, test } from 'vitest';
import { buildLimitsOf } from '../../../src/actions/git/commit-job.ts';
import { linesOf, withoutDir } from '../../../src/deploy/commit/log-lines.ts';
import { testProject } from '../../../src/deploy/commit/test-project.ts';
import {
  deploysAgain,
  repeatsOpenRun,
  requestAfterPoll,
  runAfterUpdate,
  runToFollow,
  stateText,
  withRequest,
  withRollback,
} from '../../../src/model/git.ts';
import { submoduleSource } from '../../../src/model/git-urls.ts';

/** The newest first. */
const runsOf = (...all) =>
  all.map((one, index) => ({
    number: all.length - index,
    trigger: 'push',
    createdMs: 0,
    endedMs: 100,
    ...one,
  }));
const listed = (all) => runsOf(...all);
const deployed = { state: 'deployed', commit: 'a' };
const pinned = { state: 'deployed', trigger: 'sync', ref: 'v1', commit: 'old', tip: 'a' };

test.for([
  ['a deployed commit', [deployed], 'a', null],
  ['a new commit', [deployed], 'b', { trigger: 'poll', commit: 'b' }],
  ['a commit that has failed', [{ state: 'failed', commit: 'b' }], 'b', null],
  ['a cancelled commit', [{ state: 'failed', ending: 'cancelled', commit: 'b' }], 'b', null],
  [
    'a commit that was never fetched',
    [{ state: 'failed', ending: 'unreachable', commit: 'b' }, deployed],
    'b',
    { trigger: 'poll', commit: 'b' },
  ],
  [
    'a tag that was never fetched',
    [{ state: 'failed', ending: 'unreachable', trigger: 'sync', ref: 'v1' }, deployed],
    'a',
    { trigger: 'sync', ref: 'v1' },
  ],
  ['a branch that has not moved since a tag was deployed', [pinned, deployed], 'a', null],
  ['a push after a tag was deployed', [pinned, deployed], 'b', { trigger: 'poll', commit: 'b' }],
  [
    'a tag that does not exist',
    [{ state: 'failed', trigger: 'sync', ref: 'typo' }, deployed],
    'a',
    null,
  ],
  [
    'a commit that a pause has stopped',
    [{ state: 'superseded', ending: 'paused', commit: 'b' }, deployed],
    'b',
    { trigger: 'poll', commit: 'b' },
  ],
  ['a commit that is rolling out', [{ state: 'running', commit: 'b' }, deployed], 'b', null],
])('polling after %s', ([, runs, tip, expected]) => {
  expect(requestAfterPoll(listed(runs), tip)).toEqual(expected);
});

test('polling repeats a sync that could not fetch, unless a rollback has followed', () => {
  const runs = listed([
    { state: 'failed', ending: 'unreachable', trigger: 'sync', createdMs: 5 },
    deployed,
  ]);
  expect([4, 6].map((ms) => requestAfterPoll(runs, 'a', ms)?.trigger)).toEqual(['sync', undefined]);
});

test('a request for a tag does not join one for the branch, and an open run is never forgotten', () => {
  const waiting = withRequest([], { trigger: 'push', commit: 'a', createdMs: 0 });
  const both = withRequest(waiting, { trigger: 'sync', ref: 'v1', createdMs: 1 });
  expect(both.map((one) => `${one.state} ${one.ref}`)).toEqual(['waiting v1', 'superseded undefined']);
  const many = runsOf(...Array.from({ length: 9 }, () => ({ state: 'failed' })), { state: 'running' });
  const next = withRequest(many, { trigger: 'push', createdMs: 0 });
  expect([next.length, next.at(-1).state]).toEqual([10, 'running']);
});

test('a run counts as rolled back if an older revision runs, and not after a later edit', () => {
  const states = (present) => withRollback(runsOf(deployed), present).map(stateText);
  expect(states({ commit: 'older', createdMs: 50 })).toEqual(['rolled-back']);
  expect(states({ commit: 'older', createdMs: 1e15, originalMs: 50 })).toEqual(['rolled-back']);
  expect(states({ commit: 'restored', createdMs: 1e15 })).toEqual(['rolled-back']);
  expect(states({ commit: 'a', createdMs: 50 })).toEqual(['deployed']);
  expect(states({ createdMs: 150 })).toEqual(['deployed']);
});

test.for([
  ['triggers', [deployed], false],
  ['credentials', [deployed], false],
  ['credentials', [{ state: 'failed', commit: 'b' }], true],
  ['credentials', [{ state: 'failed', commit: 'b', releaseId: 'r' }], false],
  ['content', [deployed], true],
  ['content', [{ state: 'failed', commit: 'b', releaseId: 'r' }], true],
  ['content', [{ ...deployed, ending: 'rolled-back' }], false],
  ['content', [{ state: 'failed', ending: 'cancelled' }], false],
  ['source', [{ ...deployed, ending: 'rolled-back' }], true],
])('a change of %s after %j starts a run: %s', ([change, runs, isStarted]) => {
  expect('reason' in runAfterUpdate(listed(runs), { change, isPaused: false })).toBe(!isStarted);
  expect(runAfterUpdate(listed(runs), { change, isPaused: true })).toHaveProperty('reason');
});

test('new variables are deployed with the tag that runs', () => {
  expect(runAfterUpdate(runsOf(pinned), { change: 'content', isPaused: false })).toEqual({ ref: 'old' });
});

test.for([
  ['https://a.example/t/r.git', 'git@a.example:t/l.git', 'https://a.example/t/l.git', false],
  [
    'ssh://git@a.example:2222/t/r.git',
    'https://a.example/t/l.git',
    'ssh://git@a.example:2222/t/l.git',
    false,
  ],
  ['git@a.example:t/r.git', 'https://a.example/t/l.git', 'git@a.example:t/l.git', false],
  ['https://a.example/t/r.git', 'https://a.example:8443/l.git', 'https://a.example:8443/l.git', true],
  ['git@a.example:t/r.git', 'git@b.example:t/l.git', 'https://b.example/t/l.git', true],
])('%s fetches the submodule %s from %s', ([repository, given, url, isElsewhere]) => {
  expect(submoduleSource(repository, given)).toEqual({ url, isElsewhere });
});

test('a build leaves memory free, and only has the defaults that the machine can enforce', () => {
  const machine = { totalBytes: 4e9, freeBytes: 2e9, missing: [] };
  expect(buildLimitsOf({}, machine)).toEqual({ cpuShares: 128, memoryBytes: 1.6e9 });
  expect(buildLimitsOf({}, { ...machine, missing: ['memory', 'cpu'] })).toEqual({});
  expect(buildLimitsOf({ buildCpus: 1.5, buildMemoryBytes: 3e9 }, machine)).toMatchObject({
    cpuQuotaUs: 150_000,
    memoryBytes: 3e9,
  });
});

test('a test has no way to the host or to other hosts', () => {
  const bind = (source) => ({ type: 'bind', source, target: source, read_only: true });
  const service = {
    network_mode: 'host',
    use_api_socket: true,
    volumes: [bind('/run/postgresql'), bind('/shop/seed')],
  };
  const project = {
    name: 'shop',
    services: { test: service },
    networks: { shared: { external: true } },
  };
  const { services, networks } = testProject(project, {
    service: 'test',
    dir: '/shop',
    hasEgress: false,
  });
  expect(services.test).toMatchObject({ networks: { default: {} }, volumes: [bind('/shop/seed')] });
  expect([services.test.network_mode, services.test.use_api_socket]).toEqual([undefined, undefined]);
  expect(Object.values(networks).map((one) => one.internal)).toEqual([true, true]);
});

test('a hint keeps the whole path that its command needs', () => {
  expect(withoutDir('/p/compose.yaml:1: no\n  hint: permit add shop path=/p/data', '/p')).toBe(
    'compose.yaml:1: no\n  hint: permit add shop path=/p/data',
  );
});

test('the log of a run has no line for each count of copied bytes', () => {
  const linesFor = (status: string, text: string) =>
    linesOf({
      kind: 'progress',
      event: { kind: 'progress', id: 'Image web', status, text, currentBytes: 5 },
    });
  expect([linesFor('working', 'Copying'), linesFor('done', 'Copied')]).toEqual([
    [],
    ['Image web Copied'],
  ]);
});

test('a sync waits for the push that is under way, and only deploys another commit or other variables', () => {
  const before = runsOf({ state: 'running', trigger: 'poll', commit: 'b', startedMs: 50 });
  expect(runToFollow(before, 60)).toBeUndefined();
  const runs = withRequest(before, {
    trigger: 'sync',
    follows: runToFollow(before, 40)?.number,
    createdMs: 70,
  });
  expect(repeatsOpenRun(runs[0], runs)).toBe(true);
  const ended = [runs[0], { ...runs[1], state: 'deployed' }];
  expect(['b', 'c'].map((commit) => deploysAgain(runs[0], ended, commit))).toEqual([false, true]);
  for (const request of [{ trigger: 'push', commit: 'c' }, { trigger: 'update' }]) {
    const later = withRequest(runs, { ...request, createdMs: 80 });
    expect(repeatsOpenRun(later[0], later)).toBe(false);
  }
});
