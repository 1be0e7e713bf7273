import * as backups from '../../../api/app-backups.ts';
import * as data from '../../../api/data.ts';
import * as networks from '../../../api/networks.ts';
import { listStandbyCopies, planPromotion, promoteVolume } from '../../../api/standby.ts';
import { downloadFromVolume, listVolumeFiles } from '../../../api/storage.ts';
import { moveNodeData, moveVolume } from '../../../api/volume-data.ts';
import * as volumes from '../../../api/volumes.ts';
import { AppError } from '../../../base/app-error.ts';
import { isPathVolume } from '../../../model/data/path-volume.ts';
import { networkOf } from '../../networks/networks.ts';
import { notFound } from '../../not-found.ts';
import { hideValues } from '../hidden-values.ts';
import { adminOnly, ofProject, type Rule, rule } from '../rule.ts';
import type { Scope } from '../scope.ts';
import { dataOf } from '../../../cluster/decide/data.ts';

/** Networks, volumes, secrets and configs. */
export const resourceRules: readonly Rule[] = [
  ...[
    networks.createDefaultNetwork,
    networks.pruneNetworks,
    networks.checkNodeNetwork,
    networks.listTrafficProblems,
    volumes.pruneVolumes,
    moveVolume,
    moveNodeData,
    planPromotion,
    promoteVolume,
  ].map(adminOnly),

  rule(networks.listNetworks, { show: (all, scope) => all.filter((one) => hasNetwork(scope, one.id)) }),
  rule(networks.listNetworkOverlaps, {
    show: (all, scope) =>
      all.filter((one) => scope.owns(networkOf(scope.context.queries, one.networkName) ?? null)),
  }),
  rule(networks.inspectNetwork, {
    check: ({ name }, scope) => (isPredefined(name) ? {} : { name: networkId(scope, name, hasNetwork) }),
    show: (found, scope) => ({
      ...found,
      Containers: Object.fromEntries(
        Object.entries(found.Containers).filter(([id]) => scope.hasContainer(id)),
      ),
    }),
  }),
  rule(networks.createNetwork, {
    check: ({ body }, scope) => scope.requireName('network', body.name, body.owner),
  }),
  rule(networks.removeNetwork, {
    check: ({ name }, scope) => ({ name: networkId(scope, name, ownsNetwork) }),
  }),
  rule(networks.connectNetwork, { check: checkConnection }),
  rule(networks.disconnectNetwork, { check: checkConnection }),

  rule(volumes.listVolumes, {
    show: (all, scope) =>
      scope
        .ownVolumes(all)
        .map((one) => (scope.isViewer ? { ...one, options: hideValues(one.options) } : one)),
  }),
  rule(backups.listClusterVolumes, {
    show: (all, scope) => {
      const own = new Set(scope.ownVolumes(all));
      // Only its `projectName` tells whose an anonymous volume is.
      return all.filter((one) => own.has(one) || scope.has(one.projectName));
    },
  }),
  ofProject(backups.backUpProject),
  ofProject(backups.listProjectBackups),
  rule(backups.restoreProject, {
    check: ({ project, body }, scope) =>
      [project, body.from ?? project].forEach((one) => scope.require(one)),
  }),
  rule(listStandbyCopies, {
    show: (all, scope) =>
      all.filter((one) =>
        scope.has(
          isPathVolume(one.volume) ? one.projectName : scope.owners.ofVolume({ name: one.volume }),
        ),
      ),
  }),
  rule(volumes.inspectVolume, {
    check: checkVolume,
    show: (found, { isViewer }) => (isViewer ? { ...found, Options: hideValues(found.Options) } : found),
  }),
  rule(listVolumeFiles, { check: checkVolume }),
  rule(downloadFromVolume, { check: checkVolume }),
  rule(volumes.removeVolume, { check: checkVolume }),
  rule(volumes.createVolume, {
    check: async ({ body: { name, owner } }, scope) => {
      scope.requireName('volume', name, owner);
      // An existing one is returned.
      const existing = await volumeOwner(scope, name ?? '');
      if (existing === undefined || scope.has(existing)) return;
      const message = `the volume ${name} exists, and belongs to none of the projects of ${scope.user.name}`;
      throw new AppError({ code: 'DAEMON_NOT_PERMITTED', message, hint: 'choose another name' });
    },
  }),

  rule(data.listData, {
    show: (all, scope) =>
      all.filter(({ id }) =>
        scope.owns(scope.context.queries.get('secret', id) ?? scope.context.queries.get('config', id)),
      ),
  }),
  rule(data.inspectData, { check: checkData }),
  rule(data.createData, { check: ({ kind, body }, scope) => scope.requireName(kind, body.name) }),
  rule(data.labelData, { check: checkData }),
  rule(data.removeData, { check: checkData }),
];

function isPredefined(name: string): boolean {
  return name === 'host' || name === 'none';
}

function ownsNetwork(scope: Scope, id: string): boolean {
  const network = scope.context.queries.get('network', id);
  return network !== null && scope.owns(network);
}

/** Users also see the networks of others that their services are on. */
export function hasNetwork(scope: Scope, id: string): boolean {
  if (isPredefined(id) || ownsNetwork(scope, id)) return true;
  return scope.context.queries
    .all('service')
    .some((one) => scope.has(one.projectName) && Object.values(one.refs.networks).includes(id));
}

function networkId(scope: Scope, reference: string, isOwn: typeof hasNetwork): string {
  const found = networkOf(scope.context.queries, reference);
  if (found !== undefined && isOwn(scope, found.id)) return found.id;
  const error = notFound('network', reference);
  throw found === undefined ? error : scope.hidden(error, scope.owners.of(found));
}

function checkConnection<Body extends { readonly container: string }>(
  { name, body }: { readonly name: string; readonly body: Body },
  scope: Scope,
): { readonly name: string; readonly body: Body } {
  return {
    name: networkId(scope, name, ownsNetwork),
    body: { ...body, container: scope.container(body.container) },
  };
}

/** undefined: there is no such volume. */
async function volumeOwner(
  { context, owners }: Scope,
  name: string,
): Promise<string | null | undefined> {
  const here = await context.engine.volumes.get(name);
  const isStored = context.queries.all('volume').some((one) => one.name === name);
  return here === null && !isStored ? undefined : owners.ofVolume(here ?? { name });
}

async function checkVolume({ name }: { readonly name: string }, scope: Scope): Promise<void> {
  const owner = await volumeOwner(scope, name);
  if (scope.has(owner)) return;
  const error = notFound('volume', name);
  throw owner === undefined ? error : scope.hidden(error, owner);
}

function checkData(
  { kind, name }: { readonly kind: 'secret' | 'config'; readonly name: string },
  scope: Scope,
): { readonly name: string } {
  const all = dataOf(scope.context.queries.view(), kind);
  const named = all.filter((one) => one.name === name);
  const meant = named.length > 0 ? named : all.filter((one) => name !== '' && one.id.startsWith(name));
  const [own, second] = meant.filter((one) => scope.owns(one));
  if (own !== undefined && second === undefined) return { name: own.id };
  const error = new AppError({
    code: kind === 'secret' ? 'CLUSTER_SECRET_NOT_FOUND' : 'CLUSTER_CONFIG_NOT_FOUND',
    message: `${kind} ${name} ${own === undefined ? 'not found' : 'is ambiguous'}`,
    hint: kind === 'secret' ? 'flotilla secret ls' : 'flotilla config ls',
  });
  const [other] = meant;
  throw own !== undefined || other === undefined ? error : scope.hidden(error, scope.owners.of(other));
}
