import type { RegistryLogin } from '../api/image-transfers.ts';
import { selectedServices } from '../graph/selection.ts';
import { withStoredRecipes } from '../model/backups/backup-key.ts';
import { furtherImagesOf } from '../model/services/borrowed.ts';
import type { Deployment, DeploymentOptions } from '../model/deployment.ts';
import type { Service } from '../model/project.ts';
import { imageNameOf } from '../model/services/names.ts';
import { pullPolicyOf } from '../model/services/pull-policy.ts';
import type { Access } from './access.ts';
import type { Reporting } from './events.ts';
import { isToBuild, withBuiltNames } from './images.ts';
import type { LoadedProject } from './load-project.ts';
import { hasOtherNodes, isDeployer } from './other-nodes.ts';
import type { Variable } from '../model/revisions/variables.ts';
import type { Redeployed } from './revisions/redeploy.ts';
import { hasPaths } from './revisions/keep-source.ts';
import type { Delivery } from './mounts/delivery.ts';
import { placesFiles, planWithLogins } from './older-leader.ts';
import { refuseOnWindows } from '../os/desktop/windows.ts';
import { isRelativeBind } from '../model/data/mount-kinds.ts';
import { isShell, originOf } from './origin.ts';

export type PrepareOptions = {
  readonly deployment: DeploymentOptions;
  /** Whether images are built: all that can be, none, or by default those that are missing. */
  readonly build?: boolean | null | undefined;
  /** Anything but `change` builds and pulls nothing. */
  readonly mode?: 'change' | 'plan' | 'dry-run';
  /** Changes the deployment before it is checked. */
  readonly complete?: (deployment: Deployment) => Deployment;
};

export type Prepared = {
  readonly deployment: Deployment;
  /** On a cluster, the images of the started services that have a `build:`. Other nodes can't pull them. */
  readonly sharedImages: readonly string[];
  readonly logins: () => Promise<readonly RegistryLogin[] | undefined>;
  readonly travelling: Delivery['travelling'];
  readonly notes: Delivery['notes'];
  /** The answer of `placesFiles`. The leader is asked at most once. */
  readonly placing: () => Promise<boolean | null>;
  /** Uploads large files. With an older node in the cluster, it sends those of writable paths, which changes them. */
  readonly sendFiles: () => Reporting;
};

