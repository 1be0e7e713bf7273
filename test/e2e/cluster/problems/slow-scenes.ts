import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { instanceOf } from '../../../../src/membership/identity.ts';
import { composed, fakeDocker } from '../../../fakes/fake-docker.ts';
import { admit } from '../../../lab/admit.ts';
import { startDnsServer } from '../../../lab/dns-server.ts';
import type { Machine } from '../../../lab/machine.ts';
import { restoreSnapshot, takeSnapshot } from '../../../lab/snapshot.ts';
import { nextCopy } from '../../../lab/standby-lab.ts';
import { needDebian } from '../../programs.ts';
import { stopDaemon } from '../../releases/release.ts';
import { patiently, type Scene, serviceOn, sleeps } from './scene.ts';
import { boot, type Site } from './site.ts';

/** Lets the firewall of a simulated machine drop what arrives at port 2377. Out: what opens the port again. */
function closePort(machine: Machine, protocol: 'tcp' | 'udp'): () => void {
  const chain = `chain input { type filter hook input priority -10; ${protocol} dport 2377 drop; }`;
  machine.shell(`echo 'table inet closed { ${chain}; }' | nft -f -`);
  return () => void machine.shell('nft delete table inet closed');
}

const closedTunnel: Scene = {
  kinds: ['network-silent'],
  cause: async ({ worker, up }) => {
    const open = closePort(worker, 'udp');
    await up('wide', `services: {all: ${serviceOn('node.platform.os==linux', sleeps, 'mode: global')}}`);
    return async () => open();
  },
};

const lostLargePackets: Scene = {
  kinds: ['network-mtu'],
  cause: async ({ worker }) => {
    const chain = 'chain input { type filter hook input priority -10; udp length > 1380 drop; }';
    worker.shell(`echo 'table inet narrow { ${chain}; }' | nft -f -`);
    return async () => void worker.shell('nft delete table inet narrow');
  },
};

const otherEngine: Scene = {
  kinds: ['subnet-overlap', 'two-engines'],
  cause: async ({ worker, up }) => {
    const Source = join(worker.dir, 'pgdata');
    const db = serviceOn('node.hostname==node2', `${sleeps}, volumes: ["${Source}:/data"]`);
    await up(
      'twin',
      `services: {db: ${db}}\nnetworks: {default: {ipam: {config: [{subnet: 172.28.0.0/24}]}}}`,
    );
    worker.shell('ip link add other up type veth peer name end; ip link set end up');
    worker.shell('ip address add 172.28.9.1/16 dev other');
    // Each test file has a /run of its own.
    const docker = await fakeDocker('/run/docker.sock');
    docker.containers = [composed('twin', 'db', { Source })];
    return async () => {
      worker.shell('ip link delete other');
      await docker[Symbol.asyncDispose]();
    };
  },
};

const silentNameServer: Scene = {
  kinds: ['dns-records'],
  cause: async ({ lab, manager, worker, ok }) => {
    await needDebian('knotd=knot', 'nsupdate=bind9-dnsutils');
    const dns = await startDnsServer(lab, worker, 'shop.test');
    const account = `--provider rfc2136 --credentials ${dns.secretFile}`;
    await ok(`ingress dns keep www.shop.test ${account} --address node1=${manager.address} --yes`);
    dns.stop();
    // A new leader reads the records at once.
    await stopDaemon(manager);
    await ok('info');
    return () => ok('ingress dns rm www.shop.test');
  },
};

const movedManager: Scene = {
  kinds: ['address-lost'],
  sideEffects: ['node-down', 'network-silent'],
  cause: async ({ manager }) => {
    const routes = manager.shell('ip route show default').trim();
    const move = (address: string): string =>
      manager.shell(
        `ip -4 address flush dev eth0; ip address add ${address}/24 dev eth0; ip route add ${routes}`,
      );
    move('198.18.0.101');
    return async () => move(manager.address);
  },
};

const removedNode: Scene = {
  kinds: ['node-refused'],
  cause: async ({ manager, worker, ok }) => {
    await ok(`node rm --force ${worker.name}`);
    return async () => {
      await worker.ok(['swarm', 'leave', '--force']);
      await admit(manager, worker, 'worker');
    };
  },
};

