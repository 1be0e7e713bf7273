import { bytesFromBase64 } from '../../base/base64.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { parseImageName } from '../../base/image-reference.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { select } from '../../graph/selection.ts';
import { isLeftOut, leftOutLabel } from '../../model/backups/backup-key.ts';
import { copyRecords } from '../../model/backups/records.ts';
import { copyLabels } from '../../model/data/data-hold.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { isOfStack, stackLabel } from '../../model/services/service-kinds.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { Change } from '../../model/transaction.ts';
import type { ConfigObject, NetworkObject, SecretObject, VolumeObject } from '../../model/objects.ts';
import type { ConfigSource, Network, SecretSource, Volume } from '../../model/project.ts';
import { recordOf } from '../state/records.ts';
import {
  allOf,
  configsOfProject,
  get,
  networksOfProject,
  secretsOfProject,
  type View,
  volumesOfProject,
} from '../state/view.ts';
import { loginKey } from '../lower/logins.ts';
import { isEncrypted, isMacvlan, parseDriverMtu } from '../lower/network-options.ts';
import { idTemplateOf, isTemplate } from '../lower/templates.ts';
import { isGuarded } from './harms/intent.ts';
import { stableText } from './stable-text.ts';
import { patch, put, unstored, type IdGenerator } from './draft.ts';
import { volumeNamed } from './node-bindings.ts';
import { servicesUsing, userNames } from './users.ts';
import { scopedName, volumeLabelsOf } from '../../model/services/names.ts';

/** The store objects for the elements of a compose file: IDs by key, changes and errors. */
export type Resolved = {
  readonly ids: ReadonlyMap<string, string>;
  readonly changes: readonly Change[];
  readonly diagnostics: readonly Diagnostic[];
};

export type StackContext = {
  readonly view: View;
  readonly deployment: PreparedDeployment;
  readonly idGenerator: IdGenerator;
};

export const reservedNetworkNames: ReadonlySet<string> = new Set(['bridge', 'host', 'none', 'default']);

export function problem(
  fields: Pick<Diagnostic, 'code' | 'message' | 'fact' | 'path'> & {
    readonly hint?: string;
    readonly severity?: 'error' | 'warning';
  },
): Diagnostic {
  return { severity: 'error', line: 0, column: 0, ...fields };
}

/**
 * Resolves networks by key. If the kernel would see a changed definition, a new network is created beside the old
 * one, which is removed when it has no containers left. A command for some services keeps a network that others use.
 * In: the keys that the deployed services use.
 */
