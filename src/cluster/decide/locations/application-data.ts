import { isWithin } from '../../../base/absolute-path.ts';
import { AppError } from '../../../base/app-error.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import {
  backupKey,
  type Dump,
  dumpOf,
  isLeftOut,
  isReplicated,
} from '../../../model/backups/backup-key.ts';
import type { Part, SavedApplication } from '../../../model/backups/manifest.ts';
import { awaitsRestore, isOldCopy } from '../../../model/data/data-hold.ts';
import { plainDeploymentOptions } from '../../../model/deployment.ts';
import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import type { Project } from '../../../model/project.ts';
import { furtherImagesOf } from '../../../model/services/borrowed.ts';
import { hasTriggers } from '../../../model/services/service-kinds.ts';
import { isTemplate } from '../../lower/templates.ts';
import {
  allOf,
  deployedServices,
  get,
  revisionsOfProject,
  type View,
  volumesOfProject,
} from '../../state/view.ts';
import { withRunningImages } from '../docker-clients/kept-copies.ts';
import { isGlobal } from '../neighbours.ts';
import { versionsOf } from '../revisions.ts';
import { definitionOf, storedRevision } from '../revisions/stored-revision.ts';
import { hasCopies, slotOf } from './groups.ts';
import { lostDataTexts } from './lost-data.ts';
import { isDeclaredShared, isLocalVolume, writtenPaths } from './mounts.ts';
import { isVolatile, pathOf } from '../../../model/data/mount-kinds.ts';
import { readOnlyPathsOf } from './read-only-paths.ts';
import { idlePathsOf } from './idle-paths.ts';
import { locationsOf } from './record.ts';
import { isVolumeLeftOut } from './rescue.ts';
import { memberVolumes } from '../members/member-volumes.ts';
import { fileKeysOf } from '../stack-refs.ts';

/** Data on one node. `name`: of a volume, a path, or the slot whose anonymous volumes are meant. */
export type DataPiece = Pick<Part, 'kind' | 'name' | 'owner' | 'key'> & {
  readonly nodeId: string;
  readonly volumeId?: string;
  readonly dump?: Dump | undefined;
  /** Of a replicated dump: the names of all volumes that it saves, and the healthy replica that makes it, if any. */
  readonly replicas?: {
    readonly volumes: readonly string[];
    readonly source?: { readonly volume: string; readonly container: string };
  };
  readonly isReadOnly?: boolean;
  /** A path of a service that is not deployed. It may have been deleted. */
  readonly isIdle?: boolean;
};

export type ApplicationData = SavedApplication & {
  readonly revision: number;
  readonly pieces: readonly DataPiece[];
  /** The paths that services only read. A backup saves those that it finds on the disk. */
  readonly readOnly: readonly DataPiece[];
  /** What was lost with its node, and waits for a restore: `volume shop_db`, `/srv/db`. */
  readonly lost: readonly string[];
  /** What the application uses, and a backup won't have. */
  readonly lacks: readonly string[];
};

