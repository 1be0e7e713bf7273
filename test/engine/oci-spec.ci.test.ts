import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { describe, expect, test } from 'vitest';
import { type ContainerSpec, unconfinedAnnotation } from '../../src/model/container-spec.ts';
import type { Controller } from '../../src/os/isolation/cgroup-controllers.ts';
import { encodeOci } from '../../src/engine/container/oci-resources.ts';
import { buildOciConfig } from '../../src/engine/container/oci-spec.ts';
import type { OciFacts } from '../../src/engine/container/oci-spec.ts';
import type { OciConfig } from '../../src/engine/container/oci-types.ts';
import { plainImage, plainSpec } from './plain-spec.ts';
import { casesRoot } from '../conformance/set.ts';

const facts: OciFacts = {
  id: 'ab'.repeat(32),
  rootfs: '/var/lib/flotilla/rootfs',
  cgroupsPath: '/flotilla/ab',
  user: { uid: 0, gid: 0, additionalGids: [], home: '/root' },
  mounts: [],
  devices: [],
  joined: {},
  machine: {
    arch: 'amd64',
    kernel: { major: 6, minor: 1 },
    lastCapability: 40,
    oomScoreAdj: 0,
    grantable: (1n << 41n) - 1n,
    hardwarePaths: ['/sys/devices/system/cpu/cpu0/thermal_throttle'],
    missingControllers: [],
    hasAppArmor: false,
    threadsMax: 30_000,
  },
};

const rich: Partial<ContainerSpec> = {
  init: true,
  hostname: 'web',
  domainname: 'example.org',
  tty: true,
  privileged: false,
  capAdd: ['NET_ADMIN'],
  capDrop: ['CHOWN'],
  noNewPrivileges: true,
  readOnlyRootfs: true,
  sysctls: { 'net.core.somaxconn': '1024' },
  ulimits: [{ name: 'nofile', soft: 1024, hard: -1 }],
  oomScoreAdj: 100,
  shmSizeBytes: 1_048_576,
  annotations: { 'run.oci.keep_original_groups': '1', 'org.example': 'x' },
  resources: {
    memoryBytes: 64 * 1024 * 1024,
    memorySwapBytes: null,
    memoryReservationBytes: null,
    nanoCpus: 500_000_000,
    cpuShares: 512,
    cpuPeriodUs: null,
    cpuQuotaUs: null,
    cpusetCpus: '0',
    cpusetMems: null,
    pidsMax: 100,
  },
  deviceCgroupRules: ['c 10:200 rwm'],
  environment: { LANG: null, APP: 'a=b' },
};

const built: readonly (readonly [string, OciConfig])[] = [
  ['a plain container', buildOciConfig(plainSpec(), plainImage, facts)],
  [
    'a container that asks for much',
    buildOciConfig(plainSpec(rich), plainImage, {
      ...facts,
      user: { uid: 1000, gid: 1001, additionalGids: [7], home: '/home/app' },
      mounts: [
        {
          kind: 'bind',
          source: '/srv/a',
          target: '/a/b',
          readOnly: true,
          isRecursive: true,
          propagation: 'rslave',
        },
        { kind: 'tmpfs', target: '/a', sizeBytes: 1024, mode: 0o1777, options: ['exec'] },
      ],
      devices: [
        {
          path: '/dev/fuse',
          type: 'c',
          major: 10,
          minor: 229,
          fileMode: 0o666,
          uid: 0,
          gid: 0,
          permissions: 'rw',
        },
      ],
    }),
  ],
  ['a privileged container', buildOciConfig(plainSpec({ privileged: true }), plainImage, facts)],
];

/** The schemas of the specification; null if they are missing. */
function schemaCheck(): ((document: unknown) => boolean) | null {
  const dir = join(casesRoot(), 'oci/runtime');
  if (!existsSync(dir)) return null;
  const ajv = new Ajv({ strict: false, validateFormats: false });
  for (const name of readdirSync(dir).filter((one) => one.endsWith('.json'))) {
    const schema: unknown = JSON.parse(readFileSync(join(dir, name), 'utf8'));
    if (typeof schema === 'object' && schema !== null)
      ajv.addSchema(
        Object.fromEntries([
          ...Object.entries(schema).filter(
            ([key]) => key !== '$schema' && key !== 'id' && key !== '$id',
          ),
          ['$id', `file:///${name}`],
        ]),
        `file:///${name}`,
      );
  }
  const check = ajv.getSchema('file:///config-schema.json');
  return check === undefined ? null : (document) => check(document) === true;
}