export function resolveNetworks(context: StackContext, keys: ReadonlySet<string>): Resolved {
  const {
    view,
    deployment: { project, options: asked, run },
    idGenerator,
  } = context;
  const isPartial = asked.services.length > 0 || asked.noRecreate;
  // The services that may be replaced for a network. A one-off container is no reason to replace its dependencies.
  const selected =
    run === undefined && !asked.noRecreate
      ? select(project, { ...asked, withDependencies: !asked.noDeps }).all
      : [];
  const ids = new Map<string, string>();
  const changes: Change[] = [];
  const diagnostics: Diagnostic[] = [];
  const own = networksOfProject(view, project.name).filter((one) => one.desired === 'present');
  for (const key of [...keys].sort()) {
    const definition: Network = project.networks?.[key] ?? { ipam: {} };
    const name = definition.name ?? scopedName(project.name, key);
    const named = allOf(view, 'network').filter((one) => one.name === name && one.desired === 'present');
    if (definition.external === true) {
      const found = named[0];
      if (found !== undefined) ids.set(key, found.id);
      else
        diagnostics.push(
          problem({
            code: 'CLUSTER_NETWORK_NOT_FOUND',
            message: isStandalone(project.name)
              ? `network ${name} not found`
              : `network ${name} declared as external, but could not be found`,
            hint: reservedNetworkNames.has(name)
              ? `instead of this network, give the service \`network_mode: ${name}\``
              : creationHint(project.name, `network create ${name}`),
            path: `networks.${key}`,
          }),
        );
      continue;
    }
    const existing = own.find((one) => one.key === key && one.name === name);
    const foreign = named.find((one) => one.projectName !== project.name);
    if (existing === undefined && foreign !== undefined) {
      // Staging or a restored copy must not reach the original. Only Docker's commands share a network like this.
      const isRefused =
        isGuarded(context.deployment) || recordOf(view, copyRecords, project.name) != null;
      diagnostics.push(
        problem({
          severity: isRefused ? 'error' : 'warning',
          code: 'CLUSTER_NAME_IN_USE',
          message:
            `network ${name} exists and belongs to ${foreign.projectName ?? 'no project'}` +
            (isRefused ? '' : '; it is used unchanged'),
          hint: 'declare it with external: true to use it, or choose another name',
          path: `networks.${key}`,
        }),
      );
      ids.set(key, foreign.id);
      continue;
    }
    const wanted = networkObject({
      projectName: project.name,
      key,
      name,
      definition: forCopy(view, project.name, definition),
      id: idGenerator.id(),
    });
    if (existing !== undefined && existing.specHash === wanted.specHash) {
      ids.set(key, existing.id);
      continue;
    }
    if (existing !== undefined && isSameInKernel(existing, wanted)) {
      const { driver, options, labels, isAttachable, specHash } = wanted;
      if (run === undefined)
        changes.push(patch<'network'>(existing, { driver, options, labels, isAttachable, specHash }));
      ids.set(key, existing.id);
      continue;
    }
    const users = existing === undefined ? [] : servicesUsing(view, 'networks', existing.id);
    const unnamed = users.filter(
      (one) => one.projectName !== project.name || !selected.includes(one.name),
    );
    if (existing !== undefined && isPartial && unnamed.length > 0) {
      const without = asked.noRecreate ? ' without --no-recreate' : '';
      const hint = `to apply the change, deploy the whole application${without}`;
      diagnostics.push(networkWarning(key, `network ${name} has changed, but stays as it is`, hint));
      ids.set(key, existing.id);
      continue;
    }
    const others = users.filter((one) => one.projectName !== project.name);
    if (others.length > 0) {
      const applications = [...new Set(others.map((one) => one.projectName))];
      const commands = applications.map((other) => `flotilla compose -p ${other} down`);
      diagnostics.push(
        problem({
          code: 'CLUSTER_NETWORK_IN_USE',
          message:
            `network ${name} has changed and must be recreated, but it is in use by ` +
            userNames(others),
          hint: `stop the other applications first: ${commands.join('; ')}`,
          path: `networks.${key}`,
        }),
      );
      continue;
    }
    if (unnamed.length > 0)
      diagnostics.push(
        networkWarning(key, `network ${name} is made anew, which also replaces ${userNames(unnamed)}`),
      );
    if (existing !== undefined) changes.push(patch<'network'>(existing, { desired: 'removed' }));
    changes.push(put(wanted));
    ids.set(key, wanted.id);
  }
  return { ids, changes, diagnostics };
}

function networkWarning(key: string, message: string, hint?: string): Diagnostic {
  const path = `networks.${key}`;
  return problem({
    severity: 'warning',
    code: 'CLUSTER_NETWORK_IN_USE',
    message,
    path,
    ...(hint && { hint }),
  });
}

/** The networks of a restored copy keep it from its original, whichever file defines them. */
function forCopy(view: View, projectName: string, network: Network): Network {
  const { from, isIsolated = false } = recordOf(view, copyRecords, projectName)?.value ?? {};
  if (from === undefined) return network;
  const hasOriginal =
    get(view, 'project', from) !== undefined || volumesOfProject(view, from).length > 0;
  if (!hasOriginal && !isIsolated) return network;
  const labels = { ...network.labels, [copyLabels.of]: from };
  return { ...network, labels, internal: isIsolated || network.internal === true };
}

/** Whether they only differ in ways that containers can't notice. */
function isSameInKernel(a: NetworkObject, b: NetworkObject): boolean {
  const text = (one: NetworkObject): string => {
    const link = isMacvlan(one) ? one.options : [parseDriverMtu(one.options), isEncrypted(one)];
    return stableText([isMacvlan(one), link, one.isInternal, one.enableIpv6, one.ipam]);
  };
  return text(a) === text(b);
}

type NetworkInput = {
  readonly projectName: string | null;
  readonly key: string;
  readonly name: string;
  readonly definition: Network;
  readonly id: string;
};