const removedOwner: Scene = {
  kinds: ['network-lost'],
  cause: async ({ up, ok }) => {
    const on = (keys: string): string => serviceOn('node.hostname==node1', keys);
    const file = `services: {vpn: ${on(sleeps)}, app: ${on(`${sleeps}, network_mode: "service:vpn"`)}}`;
    await up('home', file);
    await ok('compose -p home rm -sf vpn');
    return () => up('home', file);
  },
};

/** The kernel kills the first process of one container, and another process of the other one. */
const memoryKills: Scene = {
  kinds: ['out-of-memory'],
  cause: async ({ up }) => {
    const running = (script: string): string =>
      serviceOn(
        'node.hostname==node1',
        `restart: always, mem_limit: 16m, memswap_limit: 16m, command: [sh, -c, "${script}"]`,
      );
    const hog = 'dd if=/dev/zero of=/dev/null bs=64M count=1';
    const first = running(`test -e /ran || { touch /ran; exec ${hog}; }; sleep 999`);
    await up('hungry', `services: {first: ${first}, child: ${running(`${hog}; sleep 999`)}}`);
    return async () => undefined;
  },
  during: async ({ status }) => expect((await status()).problems).toHaveLength(2),
  after: async ({ ok }) => {
    for (const name of ['first', 'child']) {
      expect(await ok(`why hungry_${name}`)).toContain('because it ran out of memory');
      expect(await ok(`inspect --format {{.State.OOMKilled}} hungry-${name}-1`)).toBe('true\n');
    }
  },
};

const usedUpInodes: Scene = {
  kinds: ['disk-filling'],
  cause: async ({ worker, up, ok, status }) => {
    await up('spool', `services: {mail: ${serviceOn('node.hostname==node2', sleeps)}}`);
    const free = Number(worker.shell(`df --output=iavail ${worker.dir}/root | tail -1`));
    await ok('exec spool-mail-1 sh -c', `mkdir /s; cd /s; seq ${free - 2_000} | xargs touch`);
    return async () => ok(/`flotilla (.*)`/.exec((await status()).problems[0].fix)[1]);
  },
  during: async ({ status }) =>
    expect((await status()).problems[0].fix).toMatch(/^spool-mail-1 has written \d+ files/),
};

/** All containers of the worker share a limit, like those of a small machine. One of them has a reservation. */
const crowdedNode: Scene = {
  kinds: ['memory-low'],
  sideEffects: ['out-of-memory'],
  cause: async ({ worker, up, ok }) => {
    const holding = (megabytes: number): string =>
      `dd if=/dev/zero bs=${megabytes}M count=1 | sleep 999`;
    const on = (script: string, keys = ''): string =>
      serviceOn('node.hostname==node2', `command: [sh, -c, "${script}"], ${keys}`);
    const cache = on(holding(185), 'mem_reservation: 190m');
    await up('crowd', `services: {cache: ${cache}, worker: ${on('sleep 999')}}`);
    const group = `flotilla-${instanceOf(join(worker.dir, 'root'))}`;
    const [file, none] = existsSync('/sys/fs/cgroup/cgroup.controllers')
      ? [`/sys/fs/cgroup/${group}/memory.max`, 'max']
      : [`/sys/fs/cgroup/memory/${group}/memory.limit_in_bytes`, '-1'];
    writeFileSync(file, String(200 * 1024 * 1024));
    const score = async () => Number(await ok('exec crowd-worker-1 cat /proc/1/oom_score_adj'));
    await expect.poll(score, patiently).toBeGreaterThan(900);
    await ok('exec -d crowd-worker-1 sh -c', holding(40));
    await expect.poll(() => ok('why crowd_worker'), patiently).toContain('ran out of memory');
    expect(await ok('why crowd_cache')).not.toContain('ran out of memory');
    return async () => writeFileSync(file, none);
  },
  during: async ({ run }) =>
    expect((await run('status')).stdout).toContain('crowd-cache-1 uses the most'),
};

