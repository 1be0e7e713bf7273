import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readList } from '../../build/replace-build.ts';
import { root } from './rooms.ts';

const dist = join(root, 'dist');

function runScript(script: string): unknown {
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', script], {
    cwd: dist,
    encoding: 'utf8',
  });
  expect(stderr).toBe('');
  return JSON.parse(stdout);
}

const chunks = (readList(dist) ?? []).filter((one) => one.startsWith('command/'));
const main = readFileSync(join(dist, 'command.txt'), 'utf8');

/** The chunks and the modules of Node that are loaded with the chunk that defines a command. */
function loadedWith(name: string): unknown {
  const chunk = chunks.find((one) =>
    new RegExp(`\\b${name}Command:|exports\\.${name}Command\\b`).test(
      readFileSync(join(dist, one), 'utf8'),
    ),
  );
  if (chunk === undefined) throw new Error(`no chunk defines ${name}: run make build`);
  return loadedWithChunk(chunk);
}

function loadedWithChunk(chunk: string | undefined): unknown {
  return runScript(`
    const before = new Set(process.moduleLoadList);
    require('./${chunk}');
    console.log(JSON.stringify([
      ...Object.keys(require.cache).map((path) => path.split('/').at(-1).replace(/-[\\w-]{8}\\.cjs$/, '')),
      ...process.moduleLoadList.filter((one) => !before.has(one)),
    ]))`);
}

// The startup time of a short command depends on how much code is loaded.
test.for(['build', 'ps', 'images', 'logs', 'rm', 'info', 'version', 'run', 'service', 'secret'])(
  '`%s` loads neither the compose file parser nor the slow modules of Node',
  (name) => {
    const loaded = loadedWith(name);
    expect(loaded).toContain('common');
    for (const slow of [
      'project',
      'project-files',
      'NativeModule zlib',
      'NativeModule internal/crypto/hash',
    ])
      expect(loaded, 'import it on demand, or see `groups` in build/bundle.ts').not.toContain(slow);
  },
);

test.for(['run-build', 'diagnostics'])(
  '%s, which `build` needs, does not load the compose file parser',
  (name) => {
    expect(loadedWithChunk(chunks.find((one) => one.startsWith(`command/${name}-`)))).not.toContain(
      'project',
    );
  },
);

test('every chunk of the command can be the first that is loaded', () => {
  const loaded = runScript(`
    const chunks = ${JSON.stringify(chunks.filter((one) => one !== main))};
    for (const chunk of chunks) {
      for (const path of Object.keys(require.cache)) if (!path.includes('/project-')) delete require.cache[path];
      require('./' + chunk);
    }
    console.log(chunks.length)`);
  expect(loaded).toBeGreaterThan(50);
});

const daemon = readFileSync(join(dist, 'daemon.js'), 'utf8');
const parts = (readList(dist) ?? []).filter((one) => one.startsWith('chunks/'));

// The memory of a node depends on how much code is loaded.
test.for([
  ['the manager', 'createManager'],
  ['the list of problems', 'findProblems'],
  ['notifications', 'dueDeliveries'],
  ['nodemailer', 'createTransport'],
  ['the store', 'openStore'],
  ['the store in etcd', 'openEtcdStore'],
  ['the sessions of other nodes', 'managerEnd'],
  ["Docker's API", 'createDockerServer'],
])('the daemon loads %s on demand', ([, name]) => {
  const hasIt = (code: string): boolean => code.includes(`function ${name}(`);
  const holders = parts.filter((one) => hasIt(readFileSync(join(dist, one), 'utf8')));
  expect(holders).toHaveLength(1);
  expect(daemon.slice(0, daemon.indexOf('function '))).not.toContain(holders[0]);
});

/** Node's modules that are loaded with the daemon and these chunks. */
function loadedWithDaemon(files: readonly string[]): string {
  const script = `
    for (const file of ${JSON.stringify(['daemon.js', ...files])}) require('./' + file);
    console.error(process.moduleLoadList.join());`;
  const { stderr, status } = spawnSync(process.execPath, ['-e', script, 'daemon.js', '--help'], {
    cwd: dist,
    encoding: 'utf8',
  });
  expect(status, stderr).toBe(0);
  return stderr;
}

test('the start of the daemon does not load `fetch`', () => {
  const loaded = loadedWithDaemon([]);
  expect(loaded).toContain('NativeModule https');
  expect(loaded).not.toContain('undici');
});

test('every chunk of the daemon can be loaded', () => {
  expect(loadedWithDaemon(parts)).toContain('NativeModule http2');
});

test('V8 can keep the daemon with one byte for each character', () => {
  expect(/[^\0-\xff].{0,80}/u.exec(daemon)?.[0]).toBeUndefined();
});
