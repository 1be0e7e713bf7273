import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { readOfProcess, signalIfThere, untilPrinted } from '../../../processes.ts';
import { stopDaemon } from '../../releases/release.ts';
import { patiently, type Scene, serviceOn, sleeps } from './scene.ts';
import { boot } from './site.ts';

const here = 'node.hostname==node1';

const file = (isBroken: boolean): string => `
name: app
x-common: &common {image: busybox, stop_grace_period: 0s}
x-here: &here {<<: *common, deploy: {placement: {constraints: [${here}]}}}
services:
  web:
    <<: *here
    command: [httpd, -f, -p, "80"]
    healthcheck: {test: [CMD, "${!isBroken}"], interval: 2s, retries: 1}
    x-ingress: [{host: shop.test, port: 80, tls: ${isBroken ? 'short' : 'off'}}]
  loop: {<<: *here, restart: always, command: [sh, -c, "${isBroken ? 'echo PASSWORD; exit 1' : 'sleep 999'}"]}
  once: {<<: *here, command: [sh, -c, "${isBroken ? 'exit 2' : 'sleep 999'}"]}
jobs:
  slow: {<<: *common, command: [sh, -c, "echo begun; sleep ${isBroken ? 999 : 0}"], x-timeout: ${isBroken ? '3s' : '10m'}, triggers: {schedule: ["0 3 1 1 *"]}}
  ${isBroken ? 'stuck: {<<: *common, command: [sleep, "999"], triggers: {schedule: ["* * * * *"]}}' : ''}
secrets: {short: {file: short.pem}}
`;

const brokenApplication: Scene = {
  kinds: ['certificate', 'crash-loop', 'exited', 'job-failed', 'job-hung', 'route-dead', 'unhealthy'],
  cause: async ({ manager, ok, run }) => {
    const cwd = join(manager.dir, 'app');
    mkdirSync(cwd);
    const request =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3 -subj /CN=shop.test';
    const files = '-addext subjectAltName=DNS:shop.test -keyout key.pem -out chain.pem';
    execFileSync('sh', ['-c', `openssl ${request} ${files} 2>&1 && cat chain.pem key.pem > short.pem`], {
      cwd,
    });
    const up = (isBroken: boolean) => {
      writeFileSync(join(cwd, 'compose.yaml'), file(isBroken));
      return manager.run(['compose', 'up', '-d', '--remove-orphans'], { cwd, timeoutMs: 120_000 });
    };
    await up(true);
    await manager.run(['compose', 'run', '-d', 'stuck'], { cwd });
    expect((await run('job run slow')).stderr).toContain('it was stopped at its time limit of 3s');
    expect(await ok('job logs slow')).toContain('begun');
    return async () => {
      expect(await up(false)).toMatchObject({ code: 0 });
      await ok('job run slow');
    };
  },
  during: async ({ status, scrape, notices, received }) => {
    expect(await scrape()).toContain('job_last_run_succeeded{project="app",name="slow"} 0');
    expect((await status()).applications[0]).toMatchObject({ name: 'app', urls: ['https://shop.test'] });
    expect(notices()).toContain('problem crash-loop');
    expect(received()).not.toContain('PASSWORD');
  },
  after: async ({ ok, scrape }) => {
    await expect
      .poll(() => ok('why app'), patiently)
      .toMatch(/app +ok +3\/3 +http:\/\/shop.test\n\nNo problems/);
    expect(await scrape()).toContain('job_last_success_timestamp_seconds{');
  },
};

