import { relative, resolve } from 'node:path';
import { listProjects } from '../api/projects.ts';
import { volumeNameOf } from '../model/data/path-volume.ts';
import type { CliContext } from './context.ts';

/**
 * The name under which the cluster knows a volume or a path. On another machine, `./data` in a project's directory is
 * the place that the application has for it on the nodes.
 */
export async function volumeNameIn(context: CliContext, given: string): Promise<string> {
  const name = volumeNameOf(given, context.cwd);
  if (!given.startsWith('.')) return name;
  const client = await context.daemon();
  if (client.remoteHost === undefined) return name;
  const { input } = (await import('../deploy/read-project.ts')).findProject(context, {});
  if (input.files.length === 0) return name;
  const project = await (await import('./compose/project-name.ts')).projectNameOf(context, {});
  const deployed = (await client.call(listProjects, {})).find((one) => one.name === project.name);
  return deployed?.workingDir ? resolve(deployed.workingDir, relative(input.workingDir, name)) : name;
}
