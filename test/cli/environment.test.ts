import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readSettings } from '../../src/cli/compose/settings.ts';
import { readDockerConfig } from '../../src/cli/docker-config.ts';
import { createProgressPrinter, withoutOrphans } from '../../src/cli/print/progress.ts';
import { findProject } from '../../src/deploy/read-project.ts';

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-environment-'));
  for (const [path, text] of Object.entries({
    'compose.yaml': 'services: {a: {image: busybox}}',
    '.env': 'TAG=top',
    'sub/keep': '',
    'own/.env': 'WHO=own',
    'other/compose.yaml': 'services: {a: {image: busybox}}',
    'other/.env': 'TAG=other\nWHO=$TAG-other',
    'settings/.env': 'COMPOSE_PROGRESS=json\nCOMPOSE_IGNORE_ORPHANS=true',
  })) {
    mkdirSync(join(dir, path, '..'), { recursive: true });
    writeFileSync(join(dir, path), text);
  }
});
afterAll(() => rmSync(dir, { recursive: true }));

// Expected values: Docker Compose 2.40 with the same files.
describe('.env files are read from the current and the project directory; the first one takes precedence', () => {
  test.for<
    [
      name: string,
      cwd: string,
      flags: Parameters<typeof findProject>[1],
      env: Record<string, string>,
      TAG: string | undefined,
      WHO: string | undefined,
    ]
  >([
    ['in the project directory', '.', {}, {}, 'top', undefined],
    ['below it, without another one', 'sub', {}, {}, 'top', undefined],
    ['below it, with another one', 'own', {}, {}, 'top', 'own'],
    [
      'a compose file by flag: only next to the file',
      '.',
      { file: ['other/compose.yaml'] },
      {},
      'other',
      'other-other',
    ],
    [
      'a compose file by variable: both',
      '.',
      {},
      { COMPOSE_FILE: 'other/compose.yaml' },
      'top',
      'top-other',
    ],
    ['a directory by flag: only there', '.', { projectDirectory: 'other' }, {}, 'other', 'other-other'],
    ['env files by flag: only these', 'sub', { envFile: ['../own/.env'] }, {}, undefined, 'own'],
    [
      'env files by variable: only these',
      'sub',
      {},
      { COMPOSE_ENV_FILES: '../own/.env' },
      undefined,
      'own',
    ],
    ['switched off', 'sub', {}, { COMPOSE_DISABLE_ENV_FILE: '1' }, undefined, undefined],
    ['the process wins', 'sub', {}, { TAG: 'process' }, 'process', undefined],
  ])('%s', ([, cwd, flags, env, tag, who]) => {
    const { environment } = findProject({ cwd: join(dir, cwd), env }, flags).input;
    expect([environment.get('TAG'), environment.get('WHO')]).toEqual([tag, who]);
  });
});