/** What a backup of an application has to save. Errors: CLUSTER_PROJECT_NOT_FOUND, CLUSTER_BACKUP_REFUSED. */
export function applicationData(view: View, projectName: string): ApplicationData {
  const services = deployedServices(view, projectName);
  const stored = storedRevision(view, projectName, null);
  const revision = revisionsOfProject(view, projectName).find((one) => one.number === stored?.number);
  if (stored === null || revision === undefined || services.length === 0)
    throw new AppError({
      code: 'CLUSTER_PROJECT_NOT_FOUND',
      message: `${projectName} is not deployed`,
      hint: 'flotilla compose ls',
    });
  const { project: whole, secretData, configData } = definitionOf(view, revision);
  const own = <T extends { readonly name?: string }>(
    all: Readonly<Record<string, T>> = {},
    data: object,
  ) =>
    Object.fromEntries(
      Object.entries(all).map(([key, one]) => [key, { ...one, external: !Object.hasOwn(data, key) }]),
    );
  const project = {
    ...whole,
    secrets: own(whole.secrets, secretData),
    configs: own(whole.configs, configData),
  };
  const copies = Object.entries(stored.source?.copies ?? {}).map(
    ([path, { digest, archive }]) => [path, { digest, parts: [archive] }] as const,
  );
  // The revision also has its archives under the paths of the laptop that it came from.
  const keys = Object.values(versionsOf(view, revision)).flatMap((one) => fileKeysOf(one.spec));
  const mounted = Object.entries(stored.mounted).filter(([key]) => keys.includes(key));
  const files = { ...Object.fromEntries(copies), ...Object.fromEntries(mounted) };
  const { checkoutDir } = get(view, 'project', projectName) ?? {};
  const versions = withRunningImages(view, projectName, Object.entries(versionsOf(view, revision)));
  const present = services.filter((one) => Object.hasOwn(project.services, one.name));
  const external = (kind: 'secret' | 'config'): SavedApplication['external']['secret'] =>
    [...new Set(versions.flatMap(([, { refs }]) => Object.values(refs[`${kind}s`])))].flatMap((id) => {
      const found = get(view, kind, id);
      return found?.projectName === null
        ? [{ name: found.name, labels: found.labels, dataBase64: found.dataBase64 }]
        : [];
    });
  const allVolumes = volumesOf(view, project, services);
  const isInMemory = ({ options }: VolumeObject): boolean => options['type'] === 'tmpfs';
  const volumes = allVolumes.filter((one) => !isInMemory(one.volume));
  const unmounted = volumesOfProject(view, projectName).filter(
    (one) =>
      one.desired === 'present' &&
      !isTemplate(one.name) &&
      !isOldCopy(one) &&
      !isInMemory(one) &&
      !isVolumeLeftOut(view, one) &&
      !volumes.some(({ volume }) => volume === one),
  );
  const isPlain = ({ options }: VolumeObject): boolean => Object.keys(options).length === 0;
  const pieces = [
    ...volumePieces(view, project, volumes),
    ...replicatedPieces(view, project, services),
    ...unmounted
      .filter(isPlain)
      .flatMap(({ id: volumeId, name, key, nodeId }): DataPiece[] =>
        nodeId === null ? [] : [{ kind: 'volume', name, key, volumeId, nodeId }],
      ),
    ...otherPieces(view, projectName, services),
  ];
  const isDumped = ({ name }: VolumeObject): boolean =>
    pieces.some(({ replicas }) => replicas?.source !== undefined && replicas.volumes.includes(name));
  // A deployer's files are deployed as copies.
  const readOnly = stored.isConfined ? [] : readOnlyPieces(view, projectName, pieces);
  return {
    revision: revision.number,
    deployment: {
      project,
      workingDir: revision.workingDir,
      ...(checkoutDir !== undefined && isWithin(checkoutDir, revision.workingDir) && { checkoutDir }),
      configFiles: revision.configFiles,
      serviceHashes: Object.fromEntries(
        present.flatMap(({ name, composeHash, specHash }) =>
          composeHash !== undefined && versions.some(([, one]) => one.specHash === specHash)
            ? [[name, composeHash]]
            : [],
        ),
      ),
      secretData,
      configData,
      files,
      ...(stored.source === null ? {} : { loadedFrom: stored.source }),
      ...(stored.commit === undefined ? {} : { commit: stored.commit }),
      isConfined: stored.isConfined,
      options: {
        ...plainDeploymentOptions,
        scale: Object.fromEntries(
          present.flatMap((one) =>
            isGlobal(one) || hasTriggers(one.spec) ? [] : [[one.name, one.replicas]],
          ),
        ),
      },
    },
    images: Object.fromEntries(
      versions.flatMap(([name, { image }]) => {
        if (!image) return [];
        const { chosenMs: _, ...pin } = image;
        return [[name, pin]];
      }),
    ),
    external: { secret: external('secret'), config: external('config') },
    pieces,
    readOnly,
    lost: [
      ...volumes.flatMap(({ volume }) =>
        awaitsRestore(volume) && !isDumped(volume) ? `volume ${volume.name}` : [],
      ),
      ...lostDataTexts(view, projectName),
    ],
    lacks: [
      ...unmounted.flatMap((one) =>
        isPlain(one) ? [] : `volume ${one.name}, which mounts other storage`,
      ),
      ...volumes.flatMap(({ volume }) =>
        isLocalVolume(volume) ? [] : [`volume ${volume.name}, which is on shared storage`],
      ),
      ...allVolumes
        .filter((one) => isInMemory(one.volume))
        .map(({ volume }) => `volume ${volume.name}, which is only in memory`),
      ...lacksOf(project, [
        ...Object.keys(files),
        ...[...pieces, ...readOnly].flatMap((one) => (one.kind === 'path' ? one.name : [])),
      ]),
    ],
  };
}