/** Another program takes ports while Flotilla is stopped on a node. The routes are those of `brokenApplication`. */
const takenPorts: Scene = {
  kinds: ['port-taken', 'proxy-failed'],
  cause: async ({ worker, up }) => {
    const proxies = () => worker.processes().filter((pid) => readOfProcess(pid, 'comm') === 'haproxy\n');
    await expect.poll(proxies, patiently).not.toEqual([]);
    await stopDaemon(worker);
    const listen = `const { createServer } = require('node:net');
      const web = createServer().on('error', () => setTimeout(() => web.listen(80), 100));
      web.listen(80, () => createServer().listen(8092, () => console.log()));
      process.stdin.resume().on('end', () => process.exit())`;
    const program = worker.start([process.execPath, '-e', listen]);
    let isListening = false;
    program.stdout.on('data', () => (isListening = true));
    // A proxy that is starting or reloading forks after it was listed.
    await vi.waitUntil(
      () => {
        for (const pid of proxies()) signalIfThere(pid, 'SIGKILL');
        return isListening;
      },
      { ...patiently, interval: 200 },
    );
    await worker.ok(['info']);
    await up('taken', `services: {page: ${serviceOn(here, 'command: httpd -f, ports: ["8092:80"]')}}`);
    return async () => program.stdin.end();
  },
  during: async ({ ok }) => {
    expect(await ok('why taken_page')).toContain('port 8092/tcp does not answer on node2');
    expect(await ok('why app_web')).toContain('the proxy of node2 does not serve the routes');
  },
};

const failedUpdates: Scene = {
  kinds: ['release-failed', 'update-paused', 'update-rolled-back'],
  sideEffects: ['exited'],
  cause: async ({ up }) => {
    const deploy = (script: string, monitor: string) => {
      const text = (action: string) =>
        `services: {web: ${serviceOn(here, `network_mode: none, command: [sh, -c, ${script}]`, `update_config: {failure_action: ${action}, monitor: ${monitor}}`)}}`;
      return Promise.all([up('paused', text('pause')), up('whole', text('rollback'), '--atomic')]);
    };
    await deploy('sleep 999', '0s');
    await deploy('exit 3', '2m');
    return () => deploy('sleep 998', '0s');
  },
};

const forgottenSettings: Scene = {
  kinds: ['settings-not-applied'],
  cause: async ({ ok, up }) => {
    await ok('env set tuned LEVEL=info');
    await up(
      'tuned',
      `services: {web: ${serviceOn(here, 'network_mode: none, command: [sleep, "999"], environment: [LEVEL]')}}`,
    );
    await ok('env set tuned LEVEL=debug');
    return () => ok('env apply tuned');
  },
};

/** The node has files at the path, so the deployment goes on without the new ones. */
const undeliveredFiles: Scene = {
  kinds: ['files-outdated'],
  cause: async ({ manager, ok }) => {
    const cwd = join(manager.dir, 'pictures');
    mkdirSync(join(cwd, 'site'), { recursive: true });
    writeFileSync(join(cwd, 'site/video'), 'small');
    writeFileSync(
      join(cwd, 'compose.yaml'),
      `services: {web: {image: busybox, stop_grace_period: 0s, ${sleeps}, volumes: ["./site:/site"]}}`,
    );
    const token = (await ok('user create pictures -q --role deployer --project pictures')).trim();
    const up = () =>
      manager.ok(['compose', 'up', '-d'], {
        cwd,
        env: { FLOTILLA_ACCESS_TOKEN: token },
        timeoutMs: 120_000,
      });
    await up();
    truncateSync(join(cwd, 'site/video'), 2e9);
    await up();
    return () => {
      truncateSync(join(cwd, 'site/video'), 0);
      return up();
    };
  },
};

