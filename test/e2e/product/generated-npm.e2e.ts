import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// A generated build on an image of Node.js that has npm 12.
let world: World, addonDir: string;
useWorld((made) => void (world = made), 180_000);

const slow = { timeoutMs: 180_000 };
const env = { ...process.env, npm_config_prefer_offline: 'true', npm_config_update_notifier: 'false' };
const host = (script: string, cwd: string) => execFileSync('sh', ['-ec', script], { cwd, env });

beforeAll(async () => {
  await needDebian('gcc=gcc');
  const base = world.project({
    Dockerfile:
      'FROM node:26\nRUN rm -r /usr/local/lib/node_modules/npm\nCOPY package /usr/local/lib/node_modules/npm',
  });
  host('npm pack --silent npm@12; tar -xf npm-*.tgz', base);
  await world.ok(['build', '-t', 'with-npm-12', base], slow);
  // The image has no compiler. So the install script puts a compiled module in place, as prebuild-install does.
  const scripts = { install: 'cp prebuilt addon.node' };
  addonDir = world.project({
    'package.json': JSON.stringify({ name: 'addon', version: '1.0.0', main: 'addon.node', scripts }),
    'addon.c': 'void *napi_register_module_v1(void *env, void *exports) { return exports; }',
  });
  host('gcc -shared -fPIC -nostdlib -o prebuilt addon.c; npm pack --silent', addonDir);
}, 300_000);

test.for([
  { name: 'package-lock.json', lock: 'package-lock.json', more: {}, isBuilt: true },
  { name: 'npm-shrinkwrap.json', lock: 'npm-shrinkwrap.json', more: {}, isBuilt: true },
  { name: 'a ban on its script', lock: 'package-lock.json', more: { allowScripts: {} }, isBuilt: false },
])(
  'with $name, a native module is built: $isBuilt',
  { timeout: 300_000 },
  async ({ lock, more, isBuilt }) => {
    const dependencies = { addon: 'file:addon-1.0.0.tgz' };
    const cwd = world.project({
      'package.json': JSON.stringify({ scripts: { start: 'node main.js' }, dependencies, ...more }),
      '.npmrc': 'offline=true\naudit=false\n',
      'main.js': "require('addon');",
    });
    host(
      `cp ${addonDir}/*.tgz .; npm install --silent --package-lock-only; mv package-lock.json a; mv a ${lock}`,
      cwd,
    );
    await world.ok(['init'], { cwd });
    const file = join(cwd, 'Dockerfile');
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(/^FROM node:\S+/gm, 'FROM with-npm-12'));
    await world.ok(['build', '-t', 'app', cwd], slow);
    const { code, stderr } = await world.run(['run', '--rm', 'app']);
    expect({ code, stderr }).toEqual(
      isBuilt ? { code: 0, stderr: '' } : { code: 1, stderr: expect.stringContaining('addon.node') },
    );
    const { stdout } = await world.ok(['run', '--rm', 'app', 'npm', '-v']);
    expect(stdout).toMatch(/^12\./);
  },
);
