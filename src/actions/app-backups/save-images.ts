import { isAppError } from '../../base/app-error.ts';
import type { Manifest, SavedApplication } from '../../model/backups/manifest.ts';
import type { ImageInfo } from '../../model/container.ts';
import { credentialsOf } from '../images/image-transfers.ts';
import { copyFromAnyNode } from '../images/node-images.ts';
import { loginsOfApplication } from '../revisions/logins.ts';
import type { Command } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { warn } from '../data-steps/backup-steps.ts';
import type { SaveOnce } from './save-once.ts';

/** By default, only the images that no registry has. A restore asks no registry for a saved image. */
export async function saveImages(
  saving: Command & { readonly saveOnce: SaveOnce },
  application: SavedApplication,
  hasAllImages: boolean,
): Promise<Manifest['images']> {
  const { context, saveOnce, signal, report } = saving;
  const images = { ...application.images };
  for (const name of Object.keys({ ...application.deployment.project.services, ...images })) {
    const isNeeded = images[name]?.digest === null;
    if (!isNeeded && !hasAllImages) continue;
    const event = { kind: 'progress', id: `Image of ${name}` } as const;
    report({ ...event, status: 'working', text: 'Saving' });
    const image = await fetchImage(saving, application, name).catch((error: unknown) => {
      if (isNeeded || !isAppError(error) || signal.aborted) throw error;
      warn(
        saving,
        `the backup lacks the image of ${name}, which a restore has to pull: ${error.message}`,
      );
      return null;
    });
    if (image !== null) {
      const { id, architecture } = image;
      const snapshot = await saveOnce({
        name: 'image',
        digest: id,
        read: () => context.engine.images.save([id], signal),
      });
      const platform = !isNeeded && /^\w{1,20}$/.test(architecture) && { architecture };
      images[name] = { ...images[name], ...platform, id, digest: null, snapshot };
    }
    report({ ...event, status: 'done', text: image === null ? 'Skipped' : 'Saved' });
  }
  return images;
}

/** Brings the image of a service to this node. In a cluster, no node has it before a container needs it. */
async function fetchImage(
  command: Command,
  application: SavedApplication,
  name: string,
): Promise<ImageInfo> {
  const { context, signal } = command;
  const { images } = context.engine;
  const { project } = application.deployment;
  const id = imageIdOf(command, application, name);
  if (id === undefined) throw backupFailure(`service ${name} has no container yet`);
  try {
    if ((await images.get(id)) === null)
      await copyFromAnyNode(context, { id, node: context.nodeId, signal });
    const image = await images.get(id);
    if (image === null) throw backupFailure(`the image ${id} was removed during the backup`);
    return image;
  } catch (error) {
    const reference = application.images[name]?.digest ?? null;
    if (reference === null || !isAppError(error, 'DAEMON_IMAGE_NOT_FOUND')) throw error;
    const credentials = credentialsOf(loginsOfApplication(context, project));
    return images.pull({ reference, platform: project.services[name]?.platform, credentials, signal });
  }
}

/** A service may have no pin. And on another architecture than the leader's, the pinned digest has another ID. */
function imageIdOf(
  { context: { queries } }: Command,
  { deployment: { project }, images }: SavedApplication,
  name: string,
): string | undefined {
  const pin = images[name];
  const service = queries.services(project.name).find((one) => one.name === name);
  if (service === undefined || pin?.digest === null || service.image?.id !== pin?.id) return pin?.id;
  const used = queries
    .tasks(project.name)
    .filter((one) => one.serviceId === service.id && one.specHash === service.specHash)
    .flatMap((one) => one.status.image?.id ?? []);
  return used.find((id) => id === pin?.id) ?? used[0] ?? pin?.id;
}