/** One route answers with status 500, and the other one never answers. */
const failingRequests: Scene = {
  kinds: ['route-failing'],
  cause: async ({ manager, up }) => {
    const serving = (host: string, page: string) => {
      const write = `printf '#!/bin/sh\\n${page}' >cgi-bin/page`;
      const script = `mkdir cgi-bin; ${write}; chmod +x cgi-bin/page; exec httpd -f`;
      const route = `x-ingress: [{host: ${host}, port: 80, tls: "off"}]`;
      return serviceOn(here, `command: [sh, -c, ${JSON.stringify(script)}], ${route}`);
    };
    const errors = serving('errors.test', 'echo Status: 500; echo');
    const input = `services: {errors: ${errors}, hangs: ${serving('hangs.test', 'sleep 999')}}`;
    expect(await up('night', input)).toMatchObject({ code: 0 });
    const visit = `setInterval(() => {
        for (const host of ['errors.test', 'hangs.test'])
          require('node:http').get({ host: '127.0.0.1', path: '/cgi-bin/page', headers: { host } },
            (response) => response.resume()).on('error', () => {});
      }, 2000);
      process.stdin.resume().on('end', () => process.exit())`;
    const visitor = manager.start([process.execPath, '-e', visit]);
    return async () => visitor.stdin.end();
  },
  during: async ({ status, ok }) => {
    const own = (await status()).problems.filter((one) => one.projectName === 'night');
    expect(own.map((one) => `${one.serviceName}: ${one.title}`)).toEqual([
      'errors: Server errors',
      'hangs: No response',
    ]);
    await ok(/`flotilla (.*)`/.exec(own[0].fix)[1]);
  },
};

const unplaceable: Scene = {
  kinds: ['not-started'],
  cause: async ({ ok }) => {
    await ok('service create -d --name picky --constraint node.hostname==node9 busybox sleep 999');
    return () => ok('service rm picky');
  },
};

const lateMount: Scene = {
  kinds: ['path-missing'],
  cause: async ({ manager, up }) => {
    const nas = join(manager.dir, 'nas');
    const mount = `mkdir -p ${nas} && mount -t tmpfs nas ${nas}`;
    const file = `services: {files: ${serviceOn(here, `${sleeps}, volumes: ["${nas}:/m"]`)}}`;
    manager.shell(mount);
    await up('late', file);
    await manager.ok(['compose', '-p', 'late', 'down']);
    manager.shell(`umount -l ${nas}`);
    await up('late', file);
    return async () => manager.shell(mount);
  },
};

const pausedHome: Scene = {
  kinds: ['away-from-home'],
  cause: async ({ ok, up }) => {
    const web = `{image: busybox, stop_grace_period: 0s, ${sleeps}, extra_hosts: ["host:host-gateway"]}`;
    const file = `services: {web: ${web}}`;
    await ok('node update --availability pause node1');
    await up('guest', file);
    await ok('node update --availability active node1');
    return () => up('guest', file, '--force-recreate');
  },
};

const failedBackup: Scene = {
  kinds: ['backup-failed'],
  cause: async ({ manager, ok, run }) => {
    const dir = join(manager.dir, 'backups');
    mkdirSync(dir);
    await ok(`backup schedule state --store ${dir} --cron`, '0 3 1 1 *');
    rmSync(dir, { recursive: true });
    writeFileSync(dir, '');
    await run('backup run state');
    return () => {
      rmSync(dir);
      mkdirSync(dir);
      return ok('backup run state');
    };
  },
  during: async ({ scrape }) =>
    expect(await scrape()).toContain('backup_last_run_succeeded{name="state"} 0'),
  after: async ({ scrape }) =>
    expect(await scrape()).toContain('backup_last_success_timestamp_seconds{'),
};

const silentServers: Scene = {
  kinds: ['delivery-failed', 'git-paused', 'git-run-failed'],
  cause: async ({ ok, run }) => {
    await ok('notify add beat http://127.0.0.1:9001/beat --type heartbeat');
    for (const name of ['pushed', 'resting'])
      await run(`git add ${name} http://127.0.0.1:9001/${name}.git`);
    await ok('git pause resting');
    return async () => {
      for (const line of ['notify rm beat', 'git rm pushed', 'git rm resting']) await ok(line);
    };
  },
  after: async ({ ok }) => expect(await ok('notify test ops')).toContain('has accepted'),
};

