import { type ListedVolume, listVolumes } from '../../api/volumes.ts';
import { servicesUsing } from '../../cluster/decide/users.ts';
import { get, type View } from '../../cluster/state/view.ts';
import {
  anonymousLabel,
  ownerLabel,
  slotLabel,
  targetLabel,
} from '../../engine/volume/local-volumes.ts';
import type { Controller } from '../../manager/runner.ts';
import { copyLabels, isOldCopy, keptUntilMs } from '../../model/data/data-hold.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Mount } from '../../model/project.ts';
import { volumeLabelsOf } from '../../model/services/names.ts';
import { anonymousVolumesOf } from '../data-steps/cluster-volumes.ts';
import { abandonedVolumes } from '../projects/anonymous-data.ts';
import type { ManagerContext } from '../context.ts';
import { type Command, never, requireReady } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { restoreVolumeFrom, type Target, type VolumeSource } from './restore.ts';
import { joinSteps, takeStep } from '../data-steps/steps.ts';
import { hostnamesInTags } from '../../model/data/hostnames.ts';
import { syncSavedData } from '../own-data/find.ts';
import { Owners } from '../access/owners.ts';

/** `volume put-back`: a restore whose source is a kept volume. That one is only removed once its files are in place. */
export async function putBack(command: Command, kept: string): Promise<void> {
  const { context, holds, signal } = command;
  if (!context.queries.all('volume').some((one) => one.name === kept)) await syncSavedData(context);
  const abandoned = await asAbandoned(context, kept);
  const { labels, nodeId } = abandoned ?? holds.volume(kept);
  if (!isOldCopy({ labels }) || nodeId === null)
    throw backupFailure(`${kept} is not a kept volume`, 'flotilla volume kept');
  requireReady(command, nodeId, `volume ${kept}`);
  const from = context.node(nodeId);
  const volumes = await from.call(listVolumes, {}, signal);
  const files = volumes.find((one) => one.name === kept);
  if (files === undefined)
    throw backupFailure(`${from.hostname} has no files of ${kept}`, 'flotilla volume kept');
  if (files.isInUse && files.isKept !== true)
    throw backupFailure(`a container mounts ${kept}`, 'remove that container first');
  const target = await targetFor(command, { name: kept, labels, nodeId }, volumes);
  const { name } = target;
  const source: VolumeSource = {
    fetch: async (own, to, id) => {
      if (to.id === from.id) await takeStep(to, { kind: 'link', name, id, from: kept }, own);
      else
        await joinSteps(
          [
            (io) => takeStep(from, { kind: 'send', name: kept, pass: 'final' }, io),
            (io) => takeStep(to, { kind: 'receive', name, id, pass: 'final' }, io),
          ],
          own,
        );
      return {
        text: `volume ${kept}`,
        hostnames: hostnamesInTags(name, labels[copyLabels.writers]?.split(',') ?? []),
      };
    },
    close: async () => {
      await takeStep(from, { kind: 'remove', name: kept }, { signal: never });
      if (abandoned === undefined) await context.resources.removeVolume({ name: kept, nodeId });
    },
  };
  await restoreVolumeFrom(command, target, source);
}

/** An anonymous volume that `down` has left has no record, but labels that say the same. */
async function asAbandoned(
  context: ManagerContext,
  name: string,
): Promise<{ readonly labels: ListedVolume['labels']; readonly nodeId: string } | undefined> {
  if (!/^[0-9a-f]{64}$/.test(name)) return undefined;
  const found = (await abandonedVolumes(context)).find((one) => one.name === name);
  if (found === undefined) return undefined;
  const { nodeId, owner, target } = found;
  return {
    nodeId,
    labels: { [copyLabels.of]: name, [copyLabels.owner]: owner, [copyLabels.target]: target },
  };
}

