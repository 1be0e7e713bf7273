import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { makeTar } from '../../engine/image/tar-maker.ts';
import type { OwnImages } from '../product/own-images.ts';
import { useOwnImages, useWorld } from '../product/use-world.ts';
import { eventually, type World } from '../product/world.ts';
import { hasMicromamba, noMicromamba } from '../programs.ts';
import { flawsOf, press, noBrowser, skipsBrowser, startBrowser, visit } from '../ui/browser.ts';
import {
  jqAdvisory,
  lodashAdvisory,
  makeKeyPair,
  packageFiles,
  packageLayer,
  type Scanners,
  scannersIn,
  supplyChainPrograms,
} from './supply-chain.ts';

// The tests build on each other.
let world: World;
let images: OwnImages;
let scanners: Scanners;
let [vulnerable, fixed, dir] = ['', '', ''];
useWorld((made) => (world = made));
useOwnImages((made) => (images = made));

beforeAll(async () => {
  if (!hasMicromamba) return;
  scanners = await scannersIn(world.dir);
  const config = { Cmd: ['sleep', '600'] };
  vulnerable = images.make('team/app', { tag: '1', config, more: [packageLayer()] });
  const upgrade = packageLayer({ lodash: '4.17.21', jq: '1.6-2.1+deb12u1' });
  fixed = images.make('team/app', { tag: '2', config, more: [packageLayer(), upgrade] });
  dir = world.project({
    'compose.yaml': `
name: shop
services:
  web: { image: "\${IMAGE:-${vulnerable}}", network_mode: none, stop_grace_period: 0s }
  worker: { image: "${fixed}", network_mode: none, stop_grace_period: 0s }
`,
  });
  // The programs note each of their runs.
  const [bin, real] = [join(world.dir, 'bin'), await supplyChainPrograms()];
  mkdirSync(bin);
  for (const name of ['syft', 'grype']) {
    const script = `#!/bin/sh\necho ${name} >> ${world.dir}/runs\nexec ${real}/${name} "$@"\n`;
    writeFileSync(join(world.dir, name), script, { mode: 0o755 });
  }
  for (const [name, value] of Object.entries(scanners.env)) world.setEnv(name, value);
  world.setEnv('PATH', `${bin}:${process.env['PATH']}`);
  await world.killDaemon();
}, 300_000);
beforeEach(({ skip }) => skip(!hasMicromamba, noMicromamba));

const run = (...args: string[]) => world.run(args, { cwd: dir });
const runs = (): string => readFileSync(join(world.dir, 'runs'), 'utf8');

test('a missing program is named with the command that installs it', async () => {
  const warned = await world.ok([
    'image',
    'policy',
    'set',
    `${images.registry.host}/*`,
    '--fail-on',
    'critical',
  ]);
  expect(warned.stderr).toContain('syft is not installed');
  for (const name of ['syft', 'grype']) {
    const { code, stderr } = await run('scan', vulnerable);
    expect(code).toBe(1);
    expect(stderr).toMatch(new RegExp(`${name} is not installed.*/${name} \\| sudo sh`, 's'));
    symlinkSync(join(world.dir, name), join(world.dir, 'bin', name));
  }
});

test('without a current database, nothing is clean and nothing passes the gate', async () => {
  for (const problem of ['is missing', 'is outdated (6 days old)']) {
    for (const args of [
      ['scan', fixed],
      ['scan', '--cve', 'CVE-2021-23337'],
      ['compose', 'up', '-d'],
    ])
      expect(await run(...args)).toMatchObject({
        code: 1,
        stdout: '',
        stderr: expect.stringContaining(problem),
      });
    await scanners.setDatabase({ ageMs: problem === 'is missing' ? 6.1 * 86_400_000 : 0 });
  }
});

