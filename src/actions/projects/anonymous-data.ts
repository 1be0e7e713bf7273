import { type ListedVolume, listVolumes } from '../../api/volumes.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { ownerLabel, slotLabel, targetLabel } from '../../engine/volume/local-volumes.ts';
import type { AnonymousVolume } from '../../model/data/data-hold.ts';
import { databaseOf, hasDatabaseAt } from '../../model/data/database-server.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { Change } from '../../model/transaction.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';
import { hostnamesOfProject } from '../../cluster/decide/locations/hostnames.ts';
import { anonymousTargets } from '../../cluster/decide/locations/mounts.ts';
import { type Dropping, slotsToSetAside } from '../../cluster/decide/locations/set-aside.ts';

/** An anonymous volume whose service was removed. `owner`: `PROJECT/SERVICE/SLOT`. */
export type AbandonedVolume = Pick<ListedVolume, 'name' | 'createdMs'> & {
  readonly nodeId: string;
  readonly owner: string;
  readonly target: string;
};

const listMsMax = 3_000;

/** Lists the anonymous volumes that are set aside if a command drops them. */
export async function protectedVolumesOf(
  context: ManagerContext,
  projectName: string,
  { areAllKept = false }: Pick<Dropping, 'areAllKept'> = {},
): Promise<AnonymousVolume[]> {
  const slots = slotsToSetAside(context.queries.view(), { projectName, areAllKept });
  return slots.length === 0
    ? []
    : (await import('../data-steps/cluster-volumes.ts')).anonymousVolumesOf(context, slots);
}

/** Those of the nodes that answer, oldest first. */
export async function abandonedVolumes(context: ManagerContext): Promise<AbandonedVolume[]> {
  const { queries } = context;
  const lists = await askNodes(context, {
    nodes: queries.all('node'),
    msMax: listMsMax,
    ask: (node, late) => node.call(listVolumes, {}, late),
  });
  return [...answersOf(lists)]
    .flatMap(([nodeId, volumes]) =>
      volumes.flatMap(({ name, createdMs, labels, isInUse }) => {
        const { [ownerLabel]: owner, [targetLabel]: target = '', [slotLabel]: slot = '' } = labels;
        const isAbandoned = !isInUse && queries.get('service', slot.split('/')[0] ?? '') === null;
        return owner !== undefined && isAbandoned ? { name, createdMs, nodeId, owner, target } : [];
      }),
    )
    .sort((a, b) => a.createdMs - b.createdMs);
}

/** As in Docker, a service gets new anonymous volumes after `down`. This names the last ones with a database. */
export async function* abandonedWarnings(
  context: ManagerContext,
  projectName: string,
  changes: readonly Change[],
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { queries } = context;
  const former = hostnamesOfProject(queries.view(), projectName).map((one) => one.serviceName);
  const created = changes
    .flatMap((one) => (one.kind === 'put' && one.object.kind === 'service' ? one.object : []))
    .filter((one) => one.run === undefined && queries.get('service', one.id) === null);
  if (!created.some((one) => former.includes(one.name))) return;
  const last = new Map((await abandonedVolumes(context)).map((one) => [one.owner + one.target, one]));
  for (const { name, owner, target } of last.values()) {
    const service = created.find((one) => owner.startsWith(`${projectName}/${one.name}/`));
    if (service !== undefined && hasDatabaseAt(service, target))
      yield {
        kind: 'warning',
        code: 'CLUSTER_VOLUME_KEPT',
        message:
          `service ${service.name} starts without the files that it had in the anonymous volume ${target}. ` +
          `To get them back before a prune deletes them: flotilla volume put-back ${name}`,
      };
  }
}

/**
 * Names the anonymous volume that a new image declares in place of the old one's volume, as PostgreSQL 18 does. It can
 * only look at the images that this node has.
 */
export async function* movedVolumeWarnings(
  { queries, engine }: ManagerContext,
  { project, images = {} }: PreparedDeployment,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const tasks = new Map(queries.tasks(project.name).map((one) => [one.serviceName, one.status.image]));
  for (const [name, spec] of Object.entries(project.services)) {
    if (databaseOf({ projectName: project.name, spec })?.isServer === false) continue;
    const before = tasks.get(name);
    const reference = images[name]?.id ?? spec.image;
    if (before?.volumes === undefined || reference === undefined || reference === before.id) continue;
    const declared = (await engine.images.get(reference))?.config.volumes.map(cleanPath) ?? [];
    const former = before.volumes.map(cleanPath);
    const [left] = former.filter((one) => !declared.includes(one));
    for (const target of anonymousTargets(spec, { volumes: declared }))
      if (left !== undefined && declared.includes(target) && !former.includes(target))
        yield {
          kind: 'warning',
          code: 'CLUSTER_DATA_LEFT_BEHIND',
          message:
            `the new image of ${name} has its volume at ${target} instead of ${left}, so the service gets an empty ` +
            `anonymous volume there. Read the image's notes on upgrades, and mount a volume at ${target}`,
        };
  }
}
