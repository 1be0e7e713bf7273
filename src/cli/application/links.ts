import { dirname } from 'node:path';
import { isRecord, textIn } from '../../base/record.ts';
import { namesIn } from '../../os/compose-host.ts';
import { makeDirSync, removeTreeSync, replaceFileSync } from '../../os/sync-files.ts';
import { chooseFiles, foldersUpwards } from '../../spec/discover.ts';
import type { CliContext } from '../context.ts';
import { readJson } from '../docker-config.ts';
import { ownFileOf } from '../remote/contexts.ts';

type Place = Pick<CliContext, 'env' | 'cwd'>;

/** Ties a checkout to its server and its application. It is stored beside the user's contexts. */
export type Link = {
  readonly directory: string;
  /** The name of a context, or an address. null: none was chosen yet. */
  readonly server: string | null;
  /** null: the checkout has not been deployed yet. */
  readonly application: string | null;
};

/** Finds the link of a directory or a parent. A repository or a compose file on the way begins another checkout. */
export function findLink({ env, cwd }: Place): Link | null {
  for (const directory of foldersUpwards(cwd)) {
    const stored = readJson(ownFileOf(env, 'links', directory));
    if (isRecord(stored) && textIn(stored, 'directory') === directory) {
      const [server, application] = [textIn(stored, 'server'), textIn(stored, 'application')];
      return { directory, server: server || null, application: application || null };
    }
    if (isTopOfCheckout(directory)) break;
  }
  return null;
}

export function isTopOfCheckout(directory: string): boolean {
  const names = namesIn(directory);
  return names.has('.git') || chooseFiles(directory, names) !== undefined;
}

export function storeLink(env: Place['env'], link: Link): void {
  const path = ownFileOf(env, 'links', link.directory);
  makeDirSync(dirname(path));
  replaceFileSync(path, `${JSON.stringify(link)}\n`);
}

export function removeLink(env: Place['env'], { directory }: Link): void {
  removeTreeSync(ownFileOf(env, 'links', directory));
}