test('a scan names package, severity and fix, and --fail-on sets the exit code', async () => {
  const { code, stdout } = await run('scan', vulnerable);
  expect(code).toBe(0);
  expect(stdout.split('\n').map((line) => line.split(/ {3,}/))).toEqual([
    [expect.stringContaining(`${vulnerable}: 1 high, 1 medium in `)],
    ['PACKAGE', 'INSTALLED', 'FIXED IN', 'TYPE', 'VULNERABILITY', 'SEVERITY'],
    ['lodash', '4.17.20', '4.17.21', 'npm', 'GHSA-35jh-r3h4-6jhm, CVE-2021-23337', 'high'],
    ['jq', '1.6-2.1', '1.6-2.1+deb12u1', 'deb', 'CVE-2025-48060', 'medium'],
    [''],
  ]);
  const before = runs();
  expect((await run('scan', '--fail-on', 'high', vulnerable)).code).toBe(2);
  expect((await run('scan', '--fail-on', 'critical', vulnerable)).code).toBe(0);
  expect(runs()).toBe(before);
  expect(await run('scan', '--fail-on', 'low', fixed)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('no known vulnerabilities'),
  });
});

test('compose scan prints JSON and SARIF, and fails if an image is missing', async () => {
  expect(JSON.parse((await run('compose', 'scan', '--format', 'json')).stdout)).toMatchObject([
    {
      image: vulnerable,
      users: [{ name: 'web' }],
      report: { findings: [{ package: 'lodash' }, { package: 'jq' }] },
    },
    { image: fixed, users: [{ name: 'worker' }], report: { findings: [] } },
  ]);
  const sarif = await run('compose', 'scan', '--format', 'sarif', '--fail-on', 'medium');
  expect(sarif.code).toBe(2);
  const [{ results, tool }] = JSON.parse(sarif.stdout).runs;
  expect(results).toMatchObject([
    {
      ruleId: tool.driver.rules[0].id,
      level: 'error',
      message: { text: expect.stringContaining('fixed in 4.17.21') },
    },
    { ruleId: 'CVE-2025-48060-jq', level: 'warning' },
  ]);
  const missing = await world.run(['compose', 'scan'], { cwd: dir, env: { IMAGE: `${vulnerable}0` } });
  expect(missing).toMatchObject({ code: 1, stderr: expect.stringContaining('was not scanned') });
});

test('an SBOM lists the packages of the image, and none that its links name on the host', async () => {
  const host = world.project(packageFiles({ lodash: '1.0.0' }));
  const links = makeTar([
    { name: 'absolute', type: '2', link: host },
    { name: 'relative', type: '2', link: `${'../'.repeat(20)}${host}` },
  ]);
  const name = images.make('linked', { more: [packageLayer(), links] });
  const spdx = JSON.parse((await world.ok(['image', 'sbom', name])).stdout);
  expect(spdx).toMatchObject({ spdxVersion: 'SPDX-2.3', name });
  expect(spdx.packages.filter((one: { name: string }) => one.name === 'lodash')).toMatchObject([
    { versionInfo: '4.17.20' },
  ]);
  const cyclonedx = JSON.parse(
    (await world.ok(['image', 'sbom', '--format', 'cyclonedx', name])).stdout,
  );
  expect(cyclonedx.components).toContainEqual(
    expect.objectContaining({ purl: 'pkg:npm/lodash@4.17.20' }),
  );
});

test('the gate refuses a vulnerable image, except while it has an exception', async () => {
  await world.ok(['image', 'policy', 'set', `${images.registry.host}/*`, '--fail-on', 'high']);
  const before = runs();
  const refused = await run('compose', 'up', '-d');
  expect(refused.stderr).toMatch(/compose\.yaml:4:.*\(high\) in lodash 4\.17\.20, fixed in 4\.17\.21/s);
  expect((await run('ps', '-aq')).stdout).toBe('');
  expect((await run('image', 'policy', 'allow', 'CVE-2021-23337')).stderr).toContain('--expires takes');
  await world.ok([
    'image',
    'policy',
    'allow',
    'CVE-2021-23337',
    '--expires',
    '1d',
    '--reason',
    'not called',
  ]);
  await world.ok(['compose', 'up', '-d'], { cwd: dir });
  expect(await run('scan', '--fail-on', 'high', vulnerable)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('high (allowed until'),
  });
  expect(runs()).toBe(before);
  // The time must not be over when the daemon gets it.
  await eventually(
    () => run('image', 'policy', 'allow', 'CVE-2021-23337', '--expires', '2s'),
    ({ code }) => code === 0,
  );
  await eventually(
    () => run('image', 'policy', 'ls'),
    ({ stdout }) => stdout.includes('(expired)'),
  );
  expect((await run('compose', 'up', '-d')).stderr).toContain('DAEMON_IMAGE_VULNERABLE');
});