describe('the runtime document', () => {
  const isValid = schemaCheck();
  test.skipIf(isValid === null).for(built)(
    'of %s is valid according to the specification (skipped if CASES has no oci/runtime)',
    ([, config]) => {
      expect(isValid?.(JSON.parse(JSON.stringify(config)))).toBe(true);
    },
  );

  test.skipIf(isValid === null)('the validator rejects invalid documents', () => {
    expect(isValid?.({ ociVersion: 1 })).toBe(false);
  });

  test.for(built)('for %s matches the recorded one', ([name, config]) => {
    const { seccomp, ...linux } = config.linux;
    const text = JSON.stringify(
      {
        ...config,
        linux: {
          ...linux,
          seccomp: seccomp === undefined ? 'none' : `${seccomp.syscalls.length} rules`,
        },
      },
      null,
      1,
    );
    return expect(`${text}\n`).toMatchFileSnapshot(`./golden/${name.replaceAll(' ', '-')}.json`);
  });

  test("/dev is always a tmpfs, and annotations can't control the runtime", () => {
    for (const [, config] of built) {
      expect(config.mounts.find((mount) => mount.destination === '/dev')?.type).toBe('tmpfs');
      expect(Object.keys(config.annotations).some((name) => name.startsWith('run.oci'))).toBe(false);
      expect(config.process.capabilities['inheritable']).toEqual([]);
    }
  });

  test.for<{
    readonly kernel: readonly [number, number];
    readonly submounts?: 'writable' | 'read-only';
    readonly isRecursive?: boolean;
    readonly readOnly?: boolean;
    readonly options: readonly string[] | 'ENGINE_UNSUPPORTED';
  }>([
    { kernel: [5, 11], options: ['rbind', 'ro', 'rprivate'] },
    { kernel: [5, 12], options: ['rbind', 'ro', 'rro', 'rprivate'] },
    { kernel: [6, 0], submounts: 'read-only', options: ['rbind', 'ro', 'rro', 'rprivate'] },
    { kernel: [6, 0], submounts: 'writable', options: ['rbind', 'ro', 'rprivate'] },
    { kernel: [6, 0], isRecursive: false, options: ['bind', 'ro', 'rprivate'] },
    { kernel: [6, 0], readOnly: false, options: ['rbind', 'rw', 'rprivate'] },
    { kernel: [5, 11], submounts: 'read-only', options: 'ENGINE_UNSUPPORTED' },
  ])(
    'a read-only bind mount is recursively read-only if the kernel supports it: $kernel $submounts',
    ({ kernel: [major, minor], options, ...more }) => {
      const build = (): OciConfig =>
        buildOciConfig(plainSpec(), plainImage, {
          ...facts,
          machine: { ...facts.machine, kernel: { major, minor } },
          mounts: [
            {
              kind: 'bind',
              source: '/srv',
              target: '/srv',
              readOnly: true,
              isRecursive: true,
              propagation: 'rprivate',
              ...more,
            },
          ],
        });
      if (options === 'ENGINE_UNSUPPORTED')
        expect(build).toThrowError(expect.objectContaining({ code: options }));
      else expect(build().mounts.find((one) => one.destination === '/srv')?.options).toEqual(options);
    },
  );

  test.for([
    [null, { limit: 15_000 }],
    [100, { limit: 100 }],
    [-1, undefined],
  ] as const)('a limit of %s processes', ([pidsMax, expected]) => {
    const spec = plainSpec({ resources: { ...plainSpec().resources, pidsMax } });
    expect(buildOciConfig(spec, plainImage, facts).linux.resources.pids).toEqual(expected);
  });

  test('an unlimited resource is written as the number that the kernel uses', () => {
    const spec = plainSpec({
      ulimits: [{ name: 'core', soft: 0, hard: -1 }],
      environment: { TEXT: '"hard":9007199254740991' },
    });
    const { process } = buildOciConfig(spec, plainImage, facts);
    const text = encodeOci({ rlimits: process.rlimits, env: process.env });
    expect(text).toContain('{"type":"RLIMIT_CORE","soft":0,"hard":18446744073709551615}');
    expect(text).toContain(String.raw`TEXT=\"hard\":9007199254740991`);
  });

  test.for<[string, Partial<ContainerSpec>, string]>([
    ['an empty string as the command', { command: [''], entrypoint: [] }, 'ENGINE_COMMAND_NOT_FOUND'],
    ['a capability that root does not have', { capAdd: ['LINUX_IMMUTABLE'] }, 'ENGINE_CONTAINER_SPEC'],
    ['an unknown capability', { capAdd: ['FLY'] }, 'ENGINE_CONTAINER_SPEC'],
    ['a sysctl of the host', { sysctls: { 'vm.swappiness': '1' } }, 'ENGINE_CONTAINER_SPEC'],
    [
      'a network sysctl on the network of the host',
      {
        sysctls: { 'net.core.somaxconn': '1' },
        namespaces: { ...plainSpec().namespaces, network: { kind: 'host' } },
      },
      'ENGINE_CONTAINER_SPEC',
    ],
    ['a working directory below /proc', { workingDir: '/proc/self/fd/8' }, 'ENGINE_CONTAINER_SPEC'],
    [
      'a working directory that leads to /proc',
      { workingDir: '/srv/../proc/1' },
      'ENGINE_CONTAINER_SPEC',
    ],
    ['an unknown ulimit', { ulimits: [{ name: 'wings', soft: 1, hard: 1 }] }, 'ENGINE_CONTAINER_SPEC'],
    ['soft above hard', { ulimits: [{ name: 'nofile', soft: 2, hard: 1 }] }, 'ENGINE_CONTAINER_SPEC'],
    [
      'too little memory',
      { resources: { ...plainSpec().resources, memoryBytes: 6 * 1024 * 1024 - 1 } },
      'ENGINE_CONTAINER_SPEC',
    ],
    ['an invalid device rule', { deviceCgroupRules: ['x 1:1 r'] }, 'ENGINE_CONTAINER_SPEC'],
    [
      'an invalid seccomp profile',
      { seccomp: { kind: 'profile', json: '{' } },
      'ENGINE_SECCOMP_PROFILE',
    ],
    [
      'a seccomp profile with an unknown key',
      {
        seccomp: {
          kind: 'profile',
          json: '{"defaultAction":"SCMP_ACT_ALLOW","syscalls":[],"denyAll":true}',
        },
      },
      'ENGINE_SECCOMP_PROFILE',
    ],
    ['a name of a variable with =', { environment: { 'a=b': 'c' } }, 'ENGINE_CONTAINER_SPEC'],
    ['a NUL in an argument', { command: ['a\0b'] }, 'ENGINE_CONTAINER_SPEC'],
  ])('%s is refused', ([, more, code]) => {
    const lacking = {
      ...facts,
      machine: { ...facts.machine, grantable: facts.machine.grantable & ~(1n << 9n) },
    };
    expect(() => buildOciConfig(plainSpec(more), plainImage, lacking)).toThrowError(
      expect.objectContaining({ code }),
    );
  });
});

