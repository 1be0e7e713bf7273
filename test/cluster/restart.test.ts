import { describe, expect, test } from 'vitest';
import {
  comesBackAfterReboot,
  decideRestart,
  freshHistory,
  restartPolicyOf,
  type RestartHistory,
  type RestartPolicy,
} from '../../src/cluster/restart.ts';

const always: RestartPolicy = {
  condition: 'always',
  attemptsMax: null,
  delayMs: null,
  windowMs: null,
  endsUnhealthy: false,
};

function run(
  policy: RestartPolicy,
  runs: readonly { readonly exitCode: number; readonly ranMs: number }[],
): (number | null)[] {
  let history: RestartHistory = freshHistory;
  return runs.map((one) => {
    const decision = decideRestart({ policy, ...one, history, jitter: 0 });
    if (decision !== null) history = decision.history;
    return decision?.delayMs ?? null;
  });
}

describe('the restart policy of a service', () => {
  test.for([
    [{}, { condition: 'no', attemptsMax: null }],
    [{ restart: 'always' }, { condition: 'always', endsUnhealthy: false }],
    [{ restart: 'unless-stopped' }, { condition: 'unless-stopped' }],
    [{ restart: 'on-failure:3' }, { condition: 'on-failure', attemptsMax: 3 }],
    [{ restart: 'on-failure' }, { condition: 'on-failure', attemptsMax: null }],
    [
      {
        restart: 'always',
        deploy: { restart_policy: { condition: 'none' }, resources: {}, placement: {} },
      },
      { condition: 'no', endsUnhealthy: false },
    ],
    [
      {
        deploy: {
          restart_policy: { delay: '5s', max_attempts: 3, window: '2m0s' },
          resources: {},
          placement: {},
        },
      },
      { condition: 'always', delayMs: 5000, attemptsMax: 3, windowMs: 120_000, endsUnhealthy: true },
    ],
  ] as const)('%j is read as %j', ([spec, expected]) => {
    expect(restartPolicyOf(spec)).toMatchObject(expected);
  });
});

describe('the delay before a restart', () => {
  const crash = { exitCode: 1, ranMs: 50 };

  test('doubles from 100 ms up to a minute', () => {
    expect(
      run(
        always,
        Array.from({ length: 12 }, () => crash),
      ),
    ).toEqual([100, 200, 400, 800, 1600, 3200, 6400, 12800, 25600, 51200, 60000, 60000]);
  });

  test('is reset after a run of at least ten seconds', () => {
    expect(
      run(always, [crash, crash, { exitCode: 1, ranMs: 9999 }, { exitCode: 1, ranMs: 10_000 }, crash]),
    ).toEqual([100, 200, 400, 100, 200]);
  });

  test('is that of deploy.restart_policy, if set', () => {
    expect(run({ ...always, delayMs: 5000 }, [crash, crash])).toEqual([5000, 5000]);
  });

  test('has a jitter of at most 10 %', () => {
    expect(
      decideRestart({ policy: always, ...crash, history: freshHistory, jitter: 0.999 })?.delayMs,
    ).toBe(110);
  });
});

describe('the end of the attempts', () => {
  const onFailure: RestartPolicy = { ...always, condition: 'on-failure', attemptsMax: 2 };

  test('on-failure does not restart after exit code 0', () => {
    expect(run(onFailure, [{ exitCode: 0, ranMs: 5 }])).toEqual([null]);
  });

  test('on-failure:2 restarts twice', () => {
    expect(
      run(onFailure, [
        { exitCode: 1, ranMs: 5 },
        { exitCode: 1, ranMs: 20_000 },
        { exitCode: 1, ranMs: 5 },
      ]),
    ).toEqual([100, 100, null]);
  });

  test('a run that is as long as the window resets the number of attempts', () => {
    expect(
      run({ ...onFailure, windowMs: 5000 }, [
        { exitCode: 1, ranMs: 5 },
        { exitCode: 1, ranMs: 5 },
        { exitCode: 1, ranMs: 5000 },
        { exitCode: 1, ranMs: 5 },
        { exitCode: 1, ranMs: 5 },
      ]),
    ).toEqual([100, 200, 400, 800, null]);
  });

  test('no never restarts, always also restarts after exit code 0', () => {
    expect(run({ ...always, condition: 'no' }, [{ exitCode: 1, ranMs: 5 }])).toEqual([null]);
    expect(run(always, [{ exitCode: 0, ranMs: 5 }])).toEqual([100]);
  });
});

test('after a reboot, containers that were running restart by their policy; always restarts all', () => {
  expect(comesBackAfterReboot(always, false)).toBe(true);
  expect(comesBackAfterReboot({ ...always, condition: 'unless-stopped' }, true)).toBe(true);
  expect(comesBackAfterReboot({ ...always, condition: 'on-failure' }, false)).toBe(false);
  expect(comesBackAfterReboot({ ...always, condition: 'no' }, true)).toBe(false);
});

test.for([
  ['unless-stopped', false],
  [undefined, true],
])('beside `condition: any` and `restart: %s`, a reboot undoes a stop: %s', ([restart, isUndone]) => {
  const policy = restartPolicyOf({ restart, deploy: { restart_policy: { condition: 'any' } } });
  expect([false, true].map((wasAlive) => comesBackAfterReboot(policy, wasAlive))).toEqual([
    isUndone,
    true,
  ]);
  expect(policy.endsUnhealthy).toBe(true);
});