const vanishedRepository: Scene = {
  kinds: ['git-unreachable'],
  cause: async ({ manager, ok }) => {
    const job = '{image: busybox, triggers: {schedule: ["0 3 1 1 *"]}}';
    const git = 'git -c user.name=a -c user.email=a@example.com';
    manager.shell(`cd ${manager.dir}; git init -q polled; cd polled; echo 'jobs: {yearly: ${job}}' >compose.yaml
      git add .; ${git} commit -qm First`);
    const server = manager.start([
      'git',
      'daemon',
      '--verbose',
      '--export-all',
      '--listen=127.0.0.1',
      `--base-path=${manager.dir}`,
    ]);
    await untilPrinted(server.stderr, /Ready to rumble/);
    await ok('git add polled git://127.0.0.1/polled --poll 2s');
    await ok('git logs --follow polled');
    manager.shell(`cd ${manager.dir}; mv polled moved`);
    return async () => manager.shell(`cd ${manager.dir}; mv moved polled`);
  },
  after: ({ ok }) => ok('git rm polled'),
};

const sickMachine: Scene = {
  kinds: ['clock-wrong', 'disk-filling'],
  cause: async ({ worker }) => {
    worker.shell(
      `cd ${worker.dir}/root; fallocate -l $(($(df -m --output=avail . | tail -1) - 70))M filler`,
    );
    worker.setClock(120);
    return async () => {
      worker.setClock(0);
      worker.shell(`rm ${worker.dir}/root/filler`);
    };
  },
  during: async ({ status }) => {
    for (const { usage } of (await status()).nodes)
      expect([usage.diskBytes > 9e8, usage.memoryFreeBytes > 0]).toEqual([true, true]);
  },
};

const missingAddress: Scene = {
  kinds: ['listener-closed'],
  cause: async ({ worker }) => {
    worker.configure({ metrics: { listen: '198.19.0.9:7381' } });
    await stopDaemon(worker);
    await worker.ok(['info']);
    // For later starts.
    worker.configure({ metrics: false });
    return async () => worker.shell('ip address add 198.19.0.9/32 dev lo');
  },
  during: async ({ notices }) => expect(notices()).toContain('problem listener-closed'),
};

const lostNode: Scene = {
  kinds: ['node-down', 'waits-for-node'],
  cause: async ({ worker, up }) => {
    const db = serviceOn(
      'node.hostname==node2',
      `${sleeps}, network_mode: none, restart: always, volumes: [/data]`,
    );
    expect(await up('bound', `services: {db: ${db}}`)).toMatchObject({ code: 0 });
    await worker.powerOff();
    return () => boot(worker);
  },
};

const lostMajority: Scene = {
  kinds: ['no-quorum', 'store-alarm'],
  sideEffects: ['node-down', 'manager-unreachable'],
  cause: async ({ worker, ok, run, up }) => {
    await up('kept', `services: {db: ${serviceOn(here, `${sleeps}, network_mode: none`)}}`);
    await ok('node promote node2');
    await expect.poll(async () => (await run('status')).stdout, patiently).toContain('two-voters');
    await expect.poll(() => ok('node ls'), patiently).toContain('Reachable');
    await worker.powerOff();
    return async () => {
      await boot(worker);
      await expect.poll(async () => (await run('node demote node2')).code, patiently).toBe(0);
    };
  },
  during: async ({ status }) => expect((await status()).applications).toMatchObject([{ name: 'kept' }]),
};

/** By the title of the test that plays them together. They need two machines. */
export const quickScenes: Readonly<Record<string, readonly Scene[]>> = {
  'faults of applications and machines': [
    brokenApplication,
    // No route can be deployed once the port of a proxy is taken.
    failingRequests,
    takenPorts,
    missingAddress,
    failedUpdates,
    forgottenSettings,
    undeliveredFiles,
    unplaceable,
    failedBackup,
    silentServers,
    vanishedRepository,
    sickMachine,
  ],
  'what a file expects of its host': [lateMount, pausedHome],
  'a lost node': [lostNode],
  'a lost quorum': [lostMajority],
};
