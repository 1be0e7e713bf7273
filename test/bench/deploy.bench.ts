import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  type Bench,
  type BenchContext,
  type BenchLine,
  line,
  median,
  program,
  timed,
} from './harness.ts';
import { home } from './ours.ts';
import { image, startPair } from './pair.ts';
import { dockerClient } from './peers/docker.ts';
import { writeFiles } from './sample-files.ts';

const ports = { ours: 2201, peer: 2202 };

/** The project of `build-large`, as a checkout with one service. */
function writeProject(dir: string): void {
  writeFiles(join(dir, 'vendor'), { count: 18_000, eachBytes: 10_000 });
  writeFiles(join(dir, 'src'), { count: 50, eachBytes: 2_000 });
  const files = {
    'src/main': '',
    '.dockerignore': '.git\n',
    Dockerfile: `FROM ${image}\nCOPY vendor /app/vendor\nCOPY src /app/src\nRUN cat /app/src/main >/app/built\n`,
    'compose.yaml': 'services: {web: {build: ., init: true, command: httpd -f -h /app}}',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  const git = 'git -c user.name=Team -c user.email=team@example.com -c gc.auto=0 -c core.compression=0';
  execFileSync('sh', ['-ec', `git init -q; ${git} add -A; ${git} commit -qm Start`], { cwd: dir });
}

/** Starts one sshd for both sides, and writes the `ssh` that both use into `dir`. With SENT, that records its input. */
async function startSshd(dir: string, commands: Record<keyof typeof ports, string>) {
  execFileSync(join(home, 'scripts/need.sh'), ['ssh=openssh-client', '/usr/sbin/sshd=openssh-server']);
  const key = join(dir, 'key');
  execFileSync('ssh-keygen', ['-q', '-N', '', '-t', 'ed25519', '-f', key]);
  mkdirSync('/run/sshd', { recursive: true });
  const settings = [
    `HostKey ${key}\nAuthorizedKeysFile ${key}.pub\nStrictModes no\nPidFile none`,
    ...Object.values(ports).map((port) => `ListenAddress 127.0.0.1:${port}`),
    ...Object.entries(ports).map(
      ([side, port]) => `Match LocalPort ${port}\nForceCommand ${commands[side]}`,
    ),
  ];
  writeFileSync(join(dir, 'sshd_config'), `${settings.join('\n')}\n`);
  // Docker's client runs in a root without ssh.
  const ssh =
    `nsenter -t ${process.pid} -m -r /usr/bin/ssh -F none -i ${key} ` +
    '-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR "$@"';
  writeFileSync(join(dir, 'ssh'), `#!/bin/sh\n[ "$SENT" ] || exec ${ssh}\ntee -a "$SENT" | ${ssh}\n`, {
    mode: 0o755,
  });
  const sshd = spawn('/usr/sbin/sshd', ['-D', '-e', '-f', join(dir, 'sshd_config')]);
  await once(sshd.stderr, 'data');
  sshd.stderr.resume();
  return sshd;
}

async function measure({ runs, note }: BenchContext): Promise<BenchLine[]> {
  await using cleanup = new AsyncDisposableStack();
  const { ours, peer } = await startPair();
  for (const side of [ours, peer]) cleanup.defer(side.close);
  const docker = cleanup.adopt(await dockerClient(), (one) => one.close());
  const inRoot = (path: string): string => path.slice(path.lastIndexOf('/share/'));
  const sshd = await startSshd(docker.share, {
    ours: `PATH=${process.env['PATH']} FLOTILLA_RUN=${dirname(ours.dockerSocket)} ${program} system serve-stdio`,
    peer: `${docker.enter('').join(' ')} docker -H unix://${inRoot(peer.dockerSocket)} system dial-stdio`,
  });
  cleanup.defer(() => void sshd.kill());
  const cwd = join(docker.share, 'large');
  writeProject(cwd);
  const commands = {
    ours: [program, 'deploy'],
    peer: [...docker.enter('large'), 'docker', 'compose', 'up', '--build', '-d'],
  };
  let edits = 0;
  const change = async (side: keyof typeof ports, SENT = ''): Promise<number> => {
    writeFileSync(join(cwd, 'src/main'), `${(edits += 1)}\n`);
    const dir = side === 'ours' ? docker.share : inRoot(docker.share);
    const DOCKER_HOST = `ssh://root@127.0.0.1:${ports[side]}`;
    const env = {
      PATH: `${dir}:${process.env['PATH']}`,
      DOCKER_CONFIG: dir,
      TMPDIR: '/tmp',
      DOCKER_HOST,
      SENT,
    };
    return (await timed(commands[side], { cwd, env })).wallMs;
  };
  for (const side of [ours, peer])
    cleanup.defer(async () => {
      await side.command('', ['compose', '-p', 'large', 'down', '-t', '0']);
    });
  const ms = { ours: [] as number[], peer: [] as number[] };
  // The first round sends and builds everything.
  for (let run = 0; run <= runs; run += 1)
    for (const side of ['ours', 'peer'] as const) ms[side].push(await change(side));
  note(`ours ${ms.ours.map(Math.round).join(' ')}, peer ${ms.peer.map(Math.round).join(' ')}`);
  await change('ours', ours.folder('sent'));
  const sent = readFileSync(ours.folder('sent'), 'latin1');
  return [
    line({
      name: 'deploy: one changed line beside 18,000 files',
      unit: 'ms',
      ours: median(ms.ours.slice(1)),
      peer: median(ms.peer.slice(1)),
      peerName: 'docker compose up --build over ssh',
      bar: '<= 0.7',
      goal: '<= 0.35',
    }),
    line({
      name: 'deploy: the first one, with its watch of ten seconds',
      unit: 'ms',
      ours: ms.ours[0],
      peer: ms.peer[0],
      peerName: 'docker compose up --build over ssh',
      bar: '<= 2',
    }),
    line({ name: 'deploy: sent', unit: 'kB', ours: sent.length / 1000, bar: '<= 1000' }),
    // One more than its requests, because both ends first exchange their settings.
    line({
      name: 'deploy: round trips',
      unit: '',
      ours: sent.split(' HTTP/1.1\r\n').length,
      bar: '<= 7',
    }),
  ];
}

export const benches: readonly Bench[] = [{ name: 'deploy', needsRoot: true, run: measure }];
