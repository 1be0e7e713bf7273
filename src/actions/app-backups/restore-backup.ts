import { join } from 'node:path';
import type { restoreProject } from '../../api/app-backups.ts';
import type { ValueOf } from '../../base/shape.ts';
import { restoreOf } from '../../manager/data-lock.ts';
import { isLimited } from '../../model/access/user.ts';
import { fileFacts, readPieces } from '../../os/files.ts';
import type { Caller } from '../caller.ts';
import { imagesOn } from '../images/node-images.ts';
import { checkProjectName } from '../projects/project-name.ts';
import type { Command } from '../volume-data/command.ts';
import { backupFailure } from '../volume-data/container-command.ts';
import { noteBackup } from '../volume-data/pause.ts';
import { fetchSnapshot } from '../volume-data/restic-steps.ts';
import { chooseBackup } from './choose.ts';
import { type Archive, archiveOf } from './repository.ts';
import { giveUpRestore } from './restore-record.ts';
import { restoreFrom, type RestoreSource, type Restoring } from './restore.ts';
import { ask } from './steps.ts';

type Wanted = ValueOf<typeof restoreProject.body.shape> & { readonly project: string };

/** `compose restore`: a restore whose source is a backup in a repository. */
export async function restoreApplication(
  command: Command,
  wanted: Wanted,
  caller: Caller,
): Promise<void> {
  const { context } = command;
  const { project, from = project } = wanted;
  checkProjectName(project);
  checkProjectName(from);
  if (wanted.isToCancel === true) return restoreOf(context, project)?.abort();
  if (wanted.isToGiveUp === true) return giveUpRestore(command, project);
  const archive = archiveOf(command, { project: from, given: wanted.repository, user: caller.user });
  const { backup, text, savedMs } = await chooseBackup(command, archive, { ...wanted, from, caller });
  const source: RestoreSource = {
    backup,
    text: `snapshot ${text}`,
    savedMs,
    backupMs: from === project ? savedMs : undefined,
    loadImages: (restoring) => loadImages(restoring, archive),
    fetch: async (restoring, { snapshot, dump, isFile }, { nodeId, place }) => {
      const content = dump !== undefined ? 'dump' : isFile === true ? 'file' : 'dir';
      const step = { place, suffix: restoring.suffix, repository: archive.variables, snapshot };
      return (
        (await ask(restoring, context.node(nodeId), { kind: 'fetch', ...step, content })).inode ?? ''
      );
    },
  };
  await restoreFrom(command, source, caller);
  if (backup.missing === undefined) await noteBackup(command, `proved/${from}`, []);
}

/** They get no names, which may belong to other images by now. Other nodes copy them from the leader. */
async function loadImages(
  { context, backup, caller, suffix, signal, report }: Restoring,
  archive: Archive,
): Promise<void> {
  const here = imagesOn(context.node(null));
  const transfers = await context.engine.volumes.transfers();
  for (const [serviceName, { id, snapshot }] of Object.entries(backup.images)) {
    // A deployer has to show that the backup has the image, and not only its ID.
    if (
      snapshot === undefined ||
      (!isLimited(caller.user) && (await here.find(id, [], signal)).id === id)
    )
      continue;
    const event = { kind: 'progress', id: `Image of ${serviceName}` } as const;
    report({ ...event, status: 'working', text: 'Loading' });
    const incoming = { name: `image.${suffix}`, id: suffix };
    const load = async (dir: string): Promise<void> => {
      await fetchSnapshot(context, archive.repository, { snapshot: { id: snapshot }, dir });
      const file = await fileFacts(join(dir, 'image'));
      if (file?.kind !== 'file') throw backupFailure(`snapshot ${snapshot} has no image`);
      const pieces = readPieces(join(dir, 'image'), { offset: 0, sizeBytes: file.sizeBytes });
      for await (const _ of here.load(pieces, { id, names: [] }, signal));
    };
    await transfers.receiveBy(incoming, load, signal).finally(() => transfers.discard(incoming));
    report({ ...event, status: 'done', text: 'Loaded' });
  }
}
