import { isAbsolute, relative, resolve } from 'node:path';
import { isWithin } from '../../../base/absolute-path.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { firstOf } from '../../../base/units.ts';
import type { LoadedProject } from '../../../deploy/load-project.ts';
import { mountsOf } from '../../../deploy/mounts/project-mounts.ts';
import { pathExistsSync } from '../../../os/sync-files.ts';
import type { Target } from '../../application/application.ts';
import { originOfCheckout } from '../../application/check-origin.ts';
import type { ComposeFile } from '../../application/check-name.ts';
import { optionFor } from '../../application/server.ts';
import type { CliContext } from '../../context.ts';

/** Warns of the repository's files that the compose files reach with `..`, because a subdirectory is sent alone. */
export async function pathsAboveWarnings(
  context: CliContext,
  { name, directory, server }: Target,
  { loaded, files }: { readonly loaded: LoadedProject; readonly files: readonly ComposeFile[] },
): Promise<string[]> {
  if (!files.some(({ text }) => text.includes('..'))) return [];
  const outside = pathsOf(loaded).filter((one) => !isWithin(directory, one) && pathExistsSync(one));
  const { dir = '' } = (outside.length > 0 && (await originOfCheckout(context, directory))) || {};
  const top = resolve(directory, dir.replaceAll(/[^/]+/g, '..'));
  const above = outside.filter((one) => isWithin(top, one)).map((one) => relative(directory, one));
  if (above.length === 0) return [];
  const flags = files.map((one) => `--file ${shellWord(relative(top, one.path))}`).join(' ');
  // The link of this directory doesn't hold at the top.
  const linked = server.source === 'link' && server.name !== null ? `${optionFor(server.name)} ` : '';
  return [
    `these paths lie above the directory that is sent, so they lack your files: ${firstOf(above)}; ` +
      `to send them, run this at the repository's top: flotilla ${linked}deploy -p ${name} ${flags}`,
  ];
}

/** The paths of the mounts, build contexts and env files. */
function pathsOf({ deployment }: LoadedProject): string[] {
  const ofServices = Object.values(deployment.project.services).flatMap(({ build, env_file = [] }) => [
    build?.context ?? '',
    ...env_file.map((one) => one.path),
  ]);
  const paths = [...mountsOf(deployment).map((one) => one.source), ...ofServices];
  return [...new Set(paths.filter((one) => isAbsolute(one)))];
}
