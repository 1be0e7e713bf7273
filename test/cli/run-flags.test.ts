import { Command } from 'commander';
import { describe, expect, test } from 'vitest';
import { detachKeys } from '../../src/cli/detach-keys.ts';
import { declareContainerFlags } from '../../src/cli/run/container-flags.ts';
import { wantedVolume } from '../../src/cli/run/mount-flag.ts';
import { serviceOfFlags } from '../../src/cli/run/service-of-flags.ts';
import type { Service } from '../../src/model/project.ts';

const context = { env: { HOME: '/nowhere', PASSED: 'yes' }, cwd: '/here' };

function parse(...args: readonly string[]): Readonly<Record<string, unknown>> {
  const command = new Command().exitOverride().argument('[image]');
  declareContainerFlags(command);
  return command.parse([...args], { from: 'user' }).opts();
}
const serviceOf = (...args: readonly string[]): Service =>
  serviceOfFlags(['busybox'], parse(...args), context);

describe('the flags of `run` become a service definition', () => {
  const rows: readonly (readonly [readonly string[], Partial<Service>])[] = [
    [[], { networks: { bridge: { priority: 1 } }, pull_policy: 'missing', command: null }],
    [['--use-api-socket'], { use_api_socket: true }],
    [
      ['-e', 'A=b=c', '-e', 'PASSED', '-e', 'UNSET'],
      { environment: { A: 'b=c', PASSED: 'yes', UNSET: null } },
    ],
    [
      ['-p', '127.0.0.1:8080:80'],
      {
        ports: [
          {
            mode: 'ingress',
            host_ip: '127.0.0.1',
            target: 80,
            published: '8080',
            protocol: 'tcp',
          },
        ],
      },
    ],
    [
      [
        '--network',
        'front',
        '--network',
        'name=back,alias=db',
        '--network-alias',
        'web',
        '--ip',
        '10.0.0.9',
      ],
      {
        networks: {
          front: { aliases: ['web'], ipv4_address: '10.0.0.9', priority: 2 },
          back: { aliases: ['db'], priority: 1 },
        },
      },
    ],
    [['--network', 'host'], { network_mode: 'host' }],
    [['--entrypoint', '/bin/sh', '-m', '64m', '--cpus', '1.5'], { entrypoint: ['/bin/sh'], cpus: 1.5 }],
    [['-m', '64m', '--memory-swap', '-1'], { mem_limit: '67108864', memswap_limit: '-1' }],
    [['--no-healthcheck'], { healthcheck: { disable: true } }],
    [
      ['--health-cmd', 'true', '--health-retries', '2'],
      { healthcheck: { test: ['CMD-SHELL', 'true'], retries: 2 } },
    ],
    [
      ['--stop-timeout', '3', '--ulimit', 'nofile=5:9'],
      { stop_grace_period: '3s', ulimits: { nofile: { soft: 5, hard: 9 } } },
    ],
  ];
  test.for(rows)('%o', ([args, fields]) => {
    expect(serviceOf(...args)).toMatchObject(fields);
  });

  test.for([
    ['readonly', true],
    ['readonly=TRUE', true],
    ['ro=t', true],
    ['readonly=0', undefined],
  ] as const)('a mount with %s', ([field, isReadOnly]) => {
    const service = serviceOf('--mount', `type=bind,src=/a,dst=/b,${field}`);
    expect(service.volumes?.[0]?.read_only).toBe(isReadOnly);
  });

  test("host paths are relative to the caller's directory; with --mount they must exist", () => {
    const service = serviceOf(
      ...['-v', './a:/b:ro', '-v', 'data:/d', '--mount', 'type=bind,src=x,dst=/x,readonly'],
      ...['--mount', 'type=tmpfs,target=/t,tmpfs-size=1m'],
    );
    expect(service.volumes).toMatchObject([
      { type: 'bind', source: '/here/./a', target: '/b', read_only: true },
      { type: 'volume', source: 'data', target: '/d' },
      {
        type: 'bind',
        source: '/here/x',
        target: '/x',
        read_only: true,
        bind: { create_host_path: false },
      },
      { type: 'tmpfs', target: '/t', tmpfs: { size: '1048576' } },
    ]);
  });

  test.for([
    [['-v', 'a:b'], '--volume a:b: the path in the container must be absolute'],
    [['--mount', 'type=bind,src=/a'], 'the target is missing'],
    [['--mount', 'type=bind,src=/a,dst=/b,readonly=yes'], 'readonly takes true or false, not "yes"'],
    [['--mount', 'type=bind,src=/a,dst=/b,colour=red'], '"colour" is not supported for type bind'],
    [['--mount', 'type=bind,src=/a,dst=/b,volume-label=a'], '"volume-label" is not supported'],
    [['--network', 'host', '--network', 'front'], "--network host can't be combined"],
    [['--pull', 'often'], '--pull takes always, missing or never'],
    [['-p', 'x:y'], '--publish x:y'],
  ] as const)('refuses %o', ([args, message]) => {
    expect(() => serviceOf(...args)).toThrow(message);
  });
});

describe('the detach keys', () => {
  const pass = (keys: string, ...typed: readonly string[]): (string | null)[] => {
    const matcher = detachKeys(keys);
    return typed.map((text) => {
      const passed = matcher.pass(Buffer.from(text));
      return passed === null ? null : Buffer.from(passed).toString();
    });
  };

  test('are held back until the sequence is complete or interrupted', () => {
    expect(pass('ctrl-p,ctrl-q', 'a', '\x10', '\x11')).toEqual(['a', '', null]);
    expect(pass('ctrl-p,ctrl-q', '\x10', 'b')).toEqual(['', '\x10b']);
    expect(pass('ctrl-p,ctrl-q', '\x10', '\x10\x11')).toEqual(['', null]);
    expect(pass('', '\x10\x11')).toEqual(['\x10\x11']);
  });

  test('must be valid keys', () => {
    expect(() => detachKeys('ctrl-p,shift')).toThrow('--detach-keys takes keys');
  });
});

test.for([
  ['all', { count: -1 }],
  ['driver=nvidia', { driver: 'nvidia', count: 1 }],
  ['"device=0,2"', { device_ids: ['0', '2'] }],
] as const)('--gpus %s', ([value, request]) => {
  expect(serviceOf(`--gpus=${value}`).gpus).toEqual([request]);
});

test('a volume with options needs a name', () => {
  expect(wantedVolume('dst=/a,volume-driver=local')).toEqual([]);
  expect(() => wantedVolume('dst=/a,volume-opt=type=tmpfs')).toThrow('name the volume');
});