type Mounted = { readonly key: string; readonly volume: VolumeObject };

/** The volumes that the services mount, with each one that a template has made. */
function volumesOf(view: View, project: Project, services: readonly ServiceObject[]): Mounted[] {
  const refs = new Map(services.flatMap((one) => Object.entries(one.refs.volumes)));
  return allOf(view, 'volume').flatMap((volume) => {
    const isOwn = volume.projectName === project.name && !isOldCopy(volume);
    const [key] = [...refs].find(([one, id]) => id === volume.id || (isOwn && one === volume.key)) ?? [];
    if (key === undefined || volume.desired !== 'present' || isTemplate(volume.name)) return [];
    // A former volume with this key is no longer mounted.
    const { name = volume.name } = project.volumes?.[key] ?? {};
    if (refs.get(key) !== volume.id && !isTemplate(name)) return [];
    return isLeftOut(project.volumes?.[key]) ? [] : [{ key, volume }];
  });
}

function volumePieces(view: View, project: Project, volumes: readonly Mounted[]): DataPiece[] {
  return volumes.flatMap(({ key, volume }): DataPiece[] => {
    const { id: volumeId, name, nodeId, options } = volume;
    if (!isLocalVolume(volume) || isReplicated(project.volumes?.[key])) return [];
    if (Object.keys(options).length > 0)
      throw refusal(
        `volume ${name} only mounts ${options['device'] ?? 'a device'}, so it can't be backed up`,
        `use a bind mount instead, or leave the volume out with \`${backupKey}: false\``,
      );
    const piece = { kind: 'volume', name, volumeId, dump: dumpOf(project, key) ?? undefined } as const;
    if (!hasCopies(view, volume)) return nodeId === null ? [] : [{ ...piece, nodeId }];
    const copies = locationsOf(view, project.name).filter(
      (one) => one.kind === 'volume' && one.source === volumeId,
    );
    return [...new Map(copies.map((one) => [one.nodeId, one])).values()].map(
      ({ serviceName, slot, ...one }) => ({
        ...piece,
        nodeId: one.nodeId,
        owner: { serviceName, slot },
      }),
    );
  });
}

/** One dump for each volume whose replicas copy each other. */
function replicatedPieces(
  view: View,
  project: Project,
  services: readonly ServiceObject[],
): DataPiece[] {
  return Object.entries(project.volumes ?? {}).flatMap(([key, { name = key }]) => {
    const dump = dumpOf(project, key);
    const service = services.find((one) => one.name === dump?.service);
    if (dump?.isReplicated !== true || service === undefined) return [];
    const members = memberVolumes(view, service, key);
    const serving = members.find((one) => one.isServing);
    // A service that is scaled to 0 still has its data.
    const { nodeId = null } =
      serving ??
      volumesOfProject(view, project.name).find((one) => one.key === key && one.nodeId !== null) ??
      {};
    const source = serving && { volume: serving.volume.name, container: serving.task.containerName };
    const replicas = { volumes: members.map((one) => one.volume.name), ...(source && { source }) };
    return nodeId === null ? [] : { kind: 'volume', name, nodeId, dump, replicas };
  });
}