/** `projectName`: null if it belongs to no application. */
export function networkObject(input: NetworkInput): NetworkObject {
  const { definition, projectName, key, name } = input;
  const shape = {
    driver:
      definition.driver === undefined || definition.driver === 'default' ? 'bridge' : definition.driver,
    isInternal: definition.internal === true,
    isAttachable: definition.attachable === true,
    enableIpv6: definition.enable_ipv6 === true,
    labels: {
      ...definition.labels,
      ...(projectName === null
        ? {}
        : { 'com.docker.compose.network': key, 'com.docker.compose.project': projectName }),
    },
    options: definition.driver_opts ?? {},
    ipam: (definition.ipam?.config ?? []).map((pool) => ({
      subnet: pool.subnet ?? null,
      gateway: pool.gateway ?? null,
      ipRange: pool.ip_range ?? null,
      auxAddresses: pool.aux_addresses ?? {},
    })),
  };
  return {
    kind: 'network',
    id: input.id,
    ...unstored,
    name,
    projectName,
    key,
    ...shape,
    subnet: null,
    gateway: null,
    subnet6: null,
    gateway6: null,
    addressCursor: null,
    desired: 'present',
    error: null,
    specHash: sha256Hex(stableText(shape)),
  };
}

/**
 * Resolves volumes by key. If a definition has changed, the volume keeps its data and its old definition, and
 * a warning says so.
 */
export function resolveVolumes(context: StackContext, keys: ReadonlySet<string>): Resolved {
  const {
    view,
    deployment: { project },
    idGenerator,
  } = context;
  const ids = new Map<string, string>();
  const changes: Change[] = [];
  const diagnostics: Diagnostic[] = [];
  const isStack = Object.values(project.services).some(isOfStack);
  for (const key of [...keys].sort()) {
    const definition: Volume = project.volumes?.[key] ?? {};
    const name = definition.name ?? scopedName(project.name, key);
    const existing = volumeNamed(view, name, project.name);
    // As in Swarm, the volumes of a template are created if they are missing.
    if (definition.external === true && !isTemplate(name)) {
      if (existing?.desired === 'removed')
        changes.push(patch<'volume'>(existing, { desired: 'present' }));
      if (existing !== undefined) ids.set(key, existing.id);
      else
        diagnostics.push(
          problem({
            code: 'CLUSTER_VOLUME_NOT_FOUND',
            message: `external volume "${name}" not found`,
            hint:
              `${creationHint(project.name, `volume create ${name}`)}; ` +
              `the files of a volume in Docker have to be imported (docs/migrating.md)`,
            path: `volumes.${key}`,
          }),
        );
      continue;
    }
    const shape = {
      driver: definition.driver ?? 'local',
      options: definition.driver_opts ?? {},
      // Another key for the same volume is no change of its definition.
      labels: { ...definition.labels, ...volumeLabelsOf(project.name, existing?.key ?? key) },
    };
    const specHash = sha256Hex(stableText(shape));
    if (existing === undefined) {
      const volume: VolumeObject = {
        kind: 'volume',
        id: idGenerator.id() + idTemplateOf(name),
        ...unstored,
        name,
        projectName: definition.external === true ? null : project.name,
        key,
        ...shape,
        labels: {
          ...shape.labels,
          ...(isStack ? { [stackLabel]: project.name } : {}),
          ...(isLeftOut(definition) && { [leftOutLabel]: '' }),
        },
        nodeId: null,
        desired: 'present',
        specHash,
      };
      changes.push(put(volume));
      ids.set(key, volume.id);
      continue;
    }
    ids.set(key, existing.id);
    if (existing.desired === 'removed') changes.push(patch<'volume'>(existing, { desired: 'present' }));
    if (definition.external === true) continue;
    if (existing.projectName !== project.name) {
      // A service of `service create` has no file that could declare the volume.
      const hasFile = context.deployment.workingDir !== '';
      if (!hasFile && existing.projectName === null) continue;
      diagnostics.push(
        problem({
          severity: 'warning',
          code: 'CLUSTER_NAME_IN_USE',
          message:
            `volume ${name} exists and belongs to ${existing.projectName ?? 'no project'}; it is ` +
            'used unchanged',
          ...(hasFile && { hint: 'declare it with external: true' }),
          path: `volumes.${key}`,
        }),
      );
    } else if (existing.specHash !== specHash) {
      diagnostics.push(
        problem({
          severity: 'warning',
          code: 'CLUSTER_VOLUME_DIVERGED',
          message: `volume ${name} exists with a different definition; it is kept unchanged`,
          hint: 'restore the former definition, or give the new one another name and copy the data',
          path: `volumes.${key}`,
        }),
      );
    }
  }
  return { ids, changes, diagnostics };
}