const closedStore: Scene = {
  kinds: ['manager-unreachable'],
  cause: async ({ worker, ok }) => {
    await ok('node promote node2 node3');
    const voters = async () => (await ok('store status')).match(/ voter +yes /g)?.length;
    await expect.poll(voters, patiently).toBe(3);
    const open = closePort(worker, 'tcp');
    return async () => {
      open();
      await expect.poll(voters, patiently).toBe(3);
      await ok('node demote node2 node3');
    };
  },
};

/** Out: the workers with the volume, and with its copy. */
async function deployWithStandby(
  { lab, ok, up }: Site,
  failover = 'manual',
): Promise<readonly [Machine, Machine]> {
  const db = serviceOn(
    'node.role==worker',
    `${sleeps}, network_mode: none, restart: always, volumes: ["data:/data"]`,
  );
  const input = `services: {db: ${db}}\nvolumes: {data: {x-standby: {every: 5s, max_pause: 1m, failover: ${failover}}}}`;
  expect(await up('ledger', input)).toMatchObject({ code: 0 });
  const home = (await ok('service ps --format {{.Node}} ledger_db')).trim();
  const [, second, third] = lab.machines;
  return home === second.name ? [second, third] : [third, second];
}

async function awaitCopy({ ok }: Site): Promise<void> {
  const age = () => ok('volume inspect --format {{.Standby.Age}} ledger_data');
  await expect.poll(age, patiently).toContain('second');
}

const noStandbyNode: Scene = {
  kinds: ['standby-missing'],
  cause: async (site) => {
    await site.ok('node update --availability drain node3');
    await deployWithStandby(site);
    return () => site.ok('node update --availability active node3');
  },
};

const lostStandbyNode: Scene = {
  kinds: ['node-down', 'standby-old'],
  cause: async (site) => {
    const [, standby] = await deployWithStandby(site);
    await awaitCopy(site);
    await standby.powerOff();
    return () => boot(standby);
  },
};

const lostVolumeNode: Scene = {
  kinds: ['node-down', 'standby-waiting', 'waits-for-node'],
  cause: async (site) => {
    const [home] = await deployWithStandby(site);
    await awaitCopy(site);
    await home.powerOff();
    return () => boot(home);
  },
};

/** The command saves the five minutes after which the copy would take over by itself. */
const failover: Scene = {
  kinds: ['failed-over'],
  cause: async (site) => {
    const [home] = await deployWithStandby(site, 'auto');
    await awaitCopy(site);
    await home.powerOff();
    await expect.poll(() => site.ok('node ls'), patiently).toContain('Down');
    // The promotion waits for the node, which may still be running the container.
    await site.manager.ok(['volume', 'promote', '--yes', 'ledger_data'], { timeoutMs: 300_000 });
    await boot(home);
    return async () => site.ok(/`flotilla (volume rm .*)`/.exec((await site.run('status')).stdout)[1]);
  },
};

const fencedWriter: Scene = {
  kinds: ['no-quorum', 'waits-for-leader'],
  sideEffects: ['store-alarm', 'node-down', 'manager-unreachable', 'standby-missing'],
  cause: async ({ worker, ok, run, up }) => {
    const db = serviceOn(
      'node.hostname==node1',
      `${sleeps}, network_mode: none, volumes: ["data:/data"]`,
    );
    await up(
      'fenced',
      `services: {db: ${db}}\nvolumes: {data: {x-standby: {every: 1h, failover: auto}}}`,
    );
    await ok('node promote node2');
    await expect.poll(async () => (await run('status')).stdout, patiently).toContain('two-voters');
    await worker.powerOff();
    return async () => {
      await boot(worker);
      await expect.poll(async () => (await run('node demote node2')).code, patiently).toBe(0);
      await ok('compose -p fenced down -v');
    };
  },
  during: async ({ status }) => expect((await status()).applications).toMatchObject([{ running: 0 }]),
};

const emptiedVolume: Scene = {
  kinds: ['volume-emptied'],
  cause: async (site) => {
    await deployWithStandby(site);
    await site.ok('compose -p ledger exec -T db cp /etc/passwd /data');
    await nextCopy(site.manager, 'ledger_data');
    await site.ok('compose -p ledger exec -T db rm /data/passwd');
    return () => site.ok('volume accept-loss ledger_data');
  },
};

