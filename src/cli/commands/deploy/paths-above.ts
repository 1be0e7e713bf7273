import { basename, isAbsolute, relative, resolve } from 'node:path';
import { isWithin } from '../../../base/absolute-path.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { firstOf } from '../../../base/units.ts';
import type { LoadedProject } from '../../../deploy/load-project.ts';
import { mountsOf } from '../../../deploy/mounts/project-mounts.ts';
import { placeholders } from '../../../model/data/sent-files.ts';
import type { Target } from '../../application/application.ts';
import { originOfCheckout, trackedPaths } from '../../application/check-origin.ts';
import type { ComposeFile } from '../../application/check-name.ts';
import { optionFor } from '../../application/server.ts';
import type { CliContext } from '../../context.ts';

/** Warns of the committed files that the compose files reach with `..`, because a subdirectory is sent alone. */
export async function pathsAboveWarnings(
  context: CliContext,
  { name, directory, server }: Target,
  { loaded, files }: { readonly loaded: LoadedProject; readonly files: readonly ComposeFile[] },
): Promise<string[]> {
  if (!files.some(({ text }) => text.includes('..'))) return [];
  const outside = usedPaths(loaded).filter((one) => !isWithin(directory, one));
  const dir = outside.length > 0 ? (await originOfCheckout(context, directory))?.dir : undefined;
  if (!dir) return [];
  const top = resolve(directory, dir.replaceAll(/[^/]+/g, '..'));
  const unsent = (await trackedPaths(context, top)).filter(
    (one) => !isWithin(directory, one) && !placeholders.has(basename(one)),
  );
  const above = outside
    .filter((path) => isWithin(top, path) && unsent.some((one) => isWithin(path, one)))
    .map((path) => relative(directory, path));
  if (above.length === 0) return [];
  const flags = files.map((one) => `--file ${shellWord(relative(top, one.path))}`).join(' ');
  // The link of this directory doesn't hold at the top.
  const program = [
    'flotilla',
    ...(server.source === 'link' && server.name !== null ? [optionFor(server.name)] : []),
  ].join(' ');
  return [
    `only this directory is sent, so the server doesn't get the files in ${firstOf(above)}; ` +
      `to send them, deploy at the repository's top from now on: ${program} deploy -p ${name} ${flags}`,
  ];
}

/** The paths of the mounts, build contexts and env files. */
function usedPaths({ deployment }: LoadedProject): string[] {
  const ofServices = Object.values(deployment.project.services).flatMap(({ build, env_file = [] }) => [
    build?.context ?? '',
    ...env_file.map((one) => one.path),
  ]);
  const paths = [...mountsOf(deployment).map((one) => one.source), ...ofServices];
  return [...new Set(paths.filter((one) => isAbsolute(one)))];
}
