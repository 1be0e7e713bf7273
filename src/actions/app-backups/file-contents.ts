import { limits } from '../../base/limits.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import type { Deployment } from '../../model/deployment.ts';
import type { Command } from '../data-steps/command.ts';
import {
  contentsHere,
  contentsOfDeployment,
  reserveContents,
  supplyContents,
} from '../project-files/contents.ts';
import type { SaveOnce } from './save-once.ts';
import { sha256Hex } from '../../base/sha256.ts';

/** Saves the contents of the files that a revision only lists. */
export async function saveContents(
  { context, saveOnce, signal }: Command & { readonly saveOnce: SaveOnce },
  deployment: Deployment,
): Promise<Pick<Manifest, 'contents'>> {
  const project = deployment.project.name;
  const digests = await contentsOfDeployment(deployment);
  if (digests.length === 0) return {};
  await supplyContents(context, { project, nodeId: context.nodeId, digests, signal });
  const contents = await saveOnce({
    name: 'contents',
    digest: sha256Hex(digests.join()),
    read: () => contentsHere(context, project).read(digests),
  });
  return { contents };
}

/** Loads the contents that `saveContents` has saved onto the leader. `read` fetches a snapshot. */
export async function loadContents(
  { context }: Command,
  { deployment, contents }: Manifest,
  read: (
    snapshot: string,
    use: (pieces: AsyncIterable<Uint8Array>) => Promise<unknown>,
  ) => Promise<void>,
): Promise<void> {
  if (contents === undefined) return;
  const project = deployment.project.name;
  const [stored, digests] = [contentsHere(context, project), await contentsOfDeployment(deployment)];
  reserveContents(context, project, digests);
  if (stored.missing(digests).length > 0)
    await read(contents, (pieces) => stored.receive(pieces, limits.listedFilesBytesMax));
}