const olderDisk: Scene = {
  kinds: ['data-older'],
  sideEffects: ['node-down', 'waits-for-node', 'network-silent'],
  cause: async ({ worker, ok, up }) => {
    const db = serviceOn('node.hostname==node2', `${sleeps}, restart: always, volumes: ["data:/data"]`);
    await up('diary', `services: {db: ${db}}\nvolumes: {data: {}}`);
    const snapshot = takeSnapshot(worker, 'diary');
    // A snapshot of the last seconds looks like a power cut.
    await sleep(15_000);
    await worker.powerOff();
    await expect.poll(() => ok('node ls'), patiently).toContain('Down');
    restoreSnapshot(worker, snapshot);
    await boot(worker);
    return () => ok('compose -p diary down -v -t 0');
  },
};

const interruptedRestore: Scene = {
  kinds: ['node-down', 'restore-unfinished'],
  sideEffects: ['waits-for-node'],
  cause: async ({ manager, worker, ok, up }) => {
    // It ignores the signal, so the restore waits for it.
    const db = serviceOn(
      'node.hostname==node2',
      `${sleeps}, network_mode: none, volumes: ["data:/data"]`,
    );
    await up('vault', `services: {db: ${db.replace('period: 0s', 'period: 10m')}}\nvolumes: {data: {}}`);
    const env = { RESTIC_REPOSITORY: join(manager.dir, 'restic'), RESTIC_PASSWORD: 'open sesame' };
    const options = { env, timeoutMs: patiently.timeout };
    await manager.ok(['compose', '-p', 'vault', 'backup', '--init'], options);
    const restoring = manager.run(['compose', '-p', 'vault', 'restore'], options);
    await expect.poll(() => ok('why vault_db'), patiently).toContain('was stopped by a command');
    await worker.powerOff();
    return async () => {
      await boot(worker);
      await restoring;
    };
  },
};

const shrunkBackup: Scene = {
  kinds: ['backup-shrunk'],
  cause: async ({ manager, ok }) => {
    const env = { RESTIC_REPOSITORY: join(manager.dir, 'notes'), RESTIC_PASSWORD: 'open sesame' };
    await ok('run --rm -v notes:/notes busybox cp /etc/passwd /notes');
    await manager.ok(
      [...'backup schedule notes --volume notes --init --cron'.split(' '), '0 0 29 2 *'],
      { env },
    );
    await ok('backup run notes');
    await ok('run --rm -v notes:/notes busybox rm /notes/passwd');
    await ok('backup run notes');
    return () => ok('backup accept-loss notes');
  },
  after: ({ ok }) => ok('backup rm notes'),
};

/** Makes the first backup of a new volume. Out: its repository. */
async function firstBackup({ manager, ok }: Site, name: string, place = name): Promise<string> {
  const env = { RESTIC_REPOSITORY: join(manager.dir, place), RESTIC_PASSWORD: 'open sesame' };
  await ok(`run --rm -v ${name}:/v busybox cp /bin/busybox /v`);
  await manager.ok(
    [...`backup schedule ${name} --volume ${name} --keep 1 --init --cron`.split(' '), '0 0 29 2 *'],
    { env },
  );
  await ok(`backup run ${name}`);
  return env.RESTIC_REPOSITORY;
}

const damagedBackup: Scene = {
  kinds: ['backup-damaged'],
  sideEffects: ['backup-not-removed'],
  cause: async (site) => {
    const dir = await firstBackup(site, 'bills');
    site.manager.shell(
      `dd if=/dev/zero of=$(ls -S ${dir}/data/*/* | head -1) bs=4k seek=9 count=1 conv=notrunc`,
    );
    await expect(site.ok('backup run bills')).rejects.toThrow('damaged');
    return () => firstBackup(site, 'bills', 'intact');
  },
  after: ({ ok }) => ok('backup rm bills'),
};

