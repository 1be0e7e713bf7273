import { configKeysOf, secretKeysOf } from '../../model/ingress/routes.ts';
import { AppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { isEqual } from '../../base/record.ts';
import {
  type Deployment,
  plainDeploymentOptions,
  type PreparedDeployment,
} from '../../model/deployment.ts';
import type { FormerVersion, ServiceObject, ServiceRefs } from '../../model/objects.ts';
import type { Project, Service } from '../../model/project.ts';
import { isAlone } from '../../model/standalone.ts';
import { loginsOf } from '../lower/logins.ts';
import { isPartKey, pathOfPart } from '../lower/project-files.ts';
import { intentOf } from './harms/intent.ts';
import { problem } from './stack-objects.ts';
import { presentVersion } from './versions.ts';
import { namesReplicas } from './replicas.ts';
import { presentUpdate } from './update.ts';
import { get, revisionsOfProject, servicesOfProject, type View } from '../state/view.ts';
import { storedNameOf } from '../../model/services/names.ts';

type ServiceName = { readonly projectName: string; readonly serviceName: string };

const newService: Pick<ServiceObject, 'refs' | 'replicas'> = {
  refs: { networks: {}, volumes: {}, secrets: {}, configs: {} },
  replicas: 1,
};

/**
 * The deployment of `service update`: one service gets a new definition, and everything else stays as it is,
 * including the number of containers, unless the definition names one.
 * Networks, secrets and configs that the application does not have are external.
 * Errors: CLUSTER_SERVICE_NOT_FOUND.
 */
export function serviceUpdate(
  view: View,
  name: ServiceName & { readonly spec: Service; readonly isForced: boolean; readonly isNew?: boolean },
): Deployment & Pick<PreparedDeployment, 'logins'> {
  const { projectName, serviceName, isForced } = name;
  const service = name.isNew === true ? newService : findService(view, name);
  const project = get(view, 'project', projectName);
  const { networks: _, ...unconnected } = name.spec;
  // A service by itself returns to the network that it gets without `--network`.
  const isByItself = isAlone({ projectName, name: serviceName }, project);
  const spec: Service = isByItself && losesLastNetwork(service, name.spec) ? unconnected : name.spec;
  const [revision] = revisionsOfProject(view, projectName);
  const others = servicesOfProject(view, projectName).filter((one) => one.desired !== 'removed');
  const networkNames = Object.keys(spec.network_mode === undefined ? (spec.networks ?? {}) : {});
  const volumeNames = (spec.volumes ?? []).flatMap((one) =>
    one.type === 'volume' && one.source !== undefined ? [one.source] : [],
  );
  return {
    project: {
      name: projectName,
      services: {
        ...Object.fromEntries(others.map((one) => [one.name, one.spec])),
        [serviceName]: spec,
      },
      networks: {
        ...Object.fromEntries(networkNames.map((one) => [one, { name: one, external: true, ipam: {} }])),
        ...revision?.networks,
      },
      volumes: {
        ...Object.fromEntries(volumeNames.map((one) => [one, { name: one }])),
        ...revision?.volumes,
      },
      ...dataOf(view, service, spec),
    },
    workingDir: project?.workingDir ?? '',
    configFiles: project?.configFiles ?? [],
    serviceHashes: {},
    secretData: contentsOf(view, 'secret', service.refs.secrets),
    configData: contentsOf(view, 'config', service.refs.configs),
    files: filesOf(view, service.refs),
    logins: Object.fromEntries(
      loginsOf({
        secrets: Object.values(service.refs.secrets).flatMap((id) => get(view, 'secret', id) ?? []),
      }),
    ),
    options: {
      ...plainDeploymentOptions,
      services: [serviceName],
      noDeps: true,
      noRerun: true,
      forceRecreate: isForced,
      scale: namesReplicas(spec) ? {} : { [serviceName]: service.replicas },
    },
  };
}

export function losesLastNetwork({ refs }: Pick<ServiceObject, 'refs'>, next: Service): boolean {
  return isEqual(next.networks, {}) && !isEqual(refs.networks, {});
}

/**
 * The deployment of `service rollback`: the service gets the definition back that it had before the last
 * update. Errors: CLUSTER_SERVICE_NOT_FOUND, CLUSTER_REVISION_NOT_FOUND.
 */
export function serviceRollback(view: View, name: ServiceName): PreparedDeployment {
  const service = findService(view, name);
  const previous = rollbackVersion(service);
  if (previous === null) throw noRollback(view, service);
  const update = serviceUpdate(view, { ...name, spec: previous.spec, isForced: false });
  const { replicas = service.replicas } = previous;
  return {
    ...update,
    versions: { [name.serviceName]: previous },
    options: { ...update.options, scale: { [name.serviceName]: replicas } },
  };
}

/**
 * What `service rollback` restores; null: nothing. After an automatic rollback, the previous version is the one that
 * has failed, and Swarm has none either.
 */
export function rollbackVersion(service: ServiceObject): FormerVersion | null {
  if (service.beforeChange?.specHash === service.specHash) return service.beforeChange;
  return isRolledBack(service) ? null : service.previous;
}

/** Remembers for `service rollback` what a service was before a change that keeps its version, such as a scale. */
export function withLastChange(before: ServiceObject | undefined, next: ServiceObject): ServiceObject {
  if (before?.specHash !== next.specHash) return next;
  const isSame =
    next.replicas === before.replicas &&
    next.forceCount === before.forceCount &&
    isEqual(next.spec, before.spec);
  const beforeChange = isSame ? before.beforeChange : presentVersion(before);
  return beforeChange === undefined ? next : { ...next, beforeChange };
}

export function isServiceRollback(deployment: PreparedDeployment): boolean {
  return intentOf(deployment) === 'whole rollback' && deployment.restores === undefined;
}

/** Refuses a rollback to a version whose secret or config has been removed. */
export function checkFormerData(view: View, deployment: PreparedDeployment): Diagnostic[] {
  if (intentOf(deployment) !== 'whole rollback') return [];
  return Object.entries(deployment.versions ?? {}).flatMap(([name, { spec, refs }]) =>
    (['secret', 'config'] as const).flatMap((kind) =>
      (kind === 'secret' ? secretKeysOf(spec) : configKeysOf(spec))
        .filter((key) => get(view, kind, refs[`${kind}s`][key] ?? '') === undefined)
        .map((key) =>
          problem({
            code: kind === 'secret' ? 'CLUSTER_SECRET_NOT_FOUND' : 'CLUSTER_CONFIG_NOT_FOUND',
            message: `the former version of service ${name} needs the ${kind} ${key}, which has been removed`,
            hint: `create that ${kind} again, and deploy the former version from its files`,
            path: `services.${name}.${kind}s`,
          }),
        ),
    ),
  );
}

function isRolledBack(service: ServiceObject): boolean {
  return presentUpdate(service)?.state === 'rollback_completed';
}

function noRollback(view: View, service: ServiceObject): AppError {
  const label = storedNameOf(service, get(view, 'project', service.projectName));
  return new AppError({
    code: 'CLUSTER_REVISION_NOT_FOUND',
    ...(isRolledBack(service)
      ? {
          message:
            `the last update of service ${label} failed and was rolled back automatically: ` +
            'there is nothing to roll back',
          hint: `flotilla service ps ${label} shows why it failed`,
        }
      : {
          message: `service ${label} has not been updated, so it has no previous definition`,
          hint: `flotilla service inspect --pretty ${label} shows its definition`,
        }),
  });
}

function findService(view: View, { projectName, serviceName }: ServiceName): ServiceObject {
  const found = servicesOfProject(view, projectName).find(
    (one) => one.name === serviceName && one.desired !== 'removed',
  );
  if (found !== undefined) return found;
  throw new AppError({
    code: 'CLUSTER_SERVICE_NOT_FOUND',
    message: `${projectName} has no such service: ${serviceName}`,
    hint: 'flotilla service ls',
  });
}

/** The secrets and configs of the service: those of the application by their content, others as external ones. */
function dataOf(
  view: View,
  { refs }: Pick<ServiceObject, 'refs'>,
  spec: Service,
): Pick<Project, 'secrets' | 'configs'> {
  const sourcesOf = (kind: 'secret' | 'config'): Record<string, { name: string; external?: true }> => {
    const keys = kind === 'secret' ? secretKeysOf(spec) : configKeysOf(spec);
    const ids = kind === 'secret' ? refs.secrets : refs.configs;
    return Object.fromEntries(
      keys.map((source) => {
        const known = get(view, kind, ids[source] ?? '');
        // A secret from `--secret-add` is referred to by its name, so it counts as external.
        const isOwn = known !== undefined && known.projectName !== null && known.key === source;
        return [source, { name: known?.name ?? source, ...(isOwn ? {} : { external: true as const }) }];
      }),
    );
  };
  return { secrets: sourcesOf('secret'), configs: sourcesOf('config') };
}

function contentsOf(
  view: View,
  kind: 'secret' | 'config',
  ids: Readonly<Record<string, string>>,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(ids).flatMap(([key, id]) => {
      const known = isPartKey(key) ? undefined : get(view, kind, id);
      return known === undefined ? [] : [[key, known.dataBase64]];
    }),
  );
}

/** The files of the project that the service mounts, as they were deployed. */
function filesOf(view: View, { configs }: ServiceRefs): NonNullable<Deployment['files']> {
  const files: Record<string, { digest: string; parts: string[] }> = {};
  const keys = Object.keys(configs).filter(isPartKey);
  // NOTE: `/web#10` comes after `/web#9`.
  for (const key of keys.toSorted((a, b) => a.length - b.length || (a < b ? -1 : 1))) {
    const part = get(view, 'config', configs[key] ?? '');
    if (part === undefined) continue;
    const known = (files[pathOfPart(key)] ??= { digest: part.digest, parts: [] });
    known.parts.push(part.dataBase64);
  }
  return files;
}
