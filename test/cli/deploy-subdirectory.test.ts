import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listProjects } from '../../src/api/projects.ts';
import { inspectCode } from '../../src/api/uploads.ts';
import { findLink } from '../../src/cli/application/links.ts';
import { deployCommand } from '../../src/cli/commands/deploy/deploy.ts';

const sent = vi.hoisted(() => ({ directory: '' }));
vi.mock('../../src/cli/commands/deploy/follow-run.ts', () => ({
  followRun: async (_, { upload }, onAccepted) => {
    sent.directory = upload.directory;
    await onAccepted();
    return { run: { state: 'deployed' }, urls: [], ports: [] };
  },
}));
vi.setConfig({ testTimeout: 60_000 });

const Dockerfile = 'FROM busybox\nEXPOSE 80\nCMD httpd -f';
const monorepo = {
  'back/compose.yaml': 'services: {api: {build: .}}',
  'back/Dockerfile': Dockerfile,
  'front/Dockerfile': Dockerfile,
  'front/src/a': '',
  'notes/a': '',
};

/** A repository, and a server that remembers `known` of each application. */
function checkout(files: Record<string, string>, known = {}) {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'subdirectory-')));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const top = join(home, 'mono');
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(top, path)), { recursive: true });
    writeFileSync(join(top, path), text);
  }
  execFileSync('sh', ['-c', 'git init -q && git add .'], { cwd: top });
  const env = { HOME: home, PATH: process.env['PATH'] };
  const call = async (operation) =>
    operation === inspectCode
      ? { files: [], profiles: [], ...known }
      : operation === listProjects
        ? []
        : {};
  const deploy = async (dir: string, ...flags: string[]): Promise<string> => {
    let printed = '';
    const out = { write: (text: string) => void (printed += text), columns: () => 80 };
    const context = {
      env,
      cwd: join(top, dir),
      out,
      err: out,
      messages: {},
      daemon: async () => ({ call }),
    };
    await deployCommand.run(flags, context);
    return printed;
  };
  return { top, env, deploy };
}

test.for([
  ['the top for a remembered file in it', { files: ['back/compose.yaml'] }, [], ''],
  ['the top for a remembered --dir', { options: { dir: 'back' } }, [], ''],
  ['itself if nothing is remembered', {}, [], 'back'],
  ['itself for a file that was named there', { files: ['compose.yaml'] }, [], 'back'],
  ["itself for a sibling's remembered file", { files: ['front/Dockerfile'] }, [], 'back'],
  ['itself with a new --file', { files: ['back/compose.yaml'] }, ['-f', 'compose.yaml'], 'back'],
  ['itself with a new --dir', { options: { dir: 'back' } }, ['--dir', '.'], 'back'],
] as const)('a subdirectory with a compose file sends %s', async ([, known, flags, expected]) => {
  const { top, env, deploy } = checkout(monorepo, known);
  await deploy('back', ...flags);
  expect(sent.directory).toBe(join(top, expected));
  expect(findLink({ env, cwd: join(top, 'back') })?.application).toBe('back');
  expect(findLink({ env, cwd: top })).toBeNull();
});

test.for(['front', 'front/src'])("a first deployment in %s warns of a sibling's file", async (dir) => {
  const { deploy } = checkout(monorepo);
  expect(await deploy(dir)).toMatch(/warning: .*back\/compose\.yaml.*instead, add --dir front\n/);
  expect(await deploy(dir)).not.toContain('warning');
});

test.for([
  ['the top', '.', {}, []],
  ['a directory without a project', 'notes', {}, []],
  ['a project that --dir names', 'front', {}, ['--dir', 'front']],
  ['a project beside a named file', 'front', {}, ['-f', '../back/compose.yaml']],
  ['a project below a compose file', 'front', { 'compose.yaml': 'services: {a: {build: front}}' }, []],
  ['a project that it builds', 'front', { 'back/compose.yaml': 'services: {a: {build: ../front}}' }, []],
] as const)('a first deployment in %s gets no warning', async ([, dir, more, flags]) => {
  expect(await checkout({ ...monorepo, ...more }).deploy(dir, ...flags)).not.toContain('warning');
});

test('deploy never sends the home directory, although that is a repository', async () => {
  const { top, env, deploy } = checkout(monorepo, { files: ['back/compose.yaml'] });
  env.HOME = top;
  await deploy('back');
  expect(sent.directory).toBe(join(top, 'back'));
});
