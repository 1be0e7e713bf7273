import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isAppArmorEnabled } from './isolation/apparmor.ts';
import { cgroupLayout } from './cgroup.ts';
import { controllerFix, missingControllers } from './isolation/cgroup-controllers.ts';
import { type Check, clockCheck, diskCheck, existing } from './doctor-disk.ts';
import { readWireguardFacts, wireguardCheck } from './doctor-wireguard.ts';
import { readText } from './node-facts.ts';
import { descriptionOf, shortfallOf } from './programs/versions.ts';
import { isOnTmpfs, isWritable } from './sync-files.ts';

const initPrograms = ['docker-init', 'tini-static', 'catatonit'];
const install = 'flotilla doctor --fix';

/**
 * Checks this machine without changing anything. `root` is the daemon's data directory, `runDir` its run directory.
 * `hasDaemon`: one answers this user, who then doesn't have to be root.
 */
export function examineMachine({
  root,
  runDir,
  hasDaemon,
  ownChecks = null,
}: {
  readonly root: string;
  readonly runDir: string;
  readonly hasDaemon: boolean;
  /** Those for a daemon without root, if this user gets one. */
  readonly ownChecks?: readonly Check[] | null;
}): Check[] {
  const hasRoot = ownChecks === null;
  return [
    check(
      'Linux',
      process.platform === 'linux',
      process.platform,
      'Flotilla runs containers on Linux; on another system use a virtual machine',
    ),
    ...(ownChecks ?? [rootCheck(hasDaemon)]),
    programCheck('OCI runtime', ['crun', 'runc']),
    programCheck('conmon', ['conmon']),
    programCheck('nftables', ['nft']),
    { ...programCheck('iproute2', ['ip']), isRequired: false },
    overlayCheck(),
    ...(hasRoot ? [...cgroupChecks(), forwardingCheck()] : []),
    runDirCheck(runDir),
    reaperCheck(),
    { ...programCheck('init for `init: true`', initPrograms), isRequired: false },
    ...(hasRoot && isAppArmorEnabled()
      ? [{ ...programCheck('AppArmor', ['apparmor_parser']), isRequired: false }]
      : []),
    {
      ...check(
        'memory',
        availableBytes() > 256e6,
        `${Math.round(availableBytes() / 1e6)} MB available`,
        'stop programs that are not needed',
      ),
      isRequired: false,
    },
    ...(hasRoot ? [wireguardCheck(readWireguardFacts())] : []),
    { ...programCheck('HAProxy, for routes', ['haproxy']), isRequired: false },
    { ...programCheck('rsync, for `volume move`', ['rsync']), isRequired: false },
    { ...programCheck('restic, for `volume backup`', ['restic']), isRequired: false },
    { ...programCheck('git, for deploying on push', ['git']), isRequired: false },
    { ...programCheck('nsupdate, for `ingress dns`', ['nsupdate']), isRequired: false },
    { ...programCheck('setpriv', ['setpriv']), isRequired: false },
    diskCheck(root),
    clockCheck(),
  ];
}

function rootCheck(hasDaemon: boolean): Check {
  const uid = process.getuid?.();
  return check(
    'root',
    uid === 0 || hasDaemon,
    uid !== 0 && hasDaemon ? 'not needed: this user may use the daemon' : `uid ${uid}`,
    'use sudo; or start the service and join the group: sudo usermod -aG flotilla $USER; ' +
      'or run a daemon of your own: flotilla rootless enable',
  );
}

/** Distribution kernels have it as a module, which is loaded by the first mount. */
function overlayCheck(): Check {
  const isLoaded = fileSystems().includes('overlay');
  const modules = `/lib/modules/${readText('/proc/sys/kernel/osrelease').trim()}`;
  const isModule = !isLoaded && readText(`${modules}/modules.dep`).includes('/overlay.ko');
  return check(
    'overlayfs',
    isLoaded || isModule,
    isLoaded
      ? 'in the kernel'
      : isModule
        ? 'kernel module'
        : `neither in /proc/filesystems nor in ${modules}`,
    'sudo modprobe overlay',
  );
}

