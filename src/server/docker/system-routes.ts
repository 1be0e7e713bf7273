import { listImages } from '../../api/images.ts';
import { diskUsage, info } from '../../api/system.ts';
import { inspectedVolume, listVolumes } from '../../api/volumes.ts';
import { badRequest } from '../../docker/errors.ts';
import { imageSummary } from '../../docker/images/images.ts';
import { systemInfo } from '../../docker/system/info.ts';
import { isSetAside } from '../../model/data/data-hold.ts';
import type { CacheUsage } from '../../model/disk-usage.ts';
import { realClock } from '../../os/real-clock.ts';
import { type DockerReply, type DockerRequest, type DockerRoute, json, route } from './route.ts';
import { swarmInfo } from './swarm-routes.ts';
import { listContainers } from '../../api/containers.ts';
import { dockerSummary } from '../../docker/containers/list.ts';

export const systemRoutes: readonly DockerRoute[] = [
  route('GET', '/info', async (request) => {
    const Swarm = await swarmInfo(request);
    // `docker swarm unlock` looks here first, and a locked manager knows nothing else.
    if (Swarm['LocalNodeState'] === 'locked') return json({ Swarm });
    return json({ ...systemInfo(await request.call(info, {}), realClock.nowMs()), Swarm });
  }),
  route('GET', '/system/df', usage),
  // Clients ask for them in passing.
  route('GET', '/plugins', async () => json([])),
];

const usageTypes: readonly string[] = ['image', 'container', 'volume', 'build-cache'];

async function usage(request: DockerRequest): Promise<DockerReply> {
  const { call, query, version } = request;
  const types = query.texts('type');
  const unknown = types.find((one) => !usageTypes.includes(one));
  if (unknown !== undefined) throw badRequest(`unknown object type: ${unknown}`);
  const has = (type: string): boolean => types.length === 0 || types.includes(type);
  const { images, volumes, buildCache } = await call(diskUsage, {});
  const Images = (await call(listImages, {})).map((image) =>
    imageSummary(
      image,
      version,
      images.items.find((one) => one.id === image.id),
    ),
  );
  const listed = (await call(listVolumes, {})).filter((one) => !isSetAside(one));
  const Volumes = listed.map((volume) => {
    const { sizeBytes = -1, containerCount = -1 } =
      volumes.items.find((one) => one.name === volume.name) ?? {};
    return { ...inspectedVolume(volume), UsageData: { Size: sizeBytes, RefCount: containerCount } };
  });
  return json({
    LayersSize: has('image') ? images.sizeBytes : 0,
    Images: has('image') ? Images : null,
    Containers: has('container')
      ? (await call(listContainers, { all: true, sizes: true, details: true })).map((one) =>
          dockerSummary(one, realClock.nowMs()),
        )
      : null,
    Volumes: has('volume') ? Volumes : null,
    BuildCache: has('build-cache') ? buildCache.items.map(cacheEntry) : null,
  });
}

function cacheEntry({ id, kind, title, sizeBytes, createdMs, usedMs, isShared }: CacheUsage): object {
  return {
    ID: id,
    Type: kind,
    Description: title,
    InUse: false,
    Shared: isShared,
    Size: sizeBytes,
    CreatedAt: new Date(createdMs ?? usedMs).toISOString(),
    LastUsedAt: new Date(usedMs).toISOString(),
  };
}
