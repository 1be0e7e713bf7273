import { planProject } from '../api/deploy.ts';
import type { RegistryLogin } from '../api/image-transfers.ts';
import { selectedServices } from '../graph/selection.ts';
import { furtherImagesOf } from '../model/borrowed.ts';
import type { Deployment, DeploymentOptions } from '../model/deployment.ts';
import type { Project, Service } from '../model/project.ts';
import { pullPolicyOf } from '../model/pull-policy.ts';
import type { Access } from './access.ts';
import type { Reporting } from './events.ts';
import { imageNameOf, isToBuild, withBuiltNames } from './images.ts';
import type { LoadedProject } from './load-project.ts';
import { hasOtherNodes, isDeployer } from './other-nodes.ts';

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
  readonly isCluster: boolean;
  /** The images of the started services that have a `build:`. */
  readonly builtImages: readonly string[];
  readonly logins: () => Promise<readonly RegistryLogin[] | undefined>;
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
  const isCluster = await hasOtherNodes(client);
  // Loading it takes milliseconds, and a single node packs nothing.
  const isRemote = client.remoteHost !== undefined;
  const packing =
    isCluster || isRemote || (await isKeptFromHost(project, client))
      ? await import('./project-files.ts')
      : null;
  const whole: Deployment = {
    ...loaded.deployment,
    project: withBuiltNames(project),
    ...(packing === null ? {} : yield* packing.packProjectFiles(loaded.deployment, { isRemote })),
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
  const selected = selectedServices(project, { services, withDependencies: !noDeps });
  if (isRemote)
    yield* (await import('./remote-mounts.ts')).checkRemoteMounts(provided, selected, {
      client,
      loaded: loaded.files,
    });
  const buildable = selected.filter(([, service]) => service.build !== undefined);
  const toBuild = async ([name, service]: readonly [string, Service]): Promise<string[]> => {
    const policy = pullPolicyOf(service, { pull, build });
    const wanted = { image: imageNameOf(project, name), policy, mayBuild: build !== false };
    return (await isToBuild(service, wanted, access)) ? [name] : [];
  };
  const names = mode === 'change' ? (await Promise.all(buildable.map(toBuild))).flat().sort() : [];
  if (names.length > 0) {
    // Builds can take minutes: what the daemon would reject after them is rejected before.
    const planned = await finished();
    const body = { deployment: packing?.withoutFileContents(planned) ?? planned };
    await client.call(planProject, { project: project.name, body }, signal);
    const { buildServices } = await import('./build/build-services.ts');
    yield* buildServices(loaded, { names }, access);
  }
  const deployment = await finished();
  const images = [
    ...Object.values(deployment.project.services).flatMap(({ image }) => image ?? []),
    ...further,
  ];
  return {
    deployment,
    isCluster,
    builtImages: buildable.map(([name]) => imageNameOf(project, name)),
    logins: async () => access.logins?.(images, isCluster ? 'cluster' : 'pull'),
  };
}

/** A deployer can't mount the files where they are, but gets a copy. */
async function isKeptFromHost({ services }: Project, client: Access['client']): Promise<boolean> {
  const mounts = Object.values(services).flatMap(({ volumes = [] }) => volumes);
  return mounts.some((one) => one.type === 'bind' && one.read_only === true) && isDeployer(client);
}
