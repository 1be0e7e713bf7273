import { expect, test } from 'vitest';
import { leaderlessRuleOf } from '../../src/model/leaderless-rule.ts';

test.for([
  ['', 'continues', 'alone'],
  ['hasBackup', 'continues', 'not-after-boot'],
  ['resumesAlone', 'resumes', 'alone'],
  ['hasBackup resumesAlone', 'resumes', 'not-after-boot'],
  ['awaitsLeader', 'continues', 'never'],
  ['awaitsLeader hasBackup', 'continues', 'never'],
  ['awaitsLeader resumesAlone', 'resumes', 'never'],
  ['awaitsLeader hasBackup resumesAlone', 'resumes', 'never'],
  ...['', 'hasBackup', 'resumesAlone', 'hasBackup resumesAlone'].flatMap((others) => [
    [`isSoleWriter ${others}`, 'stops', 'never'],
    [`isSoleWriter awaitsLeader ${others}`, 'stops-by-lease', 'never'],
  ]),
])('a task with [%s] %s when its node is cut off, and starts: %s', ([flags, whenCutOff, start]) => {
  const task = Object.fromEntries(flags.split(' ').map((name) => [name, true]));
  expect(leaderlessRuleOf(task)).toEqual({ whenCutOff, start });
});
