import { expect, test } from 'vitest';
import { hostVariable } from '../../src/model/git-previews.ts';
import { directory, rig, stored } from './revisions/rig.ts';

function project(appFile: string, base: object = {}, baseFile = 'FROM busybox\n'): string {
  const services = { app: { build: 'app' }, base: { build: 'base', ...base } };
  return directory({
    'compose.yaml': JSON.stringify({ services }),
    'app/Dockerfile': appFile,
    'base/Dockerfile': baseFile,
  });
}

/** Each build in order, with the images of other builds that it gets. */
function buildsOf({ state }: ReturnType<typeof rig>): string[] {
  return state.builds
    .filter((one) => !one.check)
    .map(({ references, contexts }) => {
      const built = Object.entries(contexts).filter(([, one]) => one.isBuilt);
      return [references[0], ...built.map(([name, one]) => `${name}=${one.reference}`)].join(' ');
    });
}

test.for([
  ['FROM shop-base\n', {}, ['shop-base', 'shop-app shop-base=shop-base']],
  [
    'ARG B=docker.io/library/tool:2\nFROM $B\n',
    { image: 'tool:2', pull_policy: 'build' },
    ['tool:2', 'shop-app tool:2=tool:2'],
  ],
  [
    'FROM busybox\nCOPY --from=shop-base:latest /a /a\n',
    {},
    ['shop-base', 'shop-app shop-base=shop-base'],
  ],
] as const)('the image that %j names is built first', async ([dockerfile, base, expected]) => {
  const shop = rig();
  await shop.up({ cwd: project(dockerfile, base) });
  expect(buildsOf(shop)).toEqual(expected);
});

test('a stage with the name of an image is no reason to wait', async () => {
  const shop = rig();
  await shop.up({ cwd: project('FROM busybox AS shop-base\nFROM shop-base\n') });
  expect(buildsOf(shop).sort()).toEqual(['shop-app', 'shop-base']);
});

test('images that are built on each other still build', async () => {
  const shop = rig();
  await shop.up({ cwd: project('FROM shop-base\n', {}, 'FROM shop-app\n') });
  expect(buildsOf(shop)).toEqual(['shop-base', 'shop-app shop-base=shop-base']);
});

test.for([
  ['shop', {}],
  ['shop_git-preview-cart', { [hostVariable]: '' }],
] as const)("a push to %s builds on the same commit's base", async ([projectName, variables]) => {
  const shop = rig();
  await shop.push(project('FROM shop-base\n'), { projectName, variables: stored(variables) });
  const base = `${projectName}/git-candidate:base`;
  expect(buildsOf(shop)).toEqual([base, `${projectName}/git-candidate:app shop-base=${base}`]);
});
