import { describe, expect, test } from 'vitest';
import { deploy } from '../../src/deploy/deploy.ts';
import { checkout, cluster, collect, daemon, fail } from './fake-daemon.ts';

describe('an image that can be built', () => {
  const here = { inspectImage: () => ({}) };
  const inRegistry = { pullImages: () => [] };
  const always = { deployment: { pull: 'always' } };
  test.for([
    ['is used if it is here', {}, {}, here, []],
    ['is pulled if it is missing', {}, {}, inRegistry, ['pull']],
    ['is built if no registry has it', {}, {}, {}, ['pull', 'build']],
    ['is never pulled without a name', { image: undefined }, always, inRegistry, ['build']],
    ['is pulled again with --pull always', {}, always, { ...here, ...inRegistry }, ['pull']],
    ['is not pulled with the policy never', { pull_policy: 'never' }, {}, inRegistry, ['build']],
    ['is built again with the policy build', { pull_policy: 'build' }, always, here, ['build']],
    ['is built again with --build', {}, { build: true }, here, ['build']],
    [
      'is kept with --no-build and the policy build',
      { pull_policy: 'build' },
      { build: false },
      here,
      [],
    ],
    ['is built again if its pull fails', {}, always, here, ['pull', 'build']],
    ['is kept with --no-build if its pull fails', {}, { ...always, build: false }, here, ['pull']],
    [
      'is an error with --no-build if it is nowhere',
      {},
      { build: false },
      {},
      ['pull', 'CLI_IMAGE_MISSING'],
    ],
  ])('%s', async ([, service, options, responses, expected]) => {
    const { client, bodies } = daemon(responses);
    const { error } = await collect(
      deploy(checkout({ web: Object.assign({ image: 'web', build: '.' }, service) }), options, client),
    );
    expect([
      ...bodies('pullImages').map(() => 'pull'),
      ...bodies('buildImage').map(() => 'build'),
      ...(error === undefined ? [] : [error.code]),
    ]).toEqual(expected);
  });

  const lacking = { pullImages: fail('ENGINE_PULL_NOT_FOUND') };
  const built = { pulls: 1, builds: 1, shared: 1, hasBuild: true };
  test.for([
    ['r.example/web', inRegistry, { pulls: 1, builds: 0, shared: 0, hasBuild: false, warnings: [] }],
    ['r.example/web', lacking, { ...built, warnings: [] }],
    [
      'r.example/web',
      {},
      { ...built, warnings: [expect.stringMatching(/^ENGINE_PULL_DENIED: .*pull r\./)] },
    ],
    ['web', {}, { ...built, warnings: [] }],
  ])(
    'is only copied to other managers if a stack builds it (%#)',
    async ([image, responses, expected]) => {
      const { client, bodies } = daemon({ ...cluster, ...responses });
      const options = { isStack: true, deployment: { resolveImage: 'always' } };
      const { events } = await collect(
        deploy(checkout({ web: { image, build: '.' } }), options, client),
      );
      expect({
        pulls: bodies('pullImages').length,
        builds: bodies('buildImage').length,
        shared: bodies('shareImages').length,
        hasBuild: 'build' in bodies('upProject')[0].deployment.project.services.web,
        warnings: events.filter((one) => one.kind === 'warning').map((one) => one.message),
      }).toEqual(expected);
    },
  );

  test.for([
    { image: 'busybox', volumes: [{ type: 'image', source: 'base', target: '/base' }] },
    { build: { context: '.', additional_contexts: { base: 'service:base' } } },
    { image: 'r.example/base', build: '.', pull_policy: 'build' },
  ])('keeps its build in a stack that has %j', async (web) => {
    const { client, bodies } = daemon(inRegistry);
    const options = { isStack: true, deployment: { resolveImage: 'always' } };
    await collect(
      deploy(checkout({ base: { image: 'r.example/base', build: '.' }, web }), options, client),
    );
    expect(bodies('upProject')[0].deployment.project.services.base).toHaveProperty('build');
  });

  test("is pulled, built and deployed with the caller's logins for the images of each step", async () => {
    const { client, bodies } = daemon(cluster);
    const source = checkout({ web: { image: 'r.example/web', build: '.' } });
    const logins = async (references, use) => [`${use} ${references.join(' ')}`];
    await collect(deploy(source, { logins }, client));
    expect(['pullImages', 'buildImage', 'upProject'].map((name) => bodies(name)[0].logins)).toEqual([
      ['pull r.example/web'],
      [expect.stringMatching(/^pull .*busybox/)],
      ['cluster r.example/web'],
    ]);
  });
});