/** A file that is a mount point can't be removed. */
const lastingBackup: Scene = {
  kinds: ['backup-not-removed'],
  cause: async (site) => {
    const dir = join(await firstBackup(site, 'logs'), 'snapshots');
    const file = join(dir, readdirSync(dir)[0]);
    site.manager.shell(`mount --bind ${file} ${file}`);
    await site.manager.ok(['backup', 'run', 'logs'], { timeoutMs: patiently.timeout });
    return () => {
      site.manager.shell(`umount ${file}`);
      return site.ok('backup run logs');
    };
  },
  after: ({ ok }) => ok('backup rm logs'),
};

async function schedule({ manager, ok }: Site, name: string, ...flags: string[]): Promise<void> {
  const dir = join(manager.dir, name);
  mkdirSync(dir);
  const hour = (new Date().getUTCHours() + 2) % 24;
  await ok(`backup schedule ${name} --store ${dir} --cron`, `0 ${hour} * * *`, ...flags);
}

const restoredStore: Scene = {
  kinds: ['backup-paused', 'adopted'],
  cause: async (site) => {
    const { manager, ok, up } = site;
    const newer = `services: {web: ${serviceOn('node.hostname==node1', sleeps)}}`;
    await schedule(site, 'paused');
    await ok('store backup swarm.backup');
    await up('newer', newer);
    await stopDaemon(manager);
    for (const line of ['store recover --rejoin', 'store restore swarm.backup', 'swarm init'])
      await ok(line);
    return async () => {
      await ok('backup resume paused');
      await up('newer', newer);
    };
  },
};

const missedNight: Scene = {
  kinds: ['backup-overdue'],
  // wireguard-go keeps the real time, so its handshakes look old.
  sideEffects: ['network-silent'],
  cause: async (site) => {
    await schedule(site, 'nightly', '--skip-missed');
    for (const one of site.lab.machines) one.setClock(10 * 3600);
    return async () => {
      await site.ok('backup run nightly');
      for (const one of site.lab.machines) one.setClock(0);
    };
  },
};

/** By the title of their test. They need three machines. The one that sets the clocks comes last. */
const exposedData: Scene = {
  kinds: ['data-outside-volume', 'database-public'],
  cause: async ({ manager, ok }) => {
    const cwd = `${manager.dir}/exposed`;
    const common = 'stop_grace_period: 0s, deploy: {placement: {constraints: [node.role==manager]}}';
    const deploy = (keys: string) => {
      manager.shell(`mkdir -p ${cwd}; echo 'services:
  cache: {image: redis, ${common}, ${keys}}
  web: {image: busybox, ${common}, x-keep-data: true, command: [sh, -c, "mkdir /uploads; date >/uploads/a; sleep 999"]}' >${cwd}/compose.yaml`);
      return manager.ok(['deploy', '--grant'], { cwd, timeoutMs: 180_000 });
    };
    await deploy('ports: ["6390:6379"]');
    return async () => {
      await ok('volume add /uploads -p exposed --service web');
      await deploy('');
    };
  },
};

export const slowScenes: Readonly<Record<string, readonly Scene[]>> = {
  'a closed port of the tunnels': [closedTunnel],
  'a path that loses large packets': [lostLargePackets],
  'a manager with another address': [movedManager],
  'a removed node that still runs': [removedNode],
  'a name server that does not answer': [silentNameServer],
  'another engine': [otherEngine],
  'a removed VPN container': [removedOwner],
  'kills for memory': [memoryKills],
  'a disk without inodes': [usedUpInodes],
  'a node with little memory': [crowdedNode],
  'a closed port of a manager': [closedStore],
  'no node for a standby copy': [noStandbyNode],
  'a lost standby copy': [lostStandbyNode],
  'a lost volume with a standby copy': [lostVolumeNode],
  'one writer after a failover': [failover],
  'one writer without a leader': [fencedWriter],
  'an emptied volume with a standby copy': [emptiedVolume],
  'a node that boots from a snapshot': [olderDisk],
  'an interrupted restore': [interruptedRestore],
  'an emptied volume with backups': [shrunkBackup],
  'a damaged repository': [damagedBackup],
  'a repository that removes nothing': [lastingBackup],
  'a restored store': [restoredStore],
  'exposed data': [exposedData],
  'a missed backup': [missedNight],
};
