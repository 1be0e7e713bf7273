import { describe, expect, test } from 'vitest';
import { parseUpOptions, type UpOptions } from '../../src/cli/compose/up-options.ts';

const parse = (options: Readonly<Record<string, unknown>>): UpOptions =>
  parseUpOptions({}, ['web'], options);

test('without options, everything is started and followed', () => {
  const { goal, timeoutMs, deployment, attach } = parse({});
  expect({
    goal,
    timeoutMs,
    services: deployment.services,
    pull: deployment.pull,
    stopOn: attach?.stopOn,
  }).toEqual({ goal: 'started', timeoutMs: null, services: ['web'], pull: 'policy', stopOn: null });
});

test.for([
  [{ detach: true }, 'started'],
  [{ wait: true, waitTimeout: '5' }, 'healthy'],
  [{ start: false }, 'created'],
] as const)('%j reaches its goal without attaching', ([options, goal]) => {
  expect(parse(options)).toMatchObject({ goal, attach: null });
});

test.for([
  [{ abortOnContainerExit: true }, 'exit'],
  [{ abortOnContainerFailure: true }, 'failure'],
  [{ exitCodeFrom: 'web' }, 'exit'],
  [{ abortOnContainerFailure: true, exitCodeFrom: 'web' }, 'failure'],
] as const)('%j stops everything on the first %s', ([options, stopOn]) => {
  expect(parse(options).attach?.stopOn).toBe(stopOn);
});

describe('conflicting or invalid options are rejected before any file is read', () => {
  test.for([
    [{ forceRecreate: true, recreate: false }, '--force-recreate and --no-recreate'],
    [{ alwaysRecreateDeps: true, recreate: false }, '--always-recreate-deps and --no-recreate'],
    [
      { abortOnContainerExit: true, abortOnContainerFailure: true },
      'cannot be combined with --abort-on-container-exit',
    ],
    [{ detach: true, attachDependencies: true }, 'cannot be combined with --attach-dependencies'],
    [{ detach: true, watch: true }, 'cannot be combined with --watch'],
    [{ build: false, watch: true }, '--no-build and --watch are incompatible'],
    [{ plan: true, watch: true }, '--plan and --watch are incompatible'],
    [{ wait: true, exitCodeFrom: 'web' }, 'cannot be combined with --exit-code-from'],
    [{ pull: 'sometimes' }, '--pull takes always, missing or never'],
    [{ scale: ['web'] }, '--scale takes SERVICE=NUM'],
    [{ timeout: 'soon' }, '--timeout takes a whole number'],
  ] as const)('%j', ([options, message]) => {
    expect(() => parse(options)).toThrow(message);
  });

  test('COMPOSE_IGNORE_ORPHANS with --remove-orphans', () => {
    expect(() => parseUpOptions({ areOrphansIgnored: true }, [], { removeOrphans: true })).toThrow(
      'cannot combine COMPOSE_IGNORE_ORPHANS and --remove-orphans',
    );
  });
});

test('--pull takes the other values of pull_policy too', () => {
  expect(parseUpOptions({}, [], { pull: 'if_not_present' }).deployment.pull).toBe('missing');
  expect(parseUpOptions({}, [], { pull: 'build' })).toMatchObject({
    build: true,
    deployment: { pull: 'policy' },
  });
});
