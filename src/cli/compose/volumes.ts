import { listVolumes } from '../../api/volumes.ts';
import { isUp } from '../../model/container.ts';
import { volumesText } from '../commands/volume-ls.ts';
import type { CliContext } from '../context.ts';
import { isOneOff, withOneOffs } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';

/** Lists the volumes of a project, or those that the containers of some of its services mount. */
export async function volumes(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  const containers = services.length === 0 ? [] : await withOneOffs(client, project, services);
  const mounted = new Set(
    containers.filter((one) => isUp(one) || !isOneOff(one)).flatMap(({ mounts }) => mounts),
  );
  const found = (await client.call(listVolumes, {})).filter(
    ({ name, projectName }) =>
      projectName === project.name && (services.length === 0 || mounted.has(name)),
  );
  context.out.write(volumesText(found, options));
}
