import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { checkout, ok } from './packages.ts';

// With the machine's own Node.js. npm downloads the dependencies, or has them in its cache.
const dir = mkdtempSync(join(tmpdir(), 'npm-'));
const PATH = (process.env['PATH'] ?? '')
  .split(':')
  .filter((one) => !one.includes('node_modules'))
  .join(':');
const env = {
  ...process.env,
  PATH,
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_update_notifier: 'false',
};
const host = (script: string, cwd: string): Promise<unknown> =>
  promisify(execFile)('sh', ['-ec', script], { cwd, env });
let lab: Lab;

beforeAll(async () => {
  lab = await openLab({ nodes: 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
});
afterAll(async () => {
  await lab.close();
  rmSync(dir, { recursive: true });
});

const fromTarball = `ln -s ${checkout}/node_modules; npm pack --pack-destination ..`;
const fromGit =
  'git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm all';

const installCommandIn = (page: string) =>
  /npm install --global .*REPOSITORY_URL/.exec(readFileSync(join(checkout, page), 'utf8'))[0];
const fromReadme = `${installCommandIn('README.md').replace('REPOSITORY_URL', 'file://$PWD/../source')} --prefix "$PWD"`;

test.for(['docs/install.md', 'docs/guide/install.md'])("%s has the README's install command", (page) => {
  expect(installCommandIn(page)).toBe(installCommandIn('README.md'));
});

test.for([
  [11, 'the packed tarball, locally', fromTarball, 'npm install ../flotilla-*.tgz', 'node_modules/.bin'],
  [
    12,
    'the packed tarball, globally',
    fromTarball,
    'npm install -g --prefix "$PWD" ../flotilla-*.tgz',
    'bin',
  ],
  ...[10, 11, 12].map((major) => [
    major,
    "a git URL with the README's command",
    fromGit,
    fromReadme,
    'bin',
  ]),
] as const)(
  'npm %i installs %s, and the command runs an application without the checkout',
  { timeout: 400_000 },
  async ([major, name, publish, install, bin]) => {
    const base = join(dir, major + name.replaceAll(/\W/g, ''));
    const [source, project] = [join(base, 'source'), join(base, 'project')];
    for (const one of [source, project]) mkdirSync(one, { recursive: true });
    writeFileSync(join(project, 'package.json'), '{}');
    await host(
      `git ls-files -co --exclude-standard | tar -c --ignore-failed-read -T - | tar -x -C ${source}`,
      checkout,
    );
    await host(publish, source);
    await host(`npm install --prefix ${base}/npm npm@${major}`, base);
    await host(`PATH=${base}/npm/node_modules/.bin:$PATH; npm -v | grep ^${major}; ${install}`, project);
    rmSync(source, { recursive: true });

    const machine = lab.machines[0] as Machine;
    const compose = `${project}/${bin}/flotilla compose -f ${checkout}/examples/hello/compose.yaml`;
    expect(
      await ok(machine, `${compose} up -d --wait; curl -s --retry 9 --retry-connrefused 127.0.0.1:8081`),
    ).toContain('Hello');
    expect(await ok(machine, 'pgrep -af [d]aemon.js')).toContain(project);
    const ui = `curl -fsS "$(${project}/${bin}/flotilla ui --no-open)"`;
    expect(await ok(machine, ui)).toContain('<title>Flotilla');
    // All that `doctor --fix` and `node add` copy is there.
    await ok(
      machine,
      `"$(dirname "$(readlink -f ${project}/${bin}/flotilla)")"/../packaging/stage.sh ${base}/copy`,
    );
    expect(await ok(machine, `${base}/copy/bin/flotilla ps --format '{{.Names}}'`)).toBe('hello-web-1');
    await ok(machine, `${compose} down -t 0; ${base}/copy/packaging/take-over.sh`);
    // All installations together would take too long for the last hook.
    rmSync(base, { recursive: true });
  },
);
