import { usersOf } from '../../manager/users.ts';
import { hasProject } from '../../model/access/has-project.ts';
import { isLimited, type Principal } from '../../model/access/user.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import { repositoryOf } from '../../model/confine/names.ts';
import { isOwnPath } from '../../model/confine/own-paths.ts';
import { type Permit, permitText } from '../../model/confine/permits.ts';
import { askingWith, ImageReach } from '../confine/images.ts';
import { ownDirFor } from '../confine/own-dir.ts';
import { Reach } from '../confine/reach.ts';
import { notPermitted } from '../confine/refusal.ts';
import type { Command } from '../data-steps/command.ts';
import { warn } from '../data-steps/backup-steps.ts';

/**
 * Whoever has the repository's password can write a manifest, so everything in it is checked like a request.
 * Errors: DAEMON_NOT_PERMITTED.
 */
export function confineData(command: Command, backup: Manifest): void {
  const { project } = backup.deployment;
  const [missing] = unpermittedData(command, backup);
  if (missing !== undefined) throw notPermitted(project.name, missing, 'the backup');
  for (const [name, { id, digest, snapshot }] of Object.entries(backup.images)) {
    const isNamed =
      digest !== null && repositoryOf(digest) === repositoryOf(project.services[name]?.image ?? '');
    if (snapshot === undefined && !isNamed)
      throw notPermitted(project.name, { kind: 'image', value: digest ?? id }, `service ${name}`);
  }
}

/**
 * A copy owns everything that it gets, so the backup is checked under its original names, against the permits of the
 * original. An admin is only warned. Errors: DAEMON_NOT_PERMITTED.
 */
export async function confineCopy(
  command: Command,
  saved: Manifest,
  { project, user }: { readonly project: string; readonly user: Principal | undefined },
): Promise<void> {
  const { records, queries } = command.context;
  const from = saved.deployment.project.name;
  const missing = [...unpermittedData(command, saved), ...(await unpermittedImages(command, saved))];
  if (missing[0] === undefined) return;
  if (isLimited(user)) throw notPermitted(from, missing[0], 'the backup');
  const readers = usersOf(records.read()).filter(
    (one) => one.role === 'deployer' && hasProject(one, project, queries),
  );
  if (readers.length > 0)
    warn(
      command,
      `${project} gets data for which ${from} has no permit (${missing.map(permitText).join(', ')}), ` +
        `and its deployers can read it: ${readers.map((one) => one.name).join(', ')}`,
    );
}

function unpermittedData({ context }: Command, { deployment, parts, external }: Manifest): Permit[] {
  const ownDir = ownDirFor(context, deployment.project.name);
  const needs = [
    ...parts.flatMap(({ kind, name }) =>
      kind === 'anonymous' || (kind === 'path' && isOwnPath(name, ownDir))
        ? []
        : [{ kind, value: name }],
    ),
    ...(['secret', 'config'] as const).flatMap((kind) =>
      external[kind].map(({ name }) => ({ kind, value: name })),
    ),
  ];
  return new Reach(context, deployment.project.name).missing(needs.map((one) => ({ ...one, path: '' })));
}

/** Only the images in the backup itself get new names. The deployment of the copy checks the others. */
async function unpermittedImages(
  { context, signal }: Command,
  { deployment: { project }, images }: Manifest,
): Promise<Permit[]> {
  const reach = new ImageReach(context, [project.name]);
  const checks = Object.entries(project.services).flatMap(([name, { image }]) =>
    image === undefined || images[name]?.snapshot === undefined
      ? []
      : [reach.toUse(image, askingWith([], signal))],
  );
  return (await Promise.all(checks)).filter((one) => one !== null);
}
