import {
  createVolume,
  inspectedVolume,
  inspectVolume,
  listVolumes,
  pruneVolumes,
  removeVolume,
} from '../../api/volumes.ts';
import { isAppError } from '../../base/app-error.ts';
import { notFound, unsupported } from '../../docker/errors.ts';
import { labelFiltersOf } from '../../docker/prune-filters.ts';
import { matchesVolume, volumeFilters } from '../../docker/volumes/volumes.ts';
import { isSetAside } from '../../model/data/data-hold.ts';
import { type DockerRoute, empty, json, route } from './route.ts';

export const volumeRoutes: readonly DockerRoute[] = [
  route('GET', '/volumes', async ({ call, query }) => {
    const filters = query.filters(volumeFilters);
    const volumes = (await call(listVolumes, {})).filter(
      (one) => !isSetAside(one) && matchesVolume(one, filters),
    );
    return json({ Volumes: volumes.map(inspectedVolume), Warnings: [] });
  }),
  route('GET', '/volumes/{name}', async ({ call, param }) =>
    json(await call(inspectVolume, { name: param('name') })),
  ),
  route(
    'POST',
    '/volumes/create',
    async ({ call, settings }) => {
      const given = await settings();
      given.refuse('ClusterVolumeSpec');
      const driver = given.text('Driver') ?? 'local';
      if (driver !== 'local')
        throw notFound(`plugin "${driver}" not found: the only volume driver is local`);
      const body = {
        name: given.text('Name'),
        options: given.textMap('DriverOpts'),
        labels: given.textMap('Labels'),
      };
      return json(await call(inspectVolume, await call(createVolume, { body })), 201);
    },
    { statuses: { ENGINE_VOLUME_DRIVER: 400 } },
  ),
  route('PUT', '/volumes/{name}', () => Promise.reject(unsupported('updating a cluster volume'))),
  route('DELETE', '/volumes/{name}', async ({ call, param, query }) => {
    try {
      await call(removeVolume, { name: param('name') });
    } catch (error) {
      if (!query.flag('force') || !isAppError(error, 'DAEMON_VOLUME_NOT_FOUND')) throw error;
    }
    return empty();
  }),
  route('POST', '/volumes/prune', async ({ call, query, version }) => {
    const filters = query.filters(['all', 'label', 'label!']);
    const body = { areAll: filters.flag('all') ?? version < 42, ...labelFiltersOf(filters) };
    const { removed, reclaimedBytes } = await call(pruneVolumes, { body });
    return json({ VolumesDeleted: removed, SpaceReclaimed: reclaimedBytes });
  }),
];
