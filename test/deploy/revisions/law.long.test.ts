import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fc } from '../../property.ts';
import { compose, directory, rig, stored } from './rig.ts';

const ways = ['up', 'push', 'editor', 'export', 'again'] as const;

const value = fc.string({ unit: fc.constantFrom(...'ab $"\'#\\\n'.split('')), maxLength: 4 });
const variables = fc.dictionary(fc.constantFrom('A', 'B', 'C'), value, { noNullPrototype: true });
const projects = fc.record({
  has: fc.subarray(
    'include extends envFile dotenv mount secret build override profile volume job'.split(' '),
  ),
  own: variables,
  // What only a command line can give.
  flags: fc.record({ shell: variables, hasEnvFile: fc.boolean(), isScaled: fc.boolean() }),
  start: fc.constantFrom('up', 'push'),
});

function filesOf(has: readonly string[]): Record<string, string> {
  const only = (feature, fields) => (has.includes(feature) ? fields : {});
  const web = {
    environment: { A: '${A:-none}', B: null, FROM_FILE: '${D:-none}', VERSION: '${VERSION}' },
    volumes: [
      ...(has.includes('mount') ? ['./html:/www:ro'] : []),
      ...(has.includes('volume') ? ['data:/d'] : []),
    ],
    ...only('extends', { extends: { file: 'parts/base.yaml', service: 'base' } }),
    ...only('envFile', { env_file: ['web.env', { path: '.env', required: false }] }),
    ...only('secret', { secrets: ['key'] }),
    ...only('build', { image: undefined, build: { context: '.', args: { A: '${A:-}' } } }),
  };
  const top = {
    ...only('include', { include: ['parts/db.yaml'] }),
    ...only('secret', { secrets: { key: { file: 'key.txt' } } }),
    ...only('volume', { volumes: { data: {} } }),
    ...only('job', {
      jobs: { report: { image: 'report', triggers: { schedule: [{ cron: '0 3 * * *' }] } } },
    }),
    services: {
      tool: { image: 'tool', profiles: ['tools'] },
    },
  };
  return {
    'compose.yaml': compose(web, top),
    'parts/db.yaml': 'services: {db: {image: db, environment: {C: "${C:-none}"}}}',
    'parts/base.yaml': 'services: {base: {labels: {b: "${B:-none}"}}}',
    'web.env': 'E=${C:-none}\n',
    'prod.env': 'B="from ${A:-nobody}"\nD=prod\n',
    'html/index.html': 'hello',
    'key.txt': 'secret',
    Dockerfile: 'FROM busybox\n',
    ...only('dotenv', { '.env': 'A=dotenv\nD=${C:-none}\n' }),
    ...only('override', { 'compose.override.yaml': 'services: {web: {user: "1"}}' }),
  };
}

test.for(ways.flatMap((first) => ways.map((second) => [first, second])))(
  'a revision made by %s and deployed untouched by %s has an empty plan',
  { timeout: 120_000 },
  async ([first, second]) => {
    const law = fc.property(projects, async ({ has, own, flags: wanted, start }) => {
      const used = [first, second, ...(first === 'up' || first === 'push' ? [] : [start])];
      // A repository has no shell and no flags, and a written project has no place for `--scale`.
      const flags = used.includes('push') ? { shell: {} } : wanted;
      const scale = flags.isScaled && !used.includes('export') ? { web: 2 } : {};
      const profile = has.includes('profile') ? ['tools'] : [];
      const shop = rig();
      const withFiles = async (deploy) => {
        const dir = directory(filesOf(has));
        await deploy(dir);
        rmSync(dir, { recursive: true });
      };
      const envFile = flags.hasEnvFile ? ['prod.env'] : [];
      const deploy = {
        up: () =>
          withFiles((cwd) =>
            shop.up({ cwd, env: flags.shell, profile, envFile }, { deployment: { scale } }),
          ),
        push: () => withFiles((dir) => shop.push(dir, { profiles: profile })),
        editor: () => shop.edit(),
        export: () => shop.exportAndUp(),
        again: () => shop.again(),
      };
      // Three ways start from a revision. With a changed variable, two of them replace its containers.
      shop.state.variables = stored({ ...own, VERSION: first === 'export' ? '2' : '1' });
      if (first !== 'up' && first !== 'push') await deploy[start]();
      shop.state.variables = stored({ ...own, VERSION: '2' });
      await deploy[first]();
      if (first !== 'export') expect(shop.state.plans.at(-1).steps).not.toEqual([]);
      const builds = shop.state.builds.length;
      await deploy[second]();
      const { unchanged, mounts: _, ...changes } = shop.state.plans.at(-1);
      expect(changes).toEqual({ objects: [], services: [], steps: [] });
      expect(unchanged).toContain('web');
      // A push always builds: its checkout may have other sources.
      if (second !== 'push') expect(shop.state.builds).toHaveLength(builds);
    });
    await fc.assert(law, {
      numRuns: 4,
      seed: fc.readConfigureGlobal().seed * 100 + ways.indexOf(first) * 10 + ways.indexOf(second),
    });
  },
);
