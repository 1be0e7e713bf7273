import { describe, expect, test } from 'vitest';
import { checkSupport, supportRows } from '../../src/model/support/check.ts';
import { preflight } from '../../src/actions/projects/preflight.ts';
import type { Service } from '../../src/model/project.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { createFakeNet } from '../fakes/fake-net.ts';
import { effectsOf, type Context } from './effects.ts';
import { serviceEvidence, topEvidence } from './evidence.ts';
import { deployment, service } from './world.ts';

/** Nothing is silently ignored: keys that are marked as supported have an effect, and no others do. */
const evidence = {
  ...topEvidence,
  ...Object.fromEntries(Object.entries(serviceEvidence).map(([key, one]) => [`services.*.${key}`, one])),
};

/** Tested separately: below, and the labels of services in test/cli/service.test.ts. */
const apart = ['services.*.build', 'services.*.deploy.labels', 'services.*.pull_policy'];
/** Their effects are processes: see test/e2e/product/hooks.e2e.ts. */
const ofHooks = /^services\.\*\.(?:pre_start|post_start|pre_stop)\./;

const honoured = supportRows.filter((row) => row.laptop.kind === 'honoured').map((row) => row.key);
/** A key with supported keys below it is tested by those. */
const shown = honoured.filter((key) => !honoured.some((other) => other.startsWith(`${key}.`)));

test('every key that is supported on a laptop has a test case, and no other key has one', () => {
  const covered = (key: string): boolean => honoured.some((other) => other.startsWith(`${key}.`));
  expect(
    shown.filter((key) => !Object.hasOwn(evidence, key) && !apart.includes(key) && !ofHooks.test(key)),
  ).toEqual([]);
  expect(Object.keys(evidence).filter((key) => !shown.includes(key) && !covered(key))).toEqual([]);
});

describe('supported keys', () => {
  test.for(Object.entries(evidence).filter(([, one]) => one.kind === 'differs'))(
    '%s changes a decision or a container',
    ([, one]) => {
      expect(refusals(one.with)).toEqual([]);
      expect(effectsOf(one.with)).not.toBe(effectsOf(one.without));
    },
  );

  test.for(Object.entries(evidence).filter(([, one]) => one.kind === 'same'))(
    '%s only supports the default behaviour',
    ([, one]) => {
      expect(refusals(one.with)).toEqual([]);
      expect(effectsOf(one.with)).toBe(effectsOf(one.without));
    },
  );

  test('the same input has the same effects', () => {
    expect(effectsOf({ web: { scale: 2, ports: [{ target: 80 }] } })).toBe(
      effectsOf({ web: { scale: 2, ports: [{ target: 80 }] } }),
    );
  });

  // Its effect is tested in test/e2e/product/build.e2e.ts.
  test('build is supported; on a cluster, the image is on one node', () => {
    const project = { name: 'shop', services: { web: service({ build: { context: '.' } }) } };
    expect(checkSupport(project, { target: 'laptop' })).toEqual([]);
    expect(checkSupport(project, { target: 'cluster' }).map((one) => one.verdict.kind)).toEqual([
      'bound',
    ]);
  });

  test('pull_policy determines what is pulled before a deployment', async () => {
    expect(await fetched({ pull_policy: 'missing' })).toEqual([]);
    expect(await fetched({ pull_policy: 'if_not_present' })).toEqual([]);
    expect(await fetched({ pull_policy: 'never' })).toEqual([]);
    expect(await fetched({ pull_policy: 'always' })).toEqual(['pull busybox']);
    expect(await fetched({ pull_policy: 'daily' })).toEqual(['pull busybox']);
    expect(await fetched({ pull_policy: 'every_9999w' })).toEqual([]);
    expect(await fetched({ pull_policy: 'build', build: {} })).toEqual([]);
    expect(await fetched({ pull_policy: 'missing', image: 'other' })).toEqual(['pull other']);
    await expect(fetched({ pull_policy: 'never', image: 'other' })).rejects.toThrow();
  });
});

function refusals(context: Context): string[] {
  const project = { name: 'shop', ...context.project, services: { web: service(context.web) } };
  return checkSupport(project, { target: 'laptop' }).map(
    (one) => `${one.verdict.kind} ${one.path.join('.')}`,
  );
}

async function fetched(fields: Partial<Service>): Promise<string[]> {
  const engine = fakeEngine({ clock: { nowMs: () => 0 }, pullable: ['busybox', 'other'] });
  engine.addImage('busybox');
  const steps = preflight(
    {
      engine,
      clock: { nowMs: () => 1e12 },
      net: createFakeNet(),
      queries: { tasksWithGuests: () => [], services: () => [], all: () => [] } as never,
    },
    deployment({ web: service(fields) }),
    { signal: AbortSignal.timeout(5000) },
  );
  for await (const _step of steps) continue;
  return engine.calls.filter((call) => call.startsWith('pull'));
}