/**
 * On a disk, its contents would survive a reboot, so the daemon has to mount a tmpfs below it for containers
 * and secrets.
 */
function runDirCheck(runDir: string): Check {
  const isOk = isOnTmpfs(existing(resolve(runDir)));
  const place = isOk
    ? 'a tmpfs'
    : 'a disk; a tmpfs is mounted below it for containers and secrets, but the rest survives a reboot';
  return {
    ...check(
      'run directory',
      isOk,
      `${runDir} is on ${place}`,
      'set FLOTILLA_RUN to a directory on a tmpfs, or, before the daemon starts: ' +
        `sudo mkdir -p ${runDir} && sudo mount -t tmpfs -o mode=0711 flotilla ${runDir}`,
    ),
    isRequired: false,
  };
}

/** Only root can check this: /proc/sys is read-only for other users. */
function forwardingCheck(): Check {
  const name = 'IP forwarding can be set';
  if (process.getuid?.() !== 0)
    return { name, isOk: true, isRequired: false, found: 'only root can read this', fix: null };
  const isOk = isWritable('/proc/sys/net/ipv4/ip_forward');
  return check(
    name,
    isOk,
    isOk ? 'yes' : '/proc/sys is read-only here',
    'run on a host, or in a container with --privileged',
  );
}

/** Some init processes only check from time to time. */
const reapMsMax = 4_000;

/**
 * Whether init reaps orphaned zombies. If it does not, as in a container without an init process, a
 * container's processes remain as zombies and the container can't exit: stopping it takes the whole grace
 * period, and the exit code is lost.
 */
function reaperCheck(): Check {
  const name = 'ended processes are reaped';
  // The shell exits immediately, so its child is an orphan when it exits.
  const pid = Number(
    execFileSync('/bin/sh', ['-c', 'sleep 0.05 >/dev/null 2>&1 & echo $!'], {
      encoding: 'utf8',
      timeout: 5_000,
    }),
  );
  const tick = new Int32Array(new SharedArrayBuffer(4));
  const untilMs = performance.now() + reapMsMax;
  while (existsSync(`/proc/${pid}`) && performance.now() < untilMs) Atomics.wait(tick, 0, 0, 20);
  const isOk = !existsSync(`/proc/${pid}`);
  return {
    ...check(
      name,
      isOk,
      isOk
        ? 'yes'
        : `process 1 (${readText('/proc/1/comm').trim()}) leaves them as zombies, and containers can't end`,
      'give this machine an init as its first process: docker run --init …, or boot with systemd',
    ),
    isRequired: false,
  };
}

function check(name: string, isOk: boolean, found: string, fix: string): Check {
  return { name, isOk, isRequired: true, found, fix: isOk ? null : fix };
}

function programCheck(name: string, programs: readonly string[]): Check {
  const found = programs.flatMap((program) => {
    const description = descriptionOf(program);
    return description === null ? [] : [{ program, description }];
  });
  const [shortfall] = found.flatMap((one) => shortfallOf(one.program, one.description) ?? []);
  if (shortfall !== undefined) return check(name, false, shortfall.message, shortfall.hint);
  const versions = found.map((one) => one.description.split('\n')[0]).join('; ');
  return check(name, found.length > 0, versions || `${programs.join(' or ')} not found`, install);
}

function fileSystems(): string {
  return readText('/proc/filesystems');
}

function cgroupChecks(): Check[] {
  if (!/ \/sys\/fs\/cgroup\S* cgroup2? /.test(readText('/proc/self/mounts')))
    return [
      check('cgroups', false, 'no hierarchy is mounted', 'sudo mount -t cgroup2 none /sys/fs/cgroup'),
    ];
  const layout = cgroupLayout();
  return [
    check('cgroups', true, `version ${layout.version}`, ''),
    ...missingControllers(layout).map((name) => ({
      ...check(`${name} controller`, false, `missing: ${name} limits are refused`, controllerFix(name)),
      isRequired: false,
    })),
  ];
}

function availableBytes(): number {
  const match = /MemAvailable:\s+(\d+) kB/.exec(readText('/proc/meminfo'));
  return Number(match?.[1] ?? 0) * 1024;
}
