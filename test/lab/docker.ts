import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { installPeers } from '../bench/peers/docker.ts';
import { type Ran, runProcess, type RunOptions } from '../run-process.ts';
import type { Machine } from './machine.ts';

/** The real Docker on a simulated machine. It sees the same paths as Flotilla there. */
export type Docker = {
  /** The path of the command `docker`, for shell commands on the machine. */
  readonly program: string;
  readonly run: (args: readonly string[], options?: RunOptions) => Promise<Ran>;
  /** Like `run`. Errors: if the exit code is not 0. */
  readonly ok: (args: readonly string[], options?: RunOptions) => Promise<string>;
  /** Starts dockerd again after `powerOn`. It revives containers by their restart policies. */
  readonly boot: () => Promise<void>;
  readonly signalDaemon: (signal: NodeJS.Signals) => void;
};

/** Its socket is the machine's /var/run/docker.sock, and it pulls from the lab's mirror. `flags`: for dockerd. */
export async function installDocker(machine: Machine, flags: readonly string[] = []): Promise<Docker> {
  const root = join((await installPeers()).dir, 'sid');
  const dir = join(machine.dir, 'docker');
  mkdirSync(dir, { recursive: true });
  const [program, daemon, log] = [join(dir, 'docker'), join(dir, 'dockerd'), join(dir, 'log')];
  const { registries } = JSON.parse(readFileSync(join(machine.dir, 'config.json'), 'utf8'));
  const mirrors = (registries?.insecure ?? []).map(
    (one: string) => `--registry-mirror=http://${one} --insecure-registry=${one}`,
  );
  writeFileSync(program, script(root, 'docker "$@"'), { mode: 0o755 });
  const dockerd = `dockerd --data-root=${dir}/data ${mirrors.join(' ')} "$@" >${log} 2>&1`;
  writeFileSync(daemon, script(root, dockerd), { mode: 0o755 });
  if (flags.some((one) => one.startsWith('--userns-remap'))) {
    writeFileSync(join(dir, 'ids'), 'nobody:200000:65536\nnogroup:200000:65536\n');
    machine.shell(
      `chmod a+x ${machine.dir}/..; for kind in u g; do mount --bind ${dir}/ids /etc/sub\${kind}id; done`,
    );
  }
  const run: Docker['run'] = (args, options = {}) =>
    runProcess(() => machine.start([program, ...args], options), { timeoutMs: 300_000, ...options });
  const boot = async (): Promise<void> => {
    // Otherwise all machines would share this host's /run.
    machine.shell('[ -e /run/lab ] || { mount -t tmpfs -o mode=755 run /run && touch /run/lab; }');
    writeFileSync(log, '');
    const child = machine.startConfined([daemon, ...flags]);
    for (let tries = 0; !readFileSync(log, 'utf8').includes('API listen on'); tries += 1) {
      if (child.exitCode !== null || tries > 1800)
        throw new Error(
          `no dockerd: ${child.stderr?.read() ?? ''}${execFileSync('tail', [log]).toString()}`,
        );
      await sleep(100);
    }
  };
  await boot();
  return {
    program,
    run,
    boot,
    ok: async (args, options) => {
      const { code, stdout, stderr } = await run(args, options);
      if (code === 0) return stdout;
      throw new Error(
        `${machine.name}: docker ${args.join(' ')} ended with ${code}\n${stdout}${stderr}`,
      );
    },
    signalDaemon: (signal) => void machine.shell(`kill -${signal.slice(3)} "$(cat /run/docker.pid)"`),
  };
}

/** Runs a command with the programs and libraries of another root, and all other paths of the machine. */
function script(root: string, command: string): string {
  return `#!/bin/sh
export PATH=/usr/sbin:/usr/bin LD_PRELOAD=
exec unshare --mount sh -ec '
for path in /etc/alternatives /opt /usr; do mount --bind ${root}$path $path; done
exec ${command}' sh "$@"
`;
}
