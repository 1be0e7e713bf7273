import { describe, expect, test } from 'vitest';
import { judge } from './fault-rules.ts';
import type { Problem, Timeline } from './fault-timeline.ts';

// All times in this file are seconds. The fault lasts from 0 to 100, and the observations end at 150.

const errors: Problem = { id: 'errors', subject: { name: 'shop_web' }, cause: 'it fails', fix: '' };
const clock: Problem = { id: 'clock', subject: { name: 'node3' }, cause: 'it is wrong', fix: '' };

/** Six requests a second, through three nodes in turn. */
function visits(fails: (second: number, index: number) => boolean) {
  return Array.from({ length: 900 }, (_, index) => ({
    atMs: (index * 1000) / 6,
    node: `node${(index % 3) + 1}`,
    kind: 'small' as const,
    error: fails(index / 6, index) ? 'status 500' : null,
  }));
}

function samples(problemsAt: (second: number) => Problem[] | null) {
  return Array.from({ length: 30 }, (_, index) => ({
    fromMs: index * 5000,
    toMs: index * 5000 + 500,
    node: 'node2',
    problems: problemsAt(index * 5),
  }));
}

const listed = (problem: Problem, from: number, to: number) =>
  samples((second) => (second >= from && second < to ? [problem] : []));

function notice(second: number, event = 'problem', subject = 'service shop_web') {
  return { atMs: second * 1000, event, id: subject, subject, text: 'it fails' };
}

const ran = (second: number, error: string | null = null) => ({
  fromMs: second * 1000,
  toMs: second * 1000 + 1000,
  command: 'flotilla compose restart',
  error,
});

const exemplary: Timeline = {
  beganMs: 0,
  endedMs: 100_000,
  closedMs: 150_000,
  isHarmless: false,
  isPair: false,
  culprits: ['shop_web'],
  downtimes: [],
  disabled: [],
  healthChecks: [],
  dnsAnswers: [],
  oldProblemIds: [],
  visits: visits((second) => second < 100),
  samples: listed(errors, 20, 110),
  notices: [notice(50)],
  heartbeatsMs: [-20_000, 40_000, 100_000],
  fix: null,
  up: ran(115),
  lostRows: [],
};

type Row = readonly [string, Partial<Timeline>, 'kept' | 'broken' | 'unused'];

function rule(name: keyof ReturnType<typeof judge>, base: Partial<Timeline>, rows: readonly Row[]) {
  describe(`the rule "${name}"`, () => {
    test.for(rows)('%s', ([, change, result]) => {
      expect(judge({ ...exemplary, ...base, ...change })[name].result).toBe(result);
    });
  });
}

const green = samples(() => []);
const throughNode1 = visits((second, index) => second < 100 && index % 3 === 0);
const off = (node: string, to: number) => [{ node, fromMs: 0, toMs: to * 1000 }];

rule('status', {}, [
  ['the service is named after 30 s', { samples: listed(errors, 30, 110) }, 'kept'],
  ['the service is named after 35 s', { samples: listed(errors, 35, 110) }, 'broken'],
  ['status stays green', { samples: green }, 'broken'],
  ['status turns green too early', { samples: listed(errors, 20, 80) }, 'broken'],
  ['green in the last seconds of the fault', { samples: listed(errors, 20, 95) }, 'broken'],
  [
    'green in the last seconds of the recovery',
    { samples: listed(errors, 20, 95), endedMs: 60_000 },
    'kept',
  ],
  ['green long before the recovery', { samples: listed(errors, 20, 80), endedMs: 60_000 }, 'broken'],
  ['status gives no answer', { samples: samples(() => null) }, 'broken'],
  ['status names something else', { samples: listed(clock, 0, 110) }, 'broken'],
  [
    'the problem of a route has the service',
    { samples: listed({ ...clock, projectName: 'shop', serviceName: 'web' }, 0, 110) },
    'kept',
  ],
  ['a longer name is another name', { culprits: ['shop'] }, 'broken'],
  [
    'the cause names the node',
    { culprits: ['node1'], samples: listed({ ...clock, cause: 'it misses node1' }, 0, 110) },
    'kept',
  ],
  ['all requests fail for 29 s', { samples: green, visits: visits((second) => second < 29) }, 'unused'],
  ['two short outages', { samples: green, visits: visits((second) => second % 40 < 15) }, 'unused'],
  ['5% fail', { samples: green, visits: visits((_, index) => index % 20 === 0) }, 'unused'],
  ['7% fail', { samples: green, visits: visits((_, index) => index % 14 === 0) }, 'broken'],
  [
    'only a node that is off fails',
    { samples: green, visits: throughNode1, downtimes: off('node1', 100) },
    'unused',
  ],
  [
    'a node still fails after its boot',
    { samples: green, visits: throughNode1, downtimes: off('node1', 20) },
    'broken',
  ],
  [
    'another node is off',
    { samples: green, visits: throughNode1, downtimes: off('node2', 100) },
    'broken',
  ],
]);

