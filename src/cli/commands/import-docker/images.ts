import type { DockerImport } from '../../../api/docker-import.ts';
import { loadImages, tagImage } from '../../../api/image-transfers.ts';
import { inspectImage } from '../../../api/images.ts';
import { isAppError } from '../../../base/app-error.ts';
import type { ChangeEvent } from '../../../model/progress.ts';
import { realClock } from '../../../os/real-clock.ts';
import { dockerEngine } from '../../../wire/docker-engine/client.ts';
import type { ApiClient } from '../../context.ts';
import { slowMsMax } from './read-docker.ts';

/** Copies the images that the containers run, by their IDs, because tags move. Returns the import with our IDs. */
export async function* copyImages(
  client: ApiClient,
  wanted: DockerImport,
  signal: AbortSignal,
): AsyncGenerator<ChangeEvent, DockerImport> {
  const docker = dockerEngine(wanted.docker.socketPath, realClock);
  const idOf = (name: string): Promise<string | null> =>
    client.call(inspectImage, { name }, signal).then(
      (found) => found.Id,
      (error: unknown) => (isAppError(error, 'DAEMON_IMAGE_NOT_FOUND') ? null : Promise.reject(error)),
    );
  const copied = new Map<string, string>();
  const applications: DockerImport['applications'][number][] = [];
  for (const application of wanted.applications) {
    const images = { ...application.images };
    for (const [service, pin] of Object.entries(images)) {
      const name = application.deployment.project.services[service]?.image ?? pin.id;
      if (!copied.has(pin.id) && (await idOf(pin.id)) === null) {
        yield { kind: 'progress', id: `Image ${name}`, status: 'working', text: 'Copying' };
        const body = docker.stream('GET', `/images/${pin.id}/get`, { signal, msMax: slowMsMax });
        for await (const { id } of client.events(loadImages, { body }, signal)) copied.set(pin.id, id);
        yield { kind: 'progress', id: `Image ${name}`, status: 'done', text: 'Copied' };
      }
      const id = copied.get(pin.id) ?? pin.id;
      // Docker's containerd store has other IDs, and digests even for images that no registry has.
      if (id !== pin.id) images[service] = { ...pin, id, digest: null };
      const holder = name.includes('sha256:') ? id : await idOf(name);
      if (holder === null) await client.call(tagImage, { name: id, target: name }, signal);
      else if (holder !== id) {
        const message =
          `Flotilla already has a different image ${name}. ${service} runs Docker's image now, but its next ` +
          'deployment takes the other one, unless you build or pull it again';
        yield { kind: 'warning', code: 'DAEMON_IMPORT_NOTE', message };
      }
    }
    applications.push({ ...application, images });
  }
  return { ...wanted, applications };
}