/** Makes a deployment of a project: packs its files for other machines, and builds or pulls what has a `build:`. */
export async function* prepare(
  loaded: LoadedProject,
  options: PrepareOptions,
  access: Access,
): Reporting<Prepared> {
  const { client, signal } = access;
  const { project } = loaded.deployment;
  const { services, noDeps, pull } = options.deployment;
  const { build, mode = 'change', complete = (same) => same } = options;
  // Most deployments are the same on one node and on several, and don't have to ask.
  let asked: Promise<boolean> | undefined;
  const isCluster = (): Promise<boolean> => (asked ??= hasOtherNodes(client));
  let placed: Promise<boolean | null> | undefined;
  const placing: Prepared['placing'] = () => (placed ??= placesFiles(project.name, access));
  const isConfined = isOfDeployer(loaded);
  const selected = selectedServices(project, { services, withDependencies: !noDeps });
  const { revision } = loaded.source;
  const origin = await originOf({ stated: loaded.source.origin, hasPaths: hasPaths(project) }, client);
  if (Object.values(project.services).some((one) => one.volumes?.some(isRelativeBind)))
    refuseOnWindows('mounting a path of this machine');
  // One node mounts the files where they are, unless a deployer's limits exclude them. Loading this takes milliseconds.
  const delivery =
    hasPaths(project) &&
    origin.files !== 'revision' &&
    (!isShell(origin) || isConfined || (await isCluster()))
      ? await import('./mounts/delivery.ts')
      : null;
  const isFromDisk = origin.files === 'disk';
  const isPlaced = delivery !== null && (await placing()) === true;
  const located =
    delivery !== null && isPlaced && origin.directory === 'remote'
      ? await delivery.asRemote(loaded)
      : loaded;
  const deploying = { ...located, deployment: { ...located.deployment, isConfined } };
  const delivering = {
    loaded: deploying,
    origin,
    names: selected.map(([name]) => name),
    access,
    isPlaced,
    isStarted: mode === 'change' && !options.deployment.noStart,
  } as const;
  const {
    deployment: { isConfined: _, ...delivered } = loaded.deployment,
    files = {},
    contents = new Map<string, string>(),
    notes = {},
    offers = [],
    travelling = [],
    kept = [],
    changed = [],
  }: Partial<Delivery & Redeployed> = isFromDisk
    ? delivery === null
      ? {}
      : yield* delivery.prepareDelivery(delivering)
    : yield* (await import('./revisions/redeploy.ts')).redeployed(loaded, {
        selected,
        isPacked: async () =>
          client.remoteHost !== undefined || isConfined || (await isCluster()) || isDeployer(client),
        isConfined,
        isPlaced,
        build,
        pull,
        client,
      });
  if (origin.files === 'typed' && delivery !== null) yield* delivery.checkTypedFiles(delivering, files);
  const whole: Deployment = {
    ...delivered,
    project: withStoredRecipes(withBuiltNames(delivered.project)),
    ...(Object.keys(files).length === 0 ? {} : { files }),
    ...(revision === undefined || loaded.source.isLeaderOlder === true
      ? {}
      : { redeploy: { keptImages: kept } }),
    ...(isConfined ? { isConfined } : {}),
    options: options.deployment,
  };
  const all = Object.values(project.services);
  const providing = {
    environment: loaded.environment,
    cwd: loaded.source.cwd,
    signal,
    isDryRun: mode !== 'change',
  };
  const provided = complete(
    all.some((one) => one.provider !== undefined)
      ? yield* (await import('./providers.ts')).withProviders(whole, providing)
      : whole,
  );
  const further = all.flatMap(furtherImagesOf).map((one) => one.reference);
  const finished = async (): Promise<Deployment> =>
    further.length === 0
      ? provided
      : (await import('./built-images.ts')).withBuiltImageIds(provided, access);
  const buildable = selected.filter(
    ([name, service]) => service.build !== undefined && !kept.includes(name),
  );
  const toBuild = async ([name, service]: readonly [string, Service]): Promise<string[]> => {
    const policy = changed.includes(name) ? 'build' : pullPolicyOf(service, { pull, build });
    const wanted = { image: imageNameOf(project, name), policy, mayBuild: build !== false };
    return (await isToBuild(service, wanted, access)) ? [name] : [];
  };
  const names = mode === 'change' ? (await Promise.all(buildable.map(toBuild))).flat().sort() : [];
  const images = [
    ...Object.values(provided.project.services).flatMap(({ image }) => image ?? []),
    ...further,
  ];
  const logins: Prepared['logins'] = async () =>
    access.logins?.(images, (await isCluster()) ? 'cluster' : 'pull');
  const isSending = mode === 'change' && offers.length + contents.size > 0;
  // Builds can take minutes, and sent files stay: what the daemon would reject after them is rejected before.
  if (names.length > 0 || isSending) {
    const { withoutFileContents } = await import('./mounts/copies.ts');
    await planWithLogins(access, withoutFileContents(await finished()), await logins());
  }
  if (names.length > 0) {
    const { buildServices } = await import('./build/build-services.ts');
    yield* buildServices(loaded, { names }, access);
  }
  const deployment = await finished();
  // The leader shares the images of a commit once it has accepted them, so a refused one gets no name elsewhere.
  const isShared = buildable.length > 0 && deployment.commit === undefined && (await isCluster());
  return {
    deployment,
    sharedImages: isShared ? buildable.map(([name]) => imageNameOf(project, name)) : [],
    logins,
    travelling,
    notes,
    placing,
    async *sendFiles() {
      if (!isSending) return;
      const { sendOffers, uploadContents } = await import('./mounts/sending.ts');
      await uploadContents(project.name, contents, access);
      yield* sendOffers(deploying.deployment, offers, access);
    },
  };
}

/** Whether a deployer has had a say in it: by its revision, or by a variable that it uses. */
function isOfDeployer({ source, found, environment }: LoadedProject): boolean {
  const isOwn = ([name, one]: [string, Variable]): boolean =>
    one.isOfDeployer === true && found.used.has(name) && environment[name] === one.value;
  return (
    source.isLeaderOlder !== true &&
    (source.revision?.isConfined === true || Object.entries(source.variables ?? {}).some(isOwn))
  );
}