rule('message', { notices: [] }, [
  ['it arrives after 60 s', { notices: [notice(60)] }, 'kept'],
  ['it arrives after 61 s', { notices: [notice(61)] }, 'broken'],
  ['none arrives', {}, 'broken'],
  ['only the end of a problem arrives', { notices: [notice(10, 'resolved')] }, 'broken'],
  ['the failures end after 50 s', { visits: visits((second) => second < 50) }, 'unused'],
  ['the heartbeat stops', { heartbeatsMs: [-20_000, 40_000] }, 'kept'],
  ['the heartbeat stops too late', { heartbeatsMs: [5_000, 65_000] }, 'broken'],
  [
    'the heartbeat had stopped earlier',
    { heartbeatsMs: [-200_000, -20_000, 40_000, 100_000] },
    'broken',
  ],
  ['only an earlier alarm is open', { notices: [notice(-90), notice(130, 'resolved')] }, 'broken'],
]);

const stillFailing = { visits: exemplary.visits };
const cured = {
  fix: { ...ran(70), problemId: 'errors' },
  samples: listed(errors, 20, 80),
  visits: visits((second) => second < 75),
};

rule('fix', cured, [
  ['it helps', {}, 'kept'],
  ['it is no command', { fix: null }, 'unused'],
  ['it fails', { fix: { ...ran(70, 'exit code 1'), problemId: 'errors' } }, 'broken'],
  ['the problem stays', { samples: exemplary.samples }, 'broken'],
  ['it only hides the problem', stillFailing, 'broken'],
  ['the other fault of a pair goes on', { ...stillFailing, isPair: true }, 'kept'],
  ['it loses a row', { lostRows: ['a'] }, 'broken'],
]);

rule('recovery', {}, [
  ['the problem clears, and up succeeds', {}, 'kept'],
  ['the problem stays', { samples: listed(errors, 20, 999) }, 'broken'],
  ['an earlier problem stays', { samples: listed(clock, 0, 999), oldProblemIds: ['clock'] }, 'kept'],
  ['status gives no answer', { samples: samples(() => null) }, 'broken'],
  ['up fails', { up: ran(115, 'exit code 1') }, 'broken'],
  ['up has not run', { up: null }, 'broken'],
  ['requests still fail', { visits: visits(() => true) }, 'broken'],
  ['the visitor has stopped', { visits: [] }, 'broken'],
]);

rule('quiet', { isHarmless: true, notices: [] }, [
  ['nothing arrives', {}, 'kept'],
  ['an earlier alarm has ended', { notices: [notice(-90), notice(-10, 'resolved')] }, 'kept'],
  ['an alarm arrives', { notices: [notice(120)] }, 'broken'],
  ['the heartbeat stops', { heartbeatsMs: [-20_000, 40_000] }, 'broken'],
  ['a fault may cause an alarm', { isHarmless: false, notices: [notice(50)] }, 'unused'],
]);

const checks = (passes: (second: number) => boolean) =>
  visits(() => false).map(({ atMs, node }) => ({
    atMs,
    node,
    isPassed: node !== 'node2' || passes(atMs / 1000),
  }));

rule('health', { disabled: off('node2', 100) }, [
  ['it fails in time', { healthChecks: checks((second) => second < 14 || second >= 100) }, 'kept'],
  ['it fails too late', { healthChecks: checks((second) => second < 17) }, 'broken'],
  ['it passes in between', { healthChecks: checks((second) => second > 50 && second < 52) }, 'broken'],
  ['the fault is short', { healthChecks: checks(() => true), disabled: off('node2', 10) }, 'unused'],
]);

const namedUntil = (second: number, others = ['node1', 'node3']) =>
  Array.from({ length: 150 }, (_, index) => ({
    atMs: index * 1000,
    nodes: index < second ? ['node2', ...others] : others,
    ttlMs: 60_000,
  }));
const lostNode2 = {
  downtimes: [{ node: 'node2', fromMs: 0, toMs: 140_000 }],
  visits: visits((second, index) => second < 140 && index % 3 === 1),
  dnsAnswers: namedUntil(30),
};

rule('dns', lostNode2, [
  ['the address is removed after 30 s', {}, 'kept'],
  ['it is removed after 45 s', { dnsAnswers: namedUntil(45) }, 'broken'],
  ['the other nodes fail, too', { visits: visits((second) => second < 140) }, 'broken'],
  ['the last address is removed', { dnsAnswers: namedUntil(30, []) }, 'broken'],
  ['a planned reboot loses a request', { isHarmless: true }, 'broken'],
  ['the node is back after 20 s', { downtimes: [{ node: 'node2', fromMs: 0, toMs: 20_000 }] }, 'unused'],
]);
