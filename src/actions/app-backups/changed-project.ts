import { relative } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { firstOf } from '../../base/units.ts';
import { isLimited } from '../../model/access/user.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import { projectDirOf } from '../../model/data/mount-kinds.ts';
import { readPlainFile } from '../../os/plain-file.ts';
import type { Caller } from '../caller.ts';
import { warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import { storedRevision } from '../../cluster/decide/revisions/stored-revision.ts';
import { summarizeRevisions } from '../../cluster/decide/rollback.ts';

/**
 * Names the files of the project that differ from the backup, because the next `up` would deploy them again. Those of
 * another machine count as they were last deployed.
 */
export function warnOfChangedProject(
  command: Command,
  { deployment }: Manifest,
  { user }: Caller,
): void {
  const { queries, nodeId } = command.context;
  const {
    project: { name },
    loadedFrom: saved,
    commit,
    isConfined,
  } = deployment;
  if (saved === undefined || commit !== undefined) return;
  const last = summarizeRevisions(queries.view(), name).find(
    (one) => (one.restores ?? one.restoredFrom) === undefined,
  );
  const deployed = last && storedRevision(queries.view(), name, last.number)?.source;
  // A deployer must not choose what root reads.
  const isHere =
    !isLimited(user) &&
    isConfined !== true &&
    saved.isRemote !== true &&
    (queries.get('project', name)?.nodeId ?? nodeId) === nodeId;
  const dir = projectDirOf(saved);
  const presentOf = (path: string): string | null | undefined => {
    const found = isHere ? readPlainFile(path, { maxBytes: limits.dataFileBytesMax }) : null;
    if (found?.kind === 'file') return base64FromBytes(found.content);
    return deployed?.files[`${projectDirOf(deployed)}${path.slice(dir.length)}`];
  };
  const names = Object.entries(saved.files).flatMap(([path, content]) =>
    isWithin(dir, path) && (presentOf(path) ?? content) !== content ? relative(dir, path) : [],
  );
  if (names.length > 0)
    warn(
      command,
      `these files of the project differ from the backup, and the next \`compose up\` would deploy them again: ` +
        `${firstOf(names.sort())} (to get the backup's files after the restore: ` +
        `flotilla compose -p ${name} source -o DIR)`,
    );
}
