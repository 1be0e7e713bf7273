import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const flotilla = join(import.meta.dirname, '../../bin/flotilla');

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-hostile-files-'));
  spawnSync('mkfifo', [join(dir, 'pipe')]);
});
afterAll(() => rmSync(dir, { recursive: true }));

type Ran = { readonly code: number | null; readonly stdout: string; readonly stderr: string };

// `up` asks the daemon for the application's variables before it reads the files. This one has none.
const emptyDaemon = `require('node:http')
  .createServer(({ url }, response) => response.end(url === '/v1/ping' ? '"pong"' : '{}'))
  .listen(process.argv[1], () => console.log('ready'))`;
beforeAll(async () => {
  const daemon = spawn(process.execPath, ['-e', emptyDaemon, join(dir, 'flotilla.sock')]);
  await once(daemon.stdout, 'data');
  return () => void daemon.kill();
});

/**
 * Runs the built command. Reading a file without a limit would end in a crash, and an endless one in a
 * timeout.
 */
function bash(script: string): Ran {
  const { status, stdout, stderr } = spawnSync('bash', ['-c', script], {
    cwd: dir,
    encoding: 'utf8',
    timeout: 20_000,
    env: {
      PATH: process.env['PATH'],
      HOME: dir,
      FLOTILLA: flotilla,
      FLOTILLA_RUN: dir,
      FLOTILLA_ROOT: join(dir, 'root'),
      NODE_OPTIONS: '--max-old-space-size=256',
    },
  });
  return { code: status, stdout, stderr };
}

const service = (more: string): string => `services: {s: {image: busybox${more}}}\n`;

describe('device files and pipes in a project are rejected, whatever refers to them', () => {
  test.for([
    ['include', `include: [/dev/zero]\n${service('')}`],
    ['the env file of an include', `include: [{path: other.yaml, env_file: /dev/zero}]\n${service('')}`],
    ['env_file, endless', service(', env_file: [/dev/zero]')],
    ['env_file, a pipe', service(', env_file: [pipe]')],
    ['label_file', service(', label_file: [/dev/zero]')],
    ['extends', service(', extends: {file: /dev/zero, service: s}')],
  ] as const)('%s', ([, text]) => {
    writeFileSync(join(dir, 'other.yaml'), service(''));
    writeFileSync(join(dir, 'compose.yaml'), text);
    expect(bash('$FLOTILLA compose config -q')).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/it is a (device|pipe), not a regular file/),
    });
  });

  test.for([
    ['a secret, endless', 'secrets', '/dev/zero', 'it is a device, not a regular file'],
    ['a config, a pipe', 'configs', 'pipe', 'it is a pipe, not a regular file'],
    ['a config, too large', 'configs', 'large', 'is larger than 1024000 bytes'],
  ] as const)('%s', ([, kind, path, reason]) => {
    writeFileSync(join(dir, 'large'), 'x'.repeat(1_024_001));
    writeFileSync(
      join(dir, 'compose.yaml'),
      `${service(`, ${kind}: [a]`)}${kind}: {a: {file: ${path}}}\n`,
    );
    expect(bash('$FLOTILLA compose up -d')).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining(reason),
    });
  });

  test.for(['.env', 'compose.yaml'])('%s as a symbolic link', (name) => {
    writeFileSync(join(dir, 'compose.yaml'), service(''));
    const ran = bash(
      `ln -sf /dev/zero ${name}; $FLOTILLA compose config -q; code=$?; rm ${name}; exit $code`,
    );
    expect(ran).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('it is a device, not a regular file'),
    });
  });
});

describe('paths that the user types can be pipes', () => {
  beforeAll(() => writeFileSync(join(dir, 'compose.yaml'), service(', environment: {TAG: "${TAG}"}')));

  test('for compose files and env files', () => {
    const ran = bash('$FLOTILLA compose --env-file <(echo TAG=one) -f <(cat compose.yaml) config');
    expect(ran).toEqual({ code: 0, stdout: expect.stringContaining('TAG: one'), stderr: '' });
  });

  test('with the same size limit as standard input', () => {
    for (const flags of ['-f /dev/zero', '-f - </dev/zero', '--env-file /dev/zero']) {
      expect(
        bash(
          `$FLOTILLA compose ${flags.replace('<', 'config -q <')} ${flags.includes('<') ? '' : 'config -q'}`,
        ),
        flags,
      ).toEqual({
        code: 1,
        stdout: '',
        stderr: expect.stringContaining('is larger than 2097152 bytes'),
      });
    }
  });

  test('/dev/null is an empty env file', () => {
    expect(bash('$FLOTILLA compose --env-file /dev/null config')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('TAG: ""'),
    });
  });
});
