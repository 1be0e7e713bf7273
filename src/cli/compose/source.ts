import { resolve } from 'node:path';
import { inspectImage } from '../../api/images.ts';
import { readRevision } from '../../api/revisions.ts';
import { AppError, nullIfRefused } from '../../base/app-error.ts';
import { writeProject } from '../../deploy/revisions/write-project.ts';
import type { StoredRevision } from '../../model/revisions/stored-revision.ts';
import type { CliContext } from '../context.ts';
import { plainLine } from '../print/plain-text.ts';
import type { ComposeFlags } from './flags.ts';
import { usage, wholeNumber } from './options.ts';
import { projectNameOf } from './project-name.ts';

/** Writes a revision back as a project. */
export async function source(
  context: CliContext,
  flags: ComposeFlags,
  given: { readonly revision: string | undefined; readonly output: string },
): Promise<void> {
  if (given.output === '') throw usage('--output needs a directory');
  const number = wholeNumber('the revision', given.revision) ?? undefined;
  const { name } = await projectNameOf(context, flags);
  const { revision } = await (
    await context.daemon()
  ).call(readRevision, { project: name, revision: number });
  if (revision === null)
    throw new AppError({
      code: 'CLUSTER_REVISION_NOT_FOUND',
      message: number === undefined ? `${name} is not deployed` : `${name} has no revision ${number}`,
      hint: number === undefined ? 'flotilla compose ls' : `flotilla compose -p ${name} history`,
    });
  if (flags.dryRun === true)
    return context.out.write(`Would write revision ${revision.number} of ${name} to ${given.output}\n`);
  const written = await writeProject(revision, {
    projectName: name,
    dir: resolve(context.cwd, given.output),
  });
  const warnings = [
    ...written.warnings,
    ...(revision.isConfined
      ? [
          'a deployer or a repository has written these files: read them before you deploy them as an admin',
        ]
      : []),
  ];
  for (const one of warnings) await context.err.write(`warning: ${plainLine(one)}\n`);
  const commands = [
    ...(await tagCommands(context, revision)),
    ['flotilla compose', ...written.flags, 'up -d'].join(' '),
  ];
  await context.out.write(
    `Wrote revision ${revision.number} of ${name} to ${given.output}\n` +
      `To deploy it, run there: ${plainLine(commands.join(' && '))}\n`,
  );
}

/** The files only have the names of images. After a rollback, such a name still belongs to the newer image. */
async function tagCommands(
  context: CliContext,
  { imagesByName = {} }: StoredRevision,
): Promise<string[]> {
  const client = await context.daemon();
  const idOf = (name: string): Promise<string | null> =>
    client.call(inspectImage, { name }).then((image) => image.Id, nullIfRefused);
  const commands: string[] = [];
  for (const [name, image] of Object.entries(imagesByName)) {
    const [named, wanted] = await Promise.all([idOf(name), idOf(image)]);
    if (named === null || named === wanted) continue;
    if (wanted === null && image.includes('@')) commands.push(`flotilla pull ${image}`);
    commands.push(`flotilla tag ${image.replace(/^sha256:(\w{12})\w+$/, '$1')} ${name}`);
  }
  return commands;
}