/** Anonymous volumes and paths. A path inside another one is saved with that one. */
function otherPieces(view: View, projectName: string, services: readonly ServiceObject[]): DataPiece[] {
  const written = services.flatMap(({ spec }) =>
    writtenPaths({ ...spec, volumes: (spec.volumes ?? []).filter((one) => !isLeftOut(one)) }).map(
      (one) => one.source,
    ),
  );
  const template = written.find(isTemplate);
  if (template !== undefined)
    throw refusal(
      `the path ${template} has a template, so it can't be backed up`,
      `use a volume with a template instead, or leave the mount out with \`${backupKey}: false\``,
    );
  for (const { source = '' } of services.flatMap(({ spec }) => (spec.volumes ?? []).filter(isLeftOut))) {
    const outer = written.find((one) => isWithin(one, cleanPath(source)));
    if (outer !== undefined)
      throw refusal(
        `${source} can't be left out, because a backup saves and replaces ${outer} as a whole`,
        `move it out of ${outer}, or give \`${backupKey}: false\` to both mounts or to neither`,
      );
  }
  const idle = idlePathsOf(view, projectName);
  const all = locationsOf(view, projectName)
    .filter((one) => one.kind === 'anonymous' || (one.kind === 'path' && written.includes(one.source)))
    .concat(idle)
    .toSorted((a, b) => Number(a.slot === 0) - Number(b.slot === 0) || a.slot - b.slot)
    .map(({ kind, nodeId, serviceName, slot, source }): DataPiece => ({
      kind,
      nodeId,
      name: kind === 'path' ? source : slotOf({ source, slot }),
      owner: { serviceName, slot },
      ...(idle.some((one) => one.source === source) && { isIdle: true }),
    }));
  const covers = (outer: DataPiece, inner: DataPiece, isEarlier: boolean): boolean =>
    outer.kind === 'path' &&
    outer.nodeId === inner.nodeId &&
    (outer.name === inner.name ? isEarlier : isWithin(outer.name, inner.name));
  return all.filter((one, index) => !all.some((other, at) => covers(other, one, at < index)));
}

/** A restore replaces such a path as a whole, so the data inside it has to be on the same node. */
function readOnlyPieces(view: View, projectName: string, data: readonly DataPiece[]): DataPiece[] {
  const all = readOnlyPathsOf(view, projectName).filter(
    ({ path, nodeId, isSaved }) =>
      isSaved &&
      !data.some((one) => one.isIdle === true && one.nodeId === nodeId && isWithin(one.name, path)) &&
      !data.some((one) => one.kind === 'path' && one.nodeId !== nodeId && isWithin(path, one.name)),
  );
  return all
    .filter(
      (one) =>
        !all.some(
          (outer) => outer !== one && outer.nodeId === one.nodeId && isWithin(outer.path, one.path),
        ),
    )
    .flatMap(({ path, nodeId, owner }) =>
      nodeId === null ? [] : { kind: 'path', name: path, nodeId, owner, isReadOnly: true },
    );
}

function lacksOf({ services }: Project, savedPaths: readonly string[]): string[] {
  const lacks = Object.values(services).flatMap((spec) => [
    ...furtherImagesOf(spec).map(
      ({ reference }) => `the image ${reference}, which a restore has to pull`,
    ),
    ...(spec.volumes ?? []).flatMap((mount) => {
      const source = pathOf(mount);
      if (source === null || isLeftOut(mount) || isVolatile(source)) return [];
      if (savedPaths.some((one) => isWithin(one, source))) return [];
      if (isDeclaredShared(mount)) return [`${source}, which is on shared storage`];
      return mount.read_only === true ? [`${source}, which is mounted read-only`] : [];
    }),
  ]);
  return [...new Set(lacks)];
}

function refusal(message: string, hint: string): AppError {
  return new AppError({ code: 'CLUSTER_BACKUP_REFUSED', message, hint });
}