/**
 * Resolves secrets or configs by key. They are content-addressed: the same content is the same object, so
 * changed content changes the services that use it.
 */
export function resolveData(
  context: StackContext,
  kind: 'secret' | 'config',
  keys: ReadonlySet<string>,
): Resolved {
  const { view, deployment, idGenerator } = context;
  const { project } = deployment;
  const ids = new Map<string, string>();
  const changes: Change[] = [];
  const diagnostics: Diagnostic[] = [];
  const own: readonly (SecretObject | ConfigObject)[] =
    kind === 'secret' ? secretsOfProject(view, project.name) : configsOfProject(view, project.name);
  const all: readonly (SecretObject | ConfigObject)[] =
    kind === 'secret' ? allOf(view, 'secret') : allOf(view, 'config');
  const code = kind === 'secret' ? 'CLUSTER_SECRET_NOT_FOUND' : 'CLUSTER_CONFIG_NOT_FOUND';
  for (const key of [...keys].sort()) {
    const source: SecretSource | ConfigSource | undefined = (
      kind === 'secret' ? project.secrets : project.configs
    )?.[key];
    const name = source?.name ?? scopedName(project.name, key);
    if (source?.external === true) {
      // As in Swarm, `service update --secret-add` can name one that the application's file has made.
      const found =
        all.find((one) => one.name === name && one.projectName === null) ??
        own.toSorted((a, b) => b.createdMs - a.createdMs).find((one) => one.name === name);
      if (found !== undefined) ids.set(key, found.id);
      else
        diagnostics.push(
          problem({
            code,
            message: `external ${kind} ${name} not found`,
            hint:
              kind === 'secret'
                ? `create it: flotilla secret create ${name} FILE`
                : `create it: flotilla config create ${name} FILE`,
            path: `${kind}s.${key}`,
          }),
        );
      continue;
    }
    const dataBase64 = (kind === 'secret' ? deployment.secretData : deployment.configData)[key];
    if (dataBase64 === undefined) {
      diagnostics.push(
        problem({
          code,
          message: `${kind} ${key}: its content is missing`,
          hint: `define it under ${kind}s with file, environment or external`,
          path: `${kind}s.${key}`,
        }),
      );
      continue;
    }
    const digest = sha256Hex(bytesFromBase64(dataBase64));
    const existing = own.find((one) => one.key === key && one.digest === digest && one.name === name);
    if (existing !== undefined) {
      ids.set(key, existing.id);
      continue;
    }
    const object = {
      id: idGenerator.id(),
      ...unstored,
      name,
      projectName: project.name,
      key,
      labels: source?.labels ?? {},
      dataBase64,
      digest,
    };
    changes.push(put(kind === 'secret' ? { kind: 'secret', ...object } : { kind: 'config', ...object }));
    ids.set(key, object.id);
  }
  return { ids, changes, diagnostics };
}

/** Stores the logins for the registries of these images, if other nodes may need them. */
export function resolveLogins(context: StackContext, images: readonly string[]): Resolved {
  const { view, deployment, idGenerator } = context;
  const { name: projectName } = deployment.project;
  const ids = new Map<string, string>();
  const changes: Change[] = [];
  const registries = new Set(images.map(registryOf));
  const logins = allOf(view, 'node').length < 2 ? {} : (deployment.logins ?? {});
  for (const [registry, dataBase64] of Object.entries(logins)) {
    if (!registries.has(registry)) continue;
    const key = loginKey(registry);
    const digest = sha256Hex(bytesFromBase64(dataBase64));
    const existing = secretsOfProject(view, projectName).find(
      (one) => one.key === key && one.digest === digest,
    );
    const id = existing?.id ?? idGenerator.id();
    ids.set(key, id);
    if (existing === undefined)
      changes.push(
        put({
          kind: 'secret',
          id,
          ...unstored,
          name: key,
          projectName,
          key,
          labels: {},
          dataBase64,
          digest,
        }),
      );
  }
  return { ids, changes, diagnostics: [] };
}

export function registryOf(image: string): string {
  const parsed = parseImageName(image);
  return parsed.ok ? parsed.value.domain : '';
}

/** For a missing network or volume. A standalone container has no application to speak of. */
function creationHint(projectName: string, command: string): string {
  const create = `create it with \`flotilla ${command}\``;
  return isStandalone(projectName) ? create : `${create}, or start the application that it belongs to`;
}
