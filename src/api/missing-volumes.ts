import { nullIfRefused } from '../base/app-error.ts';
import type { Client } from './client.ts';
import { createVolume, inspectVolume } from './volumes.ts';

export type WantedVolume = {
  readonly name: string;
  readonly driver: string;
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
};

/** Creates the volumes that a container's mounts describe. As in Docker, one that exists is used as it is. */
export async function createMissingVolumes(
  call: Client<unknown>['call'],
  volumes: readonly WantedVolume[],
): Promise<void> {
  for (const body of volumes) {
    const found = await call(inspectVolume, { name: body.name }).catch(nullIfRefused);
    if (found === null) await call(createVolume, { body });
  }
}
