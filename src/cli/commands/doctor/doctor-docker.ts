import { isAppError } from '../../../base/app-error.ts';
import type { Check } from '../../../os/doctor-disk.ts';
import { realClock } from '../../../os/real-clock.ts';
import { listApplications } from '../../../wire/docker-engine/applications.ts';
import { dockerEngine } from '../../../wire/docker-engine/client.ts';
import { dockerGlanceMsMax, findRunningDocker } from '../../../wire/docker-engine/socket.ts';

/** Lists the applications of a real Docker on this machine. Having some is no fault. */
export async function dockerChecks(dockerHost: string | undefined): Promise<Check[]> {
  const path = findRunningDocker(dockerHost);
  if (path === null) return [];
  const check = { name: 'docker', isOk: true, isRequired: false, fix: null };
  try {
    const names = (
      await listApplications(dockerEngine(path, realClock), { msMax: dockerGlanceMsMax })
    ).map(
      ({ name, containers, volumes }) =>
        `${name} (${containers.some((one) => one.isRunning) ? 'running' : 'stopped'}, volumes: ${volumes.length})`,
    );
    const found = `has ${names.join(', ')}; to move one with its data: flotilla import-docker NAME`;
    return names.length === 0 ? [] : [{ ...check, found }];
  } catch (error) {
    if (!isAppError(error)) throw error;
    return [{ ...check, isOk: false, found: error.message, fix: error.hint ?? null }];
  }
}
