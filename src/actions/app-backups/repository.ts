import type { ProjectBackup } from '../../api/app-backups.ts';
import { parseJsonText, problemsText } from '../../base/shape.ts';
import { isLimited, type Principal } from '../../model/access/user.ts';
import { type Manifest, manifest } from '../../model/backups/manifest.ts';
import {
  factOf,
  installationOf,
  isRelated,
  manifestTag,
  partialTag,
  tagsOf,
} from '../../model/data/snapshots.ts';
import type { Repository } from '../../os/programs/restic-process.ts';
import { listSnapshots, readFile, type Snapshot } from '../../os/programs/restic.ts';
import { Reach } from '../confine/reach.ts';
import { notPermitted } from '../confine/refusal.ts';
import { checkInput, repositoryOn } from '../data-steps/repository.ts';
import { defaultRepository } from '../data-steps/named-storage.ts';
import type { Command } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import { ask, warn } from '../data-steps/backup-steps.ts';
import { applicationScheduleOf } from '../../cluster/decide/locations/rescue.ts';

type Variables = Readonly<Record<string, string>>;

/** The backups of one application in a repository, as the leader reads them. */
export type Archive = {
  readonly variables: Variables;
  readonly repository: Repository;
  readonly installation: string | undefined;
  /** The snapshots of all its backups, oldest first. */
  readonly list: (onUnreadable?: (message: string) => void) => Promise<Snapshot[]>;
};

/**
 * Without a repository, it is that of the application's schedule, or else the default one. A deployer needs a permit
 * for any but the schedule's, because restic runs as root on the nodes.
 * Errors: DAEMON_NOT_PERMITTED, ENGINE_VOLUME_BACKUP, ENGINE_PROGRAM_MISSING.
 */
export function archiveOf(
  command: Pick<Command, 'context' | 'signal' | 'report'>,
  {
    project,
    given = {},
    user,
  }: {
    readonly project: string;
    readonly given: Variables | undefined;
    readonly user: Principal | undefined;
  },
): Archive {
  const { context, signal } = command;
  const place = given['RESTIC_REPOSITORY'] ?? '';
  const scheduled =
    place === '' ? applicationScheduleOf(context.queries.view(), project)?.source.repository : undefined;
  if (place === '' && scheduled === undefined && isLimited(user))
    throw backupFailure(
      `${project} has no backup schedule, and only an admin may use the server's storages without one`,
      `ask an admin to run this command, or to schedule backups: flotilla backup schedule ${project} -p ${project}`,
      { flag: '--repo' },
    );
  const variables =
    place === '' ? (scheduled ?? defaultRepository(context.queries, user) ?? given) : given;
  checkInput({ repository: variables });
  if (isLimited(user) && scheduled === undefined) {
    const needed = { kind: 'repository', value: withoutLogins(place), path: '' } as const;
    const [missing] = new Reach(context, project).missing([needed]);
    if (missing !== undefined) throw notPermitted(project, missing, 'the backups');
    // Others name files of the node, or other servers.
    const other = Object.keys(given).find(
      (name) => !/^RESTIC_|_(?:KEY|KEY_ID|TOKEN|SAS|REGION|ACCOUNT_ID|ACCOUNT_NAME)$/.test(name),
    );
    if (other !== undefined)
      throw backupFailure(`a deployer can't pass ${other} to restic`, `unset ${other}`);
  }
  const repository = repositoryOn(context, variables, {
    signal,
    warn: (message) => warn(command, message),
  });
  const [installation] = context.queries.all('cluster').map(installationOf);
  // A deployer without the password must not read the application of that name in another cluster.
  const isVisible = (one: Snapshot): boolean =>
    !isLimited(user) || scheduled === undefined || isRelated(one, installation);
  return {
    variables,
    repository,
    installation,
    list: async (onUnreadable) =>
      (await listSnapshots(repository, tagsOf({ application: project }).join(), onUnreadable)).filter(
        isVisible,
      ),
  };
}

export function isManifest({ tags }: Snapshot): boolean {
  return tags.includes(manifestTag);
}

export async function listBackups({ list, installation }: Archive): Promise<ProjectBackup[]> {
  return (await list())
    .filter(isManifest)
    .toReversed()
    .map((one) => ({
      id: one.id.slice(0, 8),
      timeMs: Date.parse(one.time),
      revision: Number.parseInt(factOf(one, 'revision') ?? '', 10) || 0,
      sizeBytes: Number(factOf(one, 'size')) || 0,
      schedule: factOf(one, 'schedule') ?? null,
      isOwn: isRelated(one, installation),
      ...(one.tags.includes(partialTag) && { isPartial: true }),
    }));
}

export async function readManifest({ repository }: Archive, { id }: Snapshot): Promise<Manifest> {
  const parsed = parseJsonText(manifest, await readFile(repository, id, manifestTag), manifestTag);
  if (parsed.kind === 'parsed') return parsed.value;
  throw backupFailure(
    `backup ${id.slice(0, 8)} can't be read: ${problemsText(parsed.problems)}`,
    'a later version of Flotilla may have made it',
  );
}

/** A path can be another repository on each node, and a backup that is spread over two can't be restored. */
export async function requireSameRepository(
  command: Command,
  { variables }: Archive,
  { id, nodeIds }: { readonly id: string; readonly nodeIds: readonly string[] },
): Promise<void> {
  for (const node of [...new Set(nodeIds)].map((one) => command.context.node(one))) {
    if (node.isHere) continue;
    const { repositoryId } = await ask(command, node, { kind: 'open', repository: variables });
    if (repositoryId !== id)
      throw backupFailure(
        `${node.hostname} and ${command.context.facts.hostname} have different repositories at that place`,
        'mount the same storage on all nodes, or use a repository on a server',
      );
  }
}
