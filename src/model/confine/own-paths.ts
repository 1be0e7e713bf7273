import { isWithin } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { projectDirOf, readMounts, sourcesOf } from '../data/mount-kinds.ts';
import { fillKey } from '../data/sent-files.ts';
import type { Deployment } from '../deployment.ts';

/** These templates can't produce `..`. */
export const plainTemplates: RegExp = /\{\{\s*\.(?:Task\.Slot|Node\.ID)\s*\}\}/g;

/** Whether a mount of this path needs no permit. The node keeps links from leading out: os/paths/own-dir.ts. */
export function isOwnPath(path: string, ownDir: string | undefined): boolean {
  const isPlain = path === cleanPath(path) && !path.replace(plainTemplates, '').includes('{{');
  return ownDir !== undefined && isPlain && isWithin(ownDir, path);
}

/** Where a path of a deployer's project lies on the node. */
export function ownPathOf(path: string, projectDir: string, ownDir: string): string {
  return ownDir + path.slice(projectDir.length);
}

/**
 * Moves a deployer's project into the application's own directory, if it mounts a path of the project that is not
 * copied. `stays`: whether a path keeps its place on the node.
 */
export function inOwnDir<Given extends Deployment>(
  deployment: Given,
  ownDir: string,
  stays: (path: string) => boolean,
): Given {
  const { project, workingDir, checkoutDir, files } = deployment;
  const projectDir = projectDirOf(deployment);
  const mounts = readMounts(project, projectDir);
  const paths = sourcesOf(mounts, 'source', 'project-data').filter(
    (one) => !isWithin(ownDir, one) && !stays(one),
  );
  if (!isWithin(projectDir, workingDir) || paths.every((one) => files?.[one] !== undefined))
    return deployment;
  const move = (path: string): string => ownPathOf(path, projectDir, ownDir);
  const moved = new Set(paths.flatMap((one) => [one, fillKey(one)]));
  const place = (path: string): string => (moved.has(path) ? move(path) : path);
  const services = Object.entries(project.services).map(([name, spec]) => {
    const volumes = spec.volumes?.map((one) =>
      one.source === undefined ? one : { ...one, source: place(one.source) },
    );
    return [name, volumes === undefined ? spec : { ...spec, volumes }];
  });
  return {
    ...deployment,
    project: { ...project, services: Object.fromEntries(services) },
    workingDir: move(workingDir),
    ...(checkoutDir !== undefined && { checkoutDir: ownDir }),
    ...(files && {
      files: Object.fromEntries(Object.entries(files).map(([key, one]) => [place(key), one])),
    }),
  };
}
