import { isWithin } from '../../base/absolute-path.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { counted } from '../../base/units.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import type { Owners } from '../../model/backups/owners.ts';
import { projectDirOf, readMounts, sourcesOf } from '../../model/data/mount-kinds.ts';
import { filledPathOf } from '../../model/data/file-keys.ts';
import type { Deployment } from '../../model/deployment.ts';
import { supports } from '../../model/node-version.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import { isAppError } from '../../base/app-error.ts';
import { ownersFor, ownersOn } from './owners.ts';
import { hasList, joinParts } from '../../os/packed-files.ts';

type Wanted = {
  readonly loadedFrom?: Deployment['loadedFrom'] | null;
  /** The read-only files that a cluster mounts as copies. */
  readonly files?: Deployment['files'];
  readonly isConfined?: boolean | undefined;
  readonly commit?: string | undefined;
  readonly nodeId: string;
  /** The paths that a restore is about to bring. */
  readonly restored?: readonly string[];
  readonly owners?: Owners | undefined;
};

/**
 * Writes the compose files and the copies of read-only files that a revision has, where its directory has lost them.
 * A push and a laptop have no such directory, and a deployer must not choose where root writes. Returns the written
 * paths.
 */
export async function writeProjectFiles(
  command: Command,
  { loadedFrom: source, files: mounted = {}, isConfined, commit, nodeId, restored = [], owners }: Wanted,
): Promise<readonly string[]> {
  const { context, report } = command;
  if (source == null || isConfined === true || commit !== undefined || source.isRemote === true)
    return [];
  if (!supports(context.queries.get('node', nodeId), 'restoredProjectFiles')) return [];
  const dir = projectDirOf(source);
  const isWanted = (path: string): boolean =>
    dir.length > 1 &&
    path === cleanPath(path) &&
    isWithin(dir, path) &&
    !restored.some((one) => isWithin(one, path));
  const files = Object.entries(source.files).flatMap(([path, content]) =>
    content !== null && isWanted(path) ? [[path, content] as const] : [],
  );
  const copies = [
    ...Object.entries(source.copies).filter(([path]) => isWanted(path)),
    ...Object.entries(mounted).flatMap(([path, { digest, parts }]) =>
      isWanted(path) && filledPathOf(path) === null && !hasList(parts[0] ?? '')
        ? [[path, { digest, archive: base64FromBytes(joinParts(parts)) }] as const]
        : [],
    ),
  ];
  if (files.length + copies.length === 0) return [];
  const node = context.node(nodeId);
  try {
    const { written = [] } = await ask(command, node, {
      kind: 'write-project',
      configFiles: source.configFiles,
      files: Object.fromEntries(files),
      copies: Object.fromEntries(copies),
      ...ownersFor(command, nodeId, owners),
    });
    const details = `on ${node.hostname} (${counted(written.length, 'path')})`;
    if (written.length > 0)
      report({ kind: 'progress', id: `Project ${dir}`, status: 'done', text: 'Written', details });
    return written;
  } catch (error) {
    if (!isAppError(error) || command.signal.aborted) throw error;
    warn(command, `the files of the project could not be written to ${dir}: ${error.message}`);
    return [];
  }
}

/** The owners that `writeProjectFiles` will need, as the project's node has them now. */
export async function projectOwnersOf(
  command: Command,
  { project, loadedFrom: source, files, isConfined, commit }: Deployment,
): Promise<Owners> {
  const nodeId = command.context.queries.get('project', project.name)?.nodeId;
  if (source == null || isConfined === true || commit !== undefined || nodeId == null) return {};
  const paths = Object.keys({ ...source.files, ...source.copies, ...files });
  const dir = projectDirOf(source);
  return ownersOn(
    command,
    nodeId,
    paths.filter((one) => isWithin(dir, one)),
  );
}

/** Lets containers wait for paths that had files. Returns those that none of these nodes has. */
export async function awaitPaths(
  command: Command,
  {
    project,
    paths,
    nodeIds,
  }: {
    readonly project: string;
    readonly paths: readonly string[];
    readonly nodeIds: readonly string[];
  },
): Promise<string[]> {
  const { queries, node } = command.context;
  const missing = new Set(paths);
  for (const id of paths.length === 0 ? [] : nodeIds) {
    if (!supports(queries.get('node', id), 'restoredProjectFiles')) continue;
    const { present = [] } = await ask(command, node(id), { kind: 'await', project, paths });
    for (const path of present) missing.delete(path);
  }
  return [...missing];
}

/** Without a mount in it, the project's directory may have been on a laptop, so only a recovery writes it then. */
export async function restoreProjectFiles(
  command: Command,
  { deployment, parts, projectOwners }: Manifest,
  { callerNodeId, isRecovery }: { readonly callerNodeId: string; readonly isRecovery: boolean },
): Promise<void> {
  const { queries } = command.context;
  const { project, files = {}, loadedFrom, isConfined } = deployment;
  const dir = projectDirOf(deployment);
  const restored = parts.flatMap((one) => (one.kind === 'path' ? one.name : []));
  const inPlace = sourcesOf(readMounts(project, dir), 'source').filter(
    (one) => files[one] === undefined,
  );
  const mounted = [...restored, ...inPlace, ...Object.keys(loadedFrom?.copies ?? {})];
  if (!isRecovery && !mounted.some((one) => isWithin(dir, one))) return;
  const home = queries.get('node', queries.get('project', project.name)?.nodeId ?? '');
  const nodeId = home?.status === 'ready' ? home.id : callerNodeId;
  // The project's node may have had none of its files, as after a deployment from a laptop.
  const known = [...parts.map((one) => one.owners), projectOwners];
  const owners = Object.fromEntries(known.flatMap((one) => Object.entries(one ?? {})));
  await writeProjectFiles(command, { ...deployment, nodeId, restored, owners });
  // A recovery has seen to these already, and a deployed application runs on the files that it has.
  if (isRecovery || isConfined === true || queries.services(project.name).length > 0) return;
  const paths = inPlace.filter((path) => !restored.some((one) => isWithin(one, path)));
  for (const path of await awaitPaths(command, { project: project.name, paths, nodeIds: [nodeId] }))
    warn(command, `the backup lacks ${path}, so its containers wait until you put it back`);
}
