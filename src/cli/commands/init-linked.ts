import { resolve } from 'node:path';
import { listProjects } from '../../api/projects.ts';
import { readOverride, readRevision } from '../../api/revisions.ts';
import { inspectCode } from '../../api/uploads.ts';
import { isAppError } from '../../base/app-error.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import type { AppOptions } from '../../model/app-options.ts';
import { generatedFileOf } from '../../model/generated-keys.ts';
import { databasesIn } from '../../spec/print/edit-databases.ts';
import { findLink } from '../application/links.ts';
import { followLink } from '../application/server.ts';
import type { CliContext } from '../context.ts';

/** What the server knows of the application that a checkout is linked to. */
export type Linked = {
  readonly name: string;
  /** The top of the checkout. */
  readonly directory: string;
  readonly options: AppOptions;
  /** The generated file that it runs from. */
  readonly file: string | null;
  /** Whether its remembered options would make a run pass over a compose.yaml at the top. */
  readonly needsFileFlag: boolean;
};

/** null: the directory is not that of a linked application, or the server doesn't tell, which gets a warning. */
export async function linkedApplication(
  context: CliContext,
  typed: AppOptions | undefined,
): Promise<Linked | null> {
  const { application: name = null, directory = '' } = findLink(context) ?? {};
  if (name === null) return null;
  const warn = async (reason: string, of: string = name): Promise<void> =>
    context.err.write(
      `warning: the new file is not the one that ${of} was deployed with, because ${reason}. It may lack ` +
        'the variables of a database, such as DB_HOST, and the migration, and may not find the files in its volumes\n',
    );
  try {
    followLink(context);
    const [client, project] = [await context.daemon(), { project: name }];
    const { files, options = {} } = await client.call(inspectCode, project);
    const { dir = '.' } = options;
    if (![directory, resolve(directory, dir)].includes(context.cwd)) {
      for (const other of await client.call(listProjects, {})) {
        const { dir: part = '.' } =
          (await client.call(inspectCode, { project: other.name })).options ?? {};
        if (resolve(directory, part) === context.cwd)
          await warn('that is built from the top of the checkout', other.name);
      }
      return null;
    }
    if (typed?.dir !== undefined && resolve(directory, typed.dir) !== resolve(directory, dir)) {
      await context.err.write(
        `warning: this checkout is linked to ${name}, which is not built from ${typed.dir}; ` +
          'deploy the new file with -p\n',
      );
      return null;
    }
    const { revision } = await client.call(readRevision, project);
    if (
      revision === null &&
      databasesIn((await client.call(readOverride, project)).text ?? '').length > 0
    )
      await warn(`${name} does not run`);
    const file = generatedFileOf(revision?.source);
    return {
      name,
      directory,
      options,
      file: file === undefined ? null : decodeSaved(bytesFromBase64(file)),
      needsFileFlag: dir !== '.' || files.length > 0,
    };
  } catch (error) {
    if (!isAppError(error)) throw error;
    await warn(`its server can't be asked (${error.message})`);
    return null;
  }
}