/** The volume that gets the files of a kept one. `beside`: the volumes of its node. */
async function targetFor(
  { context }: Command,
  { name: kept, labels, nodeId }: Pick<ListedVolume, 'name' | 'labels'> & { readonly nodeId: string },
  beside: readonly ListedVolume[],
): Promise<Target> {
  const { [copyLabels.of]: name = '', [copyLabels.target]: path } = labels;
  const [projectName, key = '', number] = labels[copyLabels.owner]?.split('/') ?? [];
  if (projectName !== undefined && path !== undefined) {
    const heirs = heirsOf(context, { projectName, service: key, kept });
    const heir = heirs.find((one) => sourceAt(one, path) !== undefined);
    if (heir !== undefined) {
      const successor = successorAt(context.queries.view(), heir, { path, formerName: key, number });
      if ('name' in successor) return successor;
      throw backupFailure(
        `${kept} has the files of ${path}, which is no longer an anonymous volume in ${heir.name}; ${successor.reason}`,
        hintToRead(kept),
      );
    }
    const slots = context.queries
      .tasks(projectName)
      .flatMap(({ serviceName, serviceId: source, slot, nodeId: at }) =>
        heirs.some((one) => one.name === serviceName) && String(slot) === number && at !== null
          ? { source, slot, nodeId: at }
          : [],
      );
    const [found, ...others] = (await anonymousVolumesOf(context, slots)).filter(
      (one) => one.target === path,
    );
    const owner = context.queries.get('service', found?.slot?.split('/')[0] ?? '');
    if (found === undefined || owner === null || others.some((one) => one.slot !== found.slot))
      throw backupFailure(
        `${kept} has the files of ${path} in container ${number} of ${key}, which does not exist`,
        `in the directory of its compose file, first run: flotilla compose -p ${projectName} create`,
      );
    const own = {
      [ownerLabel]: `${projectName}/${owner.name}/${number}`,
      [anonymousLabel]: '',
      [slotLabel]: found.slot ?? '',
      [targetLabel]: path,
    };
    return { name: found.name, anonymous: { nodeId: found.nodeId, labels: own } };
  }
  const anonymous = beside.find((one) => one.name === name && slotLabel in one.labels);
  if (anonymous !== undefined) return { name, anonymous: { nodeId, labels: anonymous.labels } };
  if (/^[0-9a-f]{64}$/.test(name))
    throw backupFailure(
      `${kept} is of an anonymous volume that is no longer on ${context.node(nodeId).hostname}`,
      hintToRead(kept),
    );
  const owned =
    projectName === undefined
      ? { ownerName: new Owners(context).ofVolume({ name: kept }) }
      : { owner: { projectName, key }, labels: volumeLabelsOf(projectName, key) };
  return { name, ifNew: { nodeId, ...owned }, isPerNode: copyLabels.perNode in labels };
}

/** Finds the service's mount at this target, unless that is an anonymous volume. */
function sourceAt({ spec }: ServiceObject, target: string): Mount | undefined {
  return spec.volumes?.find((one) => one.target === target && (one.type !== 'volume' || one.source));
}

/** Finds the named volume that takes the files of a container's former anonymous one, or says why none does. */
function successorAt(
  view: View,
  service: ServiceObject,
  { path, formerName, number }: { path: string; formerName: string; number: string | undefined },
): { readonly name: string } | { readonly reason: string } {
  const { type, source = '', volume: options } = sourceAt(service, path) ?? {};
  const volume = get(view, 'volume', service.refs.volumes[source] ?? '');
  if (type !== 'volume' || options?.subpath || volume?.projectName !== service.projectName)
    return { reason: 'its mount there is not a whole volume of the application' };
  const { id, name } = volume;
  // A renamed service is only a guess, and a named volume can't take the files of several containers.
  if (service.name !== formerName)
    return { reason: `${name} only takes them if the service is called ${formerName} again` };
  if (number !== '1') return { reason: `${name} only takes the files of the first container` };
  const writes = ({ spec, refs }: ServiceObject): boolean =>
    (spec.volumes ?? []).some((one) => refs.volumes[one.source ?? ''] === id && !one.read_only);
  const other = servicesUsing(view, 'volumes', id).find((one) => one.id !== service.id && writes(one));
  return other === undefined ? { name } : { reason: `${other.name} writes to ${name}, too` };
}

function hintToRead(kept: string): string {
  return `to read its files on their node: flotilla run --rm -i -t -v ${kept}:/kept busybox`;
}

/** Finds the service of a kept anonymous volume. After a rename, it finds those that the same deployment has added. */
function heirsOf(
  { queries }: ManagerContext,
  { projectName, service, kept }: Readonly<Record<'projectName' | 'service' | 'kept', string>>,
): ServiceObject[] {
  const services = queries.services(projectName);
  const same = services.find((one) => one.name === service);
  if (same !== undefined) return [same];
  const removedMs = queries.all('volume').find((one) => one.name === kept)?.createdMs;
  return services.filter((one) => one.createdMs === removedMs);
}

/** Deletes the removed volumes whose week is over. One that a container mounts stays until that has gone. */
export function expiredVolumes({ queries, resources }: ManagerContext): Controller {
  return {
    name: 'kept volumes',
    concerns: ({ events }) => events.some(({ object }) => object.kind === 'volume'),
    due: () =>
      queries.all('volume').flatMap((one) => {
        const atMs = one.desired === 'present' ? keptUntilMs(one) : undefined;
        return atMs === undefined
          ? []
          : { key: one.name, atMs, pauses: { firstMs: 60_000, longestMs: 3_600_000 } };
      }),
    run: ({ key }) => resources.removeVolume({ name: key, nodeId: '' }),
  };
}
