import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { hasPeers } from '../../bench/peers/docker.ts';
import { installDocker } from '../../lab/docker.ts';
import type { Site } from '../../lab/import/site.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import { condaPrefix, debianPrefix } from '../programs.ts';

/** A machine with Flotilla and the real Docker, for all tests of a file. `flags`: for dockerd. */
export function useRealDocker(take: (site: Site) => void, flags: readonly string[] = []): void {
  let lab: Lab | undefined;
  beforeEach(({ skip }) => skip(!hasPeers, 'PEERS names no scripts for Docker'));
  beforeAll(async () => {
    if (!hasPeers) return;
    lab = await openLab({ nodes: 1, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
    const [machine] = lab.machines;
    take({ lab, machine, docker: await installDocker(machine, flags) });
    // The first run installs Docker.
  }, 900_000);
  afterAll(() => lab?.close(), 60_000);
}

const composePrograms = {
  newest: async () => join(await condaPrefix('docker-compose=5.5.1'), 'bin/docker-compose'),
  'Debian 13': async () =>
    join(
      await debianPrefix('trixie', 'docker-compose'),
      'usr/libexec/docker/cli-plugins/docker-compose',
    ),
};

/** The variables with which `docker compose` is that version. */
export async function composeEnv({ machine }: Site, version: keyof typeof composePrograms) {
  const dir = join(machine.dir, `compose of ${version}`);
  if (mkdirSync(join(dir, 'cli-plugins'), { recursive: true }) !== undefined)
    symlinkSync(await composePrograms[version](), join(dir, 'cli-plugins', 'docker-compose'));
  return { DOCKER_CONFIG: dir };
}