describe('on a machine without a cgroup controller', () => {
  const limited = (limits: Partial<ContainerSpec['resources']>, missing: Controller): OciConfig =>
    buildOciConfig(plainSpec({ resources: { ...plainSpec().resources, ...limits } }), plainImage, {
      ...facts,
      machine: { ...facts.machine, missingControllers: [missing] },
    });

  test.for([
    ['memory', { memoryBytes: 1e8 }],
    ['memory', { memoryReservationBytes: 1e8 }],
    ['swap', { memoryBytes: 1e8, memorySwapBytes: 3e8 }],
    ['cpu', { nanoCpus: 1e9 }],
    ['cpuset', { cpusetCpus: '0' }],
    ['pids', { pidsMax: 10 }],
  ] as const)('a limit that needs %s is refused: %o', ([missing, limits]) => {
    expect(() => limited(limits, missing)).toThrowError(`no cgroup controller for ${missing}`);
    expect(() => limited({}, missing)).not.toThrowError();
  });

  test('limits that nobody has asked for are left out', () => {
    expect(limited({}, 'pids').linux.resources.pids).toBeUndefined();
    expect(limited({ memoryBytes: 1e8 }, 'swap').linux.resources.memory).toEqual({ limit: 1e8 });
  });
});

test.for([
  ['a container has our profile', {}, true, 'flotilla-default'],
  ['a privileged one has none', { privileged: true }, true, undefined],
  ['an unconfined one has none', { annotations: { [unconfinedAnnotation]: 'true' } }, true, undefined],
  ['without the profile in the kernel, none has it', {}, false, undefined],
] as const)('AppArmor: %s', ([, more, hasAppArmor, expected]) => {
  const config = buildOciConfig(plainSpec(more), plainImage, {
    ...facts,
    machine: { ...facts.machine, hasAppArmor },
  });
  expect(config.process.apparmorProfile).toBe(expected);
});

test('a container can replace one list of system paths, and keep the other', () => {
  const linuxOf = (annotations: Record<string, string>) =>
    buildOciConfig(plainSpec({ annotations }), plainImage, facts).linux;
  const { maskedPaths, readonlyPaths } = linuxOf({});
  expect(linuxOf({ 'flotilla.systempaths.masked': '' })).toMatchObject({
    maskedPaths: [],
    readonlyPaths,
  });
  expect(linuxOf({ 'flotilla.systempaths.readonly': '/a\n/b' })).toMatchObject({
    maskedPaths,
    readonlyPaths: ['/a', '/b'],
  });
});
