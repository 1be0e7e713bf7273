import type { upgradeDatabase } from '../../api/databases.ts';
import { changeOverride } from '../../api/overrides.ts';
import { isAppError } from '../../base/app-error.ts';
import { badRequest } from '../../base/bad-request.ts';
import { familiarName, parseImageName } from '../../base/image-reference.ts';
import type { ValueOf } from '../../base/shape.ts';
import { serverVersionOf, tagFor, upgradeWayOf } from '../../model/data/database-versions.ts';
import { databaseNames } from '../../model/revisions/override.ts';
import { backUpApplication } from '../app-backups/backup.ts';
import { awaitEarlier, awaitRelease } from '../app-backups/preconditions.ts';
import type { Caller } from '../caller.ts';
import { warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import { type DeployedDatabase, findDatabase } from './deployed-database.ts';
import { upgradeThroughDump } from './through-dump.ts';
import { pullDatabaseImageOnNode } from '../../api/needs.ts';

type Wanted = ValueOf<typeof upgradeDatabase.body.shape> & { readonly project: string };

/** `database upgrade`. Errors: DAEMON_BAD_REQUEST, and those of a pull, a backup, a restore and a deployment. */
export async function upgrade(command: Command, wanted: Wanted, caller: Caller): Promise<void> {
  const { report, signal } = command;
  await awaitEarlier(command, wanted.project);
  await awaitRelease(command, wanted.project);
  const database = findDatabase(command, wanted.project, wanted.database);
  const { kind, service, node, project } = database;
  const { name, tag: presentTag, id: presentId } = runningImageOf(database);
  const tag = wanted.to === undefined ? presentTag : tagFor(wanted.to, presentTag);
  const reference = `${name}:${tag}`;
  const event = { kind: 'progress', id: databaseNames[kind].title } as const;
  report({ ...event, status: 'working', text: 'Pulling', details: reference });
  const body = { reference, platform: service.spec.platform, presentId };
  const { digest, present, next } = await node.call(pullDatabaseImageOnNode, { body }, signal);
  const facts = [
    { ...present, tag: presentTag },
    { ...next, tag },
  ] as const;
  const [from, to] = facts.map((one) => serverVersionOf(kind, one));
  if (next.id === present.id && tag === presentTag)
    return report({
      ...event,
      status: 'done',
      text: 'Unchanged',
      details: `${from} is the newest ${reference}`,
    });
  const way = upgradeWayOf(kind, ...facts);
  if (way === 'backwards')
    throw badRequest(
      `${reference} has version ${to}, which may not read the data of ${from}`,
      `to go back, restore a backup from before the upgrade: flotilla backup snapshots -p ${project}`,
    );
  report({ ...event, status: 'working', text: 'Upgrading', details: `from ${from} to ${to}` });
  const image = `${reference}@${digest}`;
  if (way === 'dump')
    await upgradeThroughDump(command, database, {
      image,
      next,
      caller,
      text: `a dump of PostgreSQL ${from}`,
    });
  else await upgradeInPlace(command, database, { image, wanted, caller });
  report({ ...event, status: 'done', text: 'Upgraded', details: `from ${from} to ${to}` });
}

function runningImageOf({
  project,
  service,
  task,
}: DeployedDatabase): Record<'name' | 'tag' | 'id', string> {
  const { state, image } = task.status;
  const parsed = parseImageName(service.spec.image ?? '');
  if (state !== 'running' || image === undefined || !parsed.ok)
    throw badRequest(`the database ${service.name} is not running`, `flotilla status ${project}`);
  return { name: familiarName(parsed.value), tag: parsed.value.tag ?? 'latest', id: image.id };
}

async function upgradeInPlace(
  command: Command,
  { kind, project }: DeployedDatabase,
  {
    image,
    wanted,
    caller,
  }: { readonly image: string; readonly wanted: Wanted; readonly caller: Caller },
): Promise<void> {
  const { context, report, signal } = command;
  // The minor versions of PostgreSQL share one format of files. The other servers may convert theirs.
  const backupId = kind === 'postgres' ? null : await backUpFirst(command, wanted, caller);
  const body = { kind: 'set-database-image', database: kind, image } as const;
  try {
    for await (const one of context
      .node(null, caller.user)
      .events(changeOverride, { project, body }, signal))
      if (one.kind === 'change' && one.event.kind !== 'done') report(one.event);
      else if (one.kind === 'diagnostics')
        for (const { message } of one.diagnostics) warn(command, message);
  } catch (error) {
    const place = wanted.repository === undefined ? '' : 'name the same repository, and ';
    if (backupId !== null)
      warn(
        command,
        `the new server may have converted the files; to get the former database back, ${place}run: ` +
          `flotilla backup restore -p ${project} --snapshot ${backupId}`,
      );
    throw error;
  }
}

/** Backs up the application, and returns the ID of the snapshot. */
async function backUpFirst(
  command: Command,
  { project, repository }: Wanted,
  { user }: Caller,
): Promise<string> {
  try {
    return (await backUpApplication(command, { project, repository, user })).id;
  } catch (error) {
    if (isAppError(error))
      warn(command, 'the database is unchanged, because its upgrade needs a backup first');
    throw error;
  }
}
