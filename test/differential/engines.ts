import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { layerOf } from '../bench/pair.ts';
import { startDocker } from '../bench/peers/docker.ts';
import { dockerSocketOf } from '../e2e/docker/real-client.ts';
import { makeWorld } from '../e2e/product/world.ts';
import { condaPrefix } from '../e2e/programs.ts';
import { type Ran, runProcess } from '../run-process.ts';
import { runCommand } from './command.ts';
import type { Way } from './compare.ts';
import { Observer } from './observer.ts';
import { files, type Step } from './steps.ts';

export type Engine = {
  readonly run: (step: Step) => Promise<Pick<Ran, 'code' | 'stdout' | 'stderr'>>;
  readonly clear: () => Promise<void>;
  readonly observer: Observer;
};

export type Engines = {
  /** dockerd, in a network namespace of its own. */
  readonly startDocker: () => Promise<Engine>;
  readonly startFlotilla: (way: Way) => Promise<Engine>;
  /** The processor time of dockerd and its helpers, which are in a control group of their own. */
  readonly dockerMs: () => number;
};

export const clientVersions = { docker: 'docker-cli=29.5.2', compose: 'docker-compose=2.40.1' };

/** For Go's programs: no threads that spin while they look for work, and fewer collections. */
export const thrifty = { GOMAXPROCS: '1', GOGC: '800' };

/** `opened` ends the daemons. */
export async function prepareEngines(opened: AsyncDisposableStack): Promise<Engines> {
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-differential-'));
  opened.defer(() => rmSync(cwd, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const options = { cwd, timeoutMs: 60_000 };
  const config = join(cwd, 'client');
  mkdirSync(join(config, 'cli-plugins'), { recursive: true });
  const compose = join(await condaPrefix(clientVersions.compose), 'bin', 'docker-compose');
  symlinkSync(compose, join(config, 'cli-plugins', 'docker-compose'));
  const docker = join(await condaPrefix(clientVersions.docker), 'bin', 'docker');
  const clientOf = (socket: string): Engine['run'] => {
    const env = { DOCKER_HOST: `unix://${socket}`, DOCKER_CONFIG: config, HOME: config, ...thrifty };
    return (step) => {
      // Through `docker`, Compose would be started twice.
      const [file, args] = step.startsWith('compose ') ? [compose, step.slice(8)] : [docker, step];
      return runProcess(() => spawn(file, args.split(' '), { cwd, env }), options);
    };
  };
  let dockerMs = (): number => 0;
  return {
    dockerMs: () => dockerMs(),
    startDocker: async () => {
      const layer = await layerOf(process.env['FLOTILLA_TEST_MIRROR'] ?? '');
      // No step sends traffic.
      const flags = '--iptables=false --ip6tables=false';
      const image = { name: 'busybox', layer };
      const real = opened.adopt(await startDocker({ image, flags, env: thrifty }), (one) => one.close());
      dockerMs = real.group.usedMs;
      return opened.adopt(engineOf(real.dockerSocket, clientOf(real.dockerSocket)), (one) =>
        one.clear(),
      );
    },
    startFlotilla: async (way) => {
      const world = opened.adopt(await makeWorld({ logLevel: 'info' }), (one) =>
        one.close().then(() => undefined),
      );
      const socket = dockerSocketOf(world);
      const own: Engine['run'] = (step) => runCommand(step.split(' '), { ...options, env: world.env });
      return opened.adopt(engineOf(socket, way === 'socket' ? clientOf(socket) : own), (one) =>
        one.clear(),
      );
    },
  };
}

function engineOf(socket: string, run: Engine['run']): Engine {
  const observer = new Observer(socket);
  let hasApplication = false;
  return {
    observer,
    run: async (step) => {
      hasApplication ||= step.startsWith('compose ');
      if (/^[A-Z]+ \//.test(step)) {
        const { status, message } = await observer.request(...step.split(' '));
        return { code: status, stdout: '', stderr: message };
      }
      if (!step.startsWith('recreate ')) return run(step);
      const stderr = await observer.recreate(step.slice(9));
      return { code: stderr === '' ? 0 : 1, stdout: '', stderr };
    },
    clear: async () => {
      if (hasApplication) await run('compose down -v --remove-orphans');
      hasApplication = false;
      await observer.clear();
    },
  };
}