describe('COMPOSE_… variables replace missing flags', () => {
  const settings = (
    env: Record<string, string>,
    cwd = 'sub',
    command = 'up',
  ): ReturnType<typeof readSettings> => readSettings({ cwd: join(dir, cwd), env }, {}, command);
  test('from the process first, then from .env', () => {
    expect(settings({}, 'settings').settings).toMatchObject({
      progress: 'json',
      areOrphansIgnored: true,
      areOrphansRemoved: false,
    });
    expect(
      settings(
        {
          COMPOSE_PROGRESS: 'plain',
          COMPOSE_IGNORE_ORPHANS: '',
          COMPOSE_REMOVE_ORPHANS: 'TRUE',
          COMPOSE_STATUS_STDOUT: '1',
          COMPOSE_ANSI: 'never',
        },
        'settings',
      ).settings,
    ).toEqual({
      progress: 'plain',
      ansi: 'never',
      isStatusOnStdout: true,
      areOrphansIgnored: false,
      areOrphansRemoved: true,
    });
    expect(
      readSettings({ cwd: dir, env: { COMPOSE_PROGRESS: 'plain' } }, { progress: 'quiet' }, 'up')
        .settings.progress,
    ).toBe('quiet');
  });
  test.for([
    ['down', true],
    ['run', false],
    ['scale', false],
    ['watch', false],
  ] as const)('COMPOSE_REMOVE_ORPHANS applies to %s: %s', ([command, areOrphansRemoved]) => {
    const found = settings({ COMPOSE_REMOVE_ORPHANS: '1' }, 'sub', command);
    expect(found.settings).toMatchObject({ areOrphansRemoved });
  });
  test.for([
    ['COMPOSE_PROGRESS', 'loud', 'CLI_USAGE'],
    ['COMPOSE_ANSI', 'perhaps', 'CLI_USAGE'],
    ['COMPOSE_PARALLEL_LIMIT', 'many', 'CLI_USAGE'],
  ] as const)('%s=%s is refused', ([name, value, code]) => {
    expect(() => settings({ [name]: value })).toThrow(
      expect.objectContaining({ code, message: expect.stringContaining(name) }),
    );
  });
  test.for([
    ['COMPOSE_CONVERT_WINDOWS_PATHS', '1'],
    ['COMPOSE_HTTP_TIMEOUT', '120'],
    ['COMPOSE_MENU', '1'],
  ] as const)('of %s=%s is said that it changes nothing', ([name, value]) => {
    expect(settings({ [name]: value }).findings).toMatchObject([
      { severity: 'warning', code: 'CLI_VARIABLE_UNHEEDED', message: expect.stringContaining(name) },
    ]);
  });
  test("commands that only inspect or stop don't warn about them", () => {
    for (const command of ['ps', 'logs', 'stop', 'down'])
      expect(settings({ COMPOSE_HTTP_TIMEOUT: '120' }, 'sub', command).findings).toEqual([]);
  });
  test.for([
    ['COMPOSE_PARALLEL_LIMIT', '-1'],
    ['COMPOSE_COMPATIBILITY', 'false'],
    ['COMPOSE_MENU', 'false'],
    ['COMPOSE_EXPERIMENTAL', '0'],
  ] as const)('%s=%s is what is done anyway', ([name, value]) => {
    expect(settings({ [name]: value }).findings).toEqual([]);
  });
});

test('COMPOSE_IGNORE_ORPHANS only suppresses the warning about orphans', () => {
  let text = '';
  const printer = withoutOrphans(
    createProgressPrinter({
      mode: 'plain',
      out: {
        write: (one) => void (text += String(one)),
        isTty: false,
        columns: () => 80,
        rows: () => 24,
      },
      title: 'up',
      isColoured: false,
      nowMs: () => 0,
      isDryRun: false,
    }),
  );
  for (const code of ['CLUSTER_ORPHANS', 'CLUSTER_KEY_UNHEEDED'])
    printer.event({ kind: 'warning', code, message: 'x' });
  expect(text).toBe('WARN CLUSTER_KEY_UNHEEDED: x\n');
});

describe("Docker's configuration", () => {
  const withConfig = (config: unknown): string => {
    const folder = mkdtempSync(join(dir, 'docker-'));
    writeFileSync(
      join(folder, 'config.json'),
      typeof config === 'string' ? config : JSON.stringify(config),
    );
    return folder;
  };

  test("Docker's proxies are set in upper and lower case", () => {
    const folder = withConfig({
      proxies: {
        default: { httpProxy: 'http://proxy:3128', noProxy: 'localhost,.lan', ftpProxy: '' },
        'tcp://other': { httpProxy: 'http://no:1' },
      },
    });
    expect(readDockerConfig({ DOCKER_CONFIG: folder }).proxyVariables).toEqual({
      HTTP_PROXY: 'http://proxy:3128',
      http_proxy: 'http://proxy:3128',
      NO_PROXY: 'localhost,.lan',
      no_proxy: 'localhost,.lan',
    });
    expect(readDockerConfig({ HOME: join(folder, 'none') })).toEqual({
      currentContext: null,
      loginServers: [],
      proxyVariables: {},
    });
  });
});