test("a deployer neither changes the policy nor sees another project's vulnerabilities", async () => {
  const created = await world.ok([
    'user',
    'create',
    '-q',
    'blogger',
    '--role',
    'deployer',
    '--project',
    'blog',
  ]);
  const env = { FLOTILLA_ACCESS_TOKEN: created.stdout.trim() };
  const allowed = await world.run(['image', 'policy', 'allow', 'CVE-2021-23337', '--expires', '1d'], {
    env,
  });
  expect(allowed.stderr).toContain('DAEMON_NOT_PERMITTED');
  expect((await world.ok(['scan', '--running', '--format', 'json'], { env })).stdout).toBe('[]\n');
  expect((await world.ok(['scan', vulnerable], { env })).stdout).toContain('lodash');
  expect((await run('audit', '--outcome', 'refused')).stdout).toContain('has vulnerabilities');
});

test('a new database finds the running services with a new vulnerability, without cataloguing again', async () => {
  expect((await run('scan', '--cve', 'cve-2021-23337')).stdout).toMatch(
    /^SERVICE.*\nshop_web .*lodash.*\n$/,
  );
  expect((await run('scan', '--cve', 'CVE-2030-0001')).stdout).toContain(
    'was not found in any running service',
  );
  expect((await run('scan', '--cve', 'CVE-2030')).stderr).toContain('is not the ID of a vulnerability');
  const unfixed = { ...jqAdvisory, id: 'CVE-2030-0001', severity: 'critical', fixedIn: null };
  await scanners.setDatabase({ advisories: [lodashAdvisory, unfixed] });
  const before = runs();
  const found = await run('scan', '--cve', 'CVE-2030-0001', '--fail-on', 'critical');
  expect(found).toMatchObject({
    code: 2,
    stdout: expect.stringMatching(/shop_web .*no fix.*\nshop_worker /),
  });
  expect((await run('scan', '--running', '--only-fixed', '--fail-on', 'critical')).code).toBe(0);
  expect(runs().slice(before.length)).not.toContain('syft');
});

test('the web UI marks signed and vulnerable images, and lists the findings', async ({ skip }) => {
  skip(skipsBrowser, noBrowser);
  const { key, pub } = makeKeyPair(world.dir, 'team');
  await world.ok(['image', 'sign', '--key', key, vulnerable]);
  await world.ok([
    'image',
    'policy',
    'set',
    `${images.registry.host}/*`,
    '--key',
    pub,
    '--fail-on',
    'none',
  ]);
  await world.ok(['run', '--rm', vulnerable, 'true']);
  const browser = await startBrowser();
  try {
    const { page } = await visit(browser, (await world.ok(['ui', '--no-open'])).stdout.trim());
    await press(page, 'Images');
    const row = (name: string) => page.getByRole('row').filter({ hasText: name });
    await row('team/app:1').getByText('Signed').waitFor();
    await row('team/app:1').getByText('1 critical').waitFor();
    await row('team/app:2').getByText('Not verified').waitFor();
    await page.getByRole('button', { name: `Scan ${vulnerable}` }).click();
    await page.getByRole('dialog').getByText('4.17.21').waitFor();
    expect(await flawsOf(page, 'image-scan')).toEqual([]);
  } finally {
    await browser.close();
  }
}, 400_000);
