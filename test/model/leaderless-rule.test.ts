import { expect, test } from 'vitest';
import { leaderlessRuleOf } from '../../src/model/leaderless-rule.ts';

test.for([
  ['', 'continues', 'alone'],
  ['hasBackup', 'continues', 'not-after-boot'],
  ['resumesAlone', 'resumes', 'alone'],
  ['hasBackup resumesAlone', 'resumes', 'not-after-boot'],
  ['awaitsLeader', 'continues', 'after-leader'],
  ['awaitsLeader hasBackup', 'continues', 'after-leader'],
  ['awaitsLeader resumesAlone', 'resumes', 'after-leader'],
  ['awaitsLeader hasBackup resumesAlone', 'resumes', 'after-leader'],
  ...['', 'hasBackup', 'resumesAlone', 'hasBackup resumesAlone'].flatMap((others) => [
    [`isSoleWriter ${others}`, 'stops', 'after-leader'],
    [`isSoleWriter awaitsLeader ${others}`, 'stops-by-lease', 'after-leader'],
  ]),
])('a task with [%s] %s when its node is cut off, and starts: %s', ([flags, whenCutOff, start]) => {
  const task = Object.fromEntries(flags.split(' ').map((name) => [name, true]));
  expect(leaderlessRuleOf(task)).toEqual({ whenCutOff, start });
});
