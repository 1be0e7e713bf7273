import type { RegistryLogin } from '../../api/image-transfers.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { selectedServices } from '../../graph/selection.ts';
import { type Need, needsOf, usedKeys } from '../../model/confine/needs.ts';
import { isOwnPath, withPlaces } from '../../model/confine/own-paths.ts';
import { projectDirOf } from '../../model/data/mount-kinds.ts';
import { filledPathOf } from '../../model/data/file-keys.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { Project } from '../../model/project.ts';
import { pullPolicyOf, refreshMsOf } from '../../model/services/pull-policy.ts';
import type { Context } from '../context.ts';
import { askingWith, ImageReach } from './images.ts';
import { ownDirFor, staysInPlace } from './own-dir.ts';
import { type Missing, Reach } from './reach.ts';
import { refuseMissing } from './refusal.ts';

type Parts = Pick<Context, 'queries' | 'engine' | 'manager' | 'daemon'>;
type Call = {
  readonly logins?: readonly RegistryLogin[] | undefined;
  readonly signal: AbortSignal;
  /** It has no logins, which decide whether an image is the caller's, and it runs none. */
  readonly isPlan?: boolean;
};

/** Refuses what a deployer may not deploy, and returns what to deploy otherwise. Errors: DAEMON_NOT_PERMITTED. */
export async function confineDeployment<
  Given extends Deployment & Pick<PreparedDeployment, 'versions' | 'hasPlaces'>,
>(parts: Parts, given: Given, call: Call): Promise<Given> {
  const ownDir = ownDirFor(parts, given.project.name);
  // The versions of a rollback keep their paths. Those of a backup may be from another cluster.
  const isMovable = ownDir !== undefined && given.versions === undefined && given.hasPlaces !== true;
  const deployment = isMovable
    ? withPlaces(given, { ownDir, dirs: [], used: [], stays: staysInPlace(parts, given.project.name) })
    : given;
  const { project, options, files = {}, versions = {} } = deployment;
  const reach = new Reach(parts, project.name, ownDir);
  const chosen = selectedServices(project, {
    services: options.services,
    withDependencies: !options.noDeps,
  });
  const names = chosen.map(([name]) => name);
  const fresh = chosen.filter(([name]) => versions[name] === undefined);
  const paths = Object.keys(files).filter(
    (path) => path.startsWith('/') && files[path]?.parts[0] !== undefined,
  );
  const needs = [
    ...needsOf(
      { ...withoutUnchanged(parts, project, chosen), services: Object.fromEntries(fresh) },
      new Set(paths),
      ownDir,
    ),
    ...paths.flatMap((key): Need[] => {
      const value = filledPathOf(key);
      return value === null || isOwnPath(value, ownDir)
        ? []
        : [{ kind: 'path', value, path: 'services' }];
    }),
    ...Object.entries(versions).flatMap(([name, version]) => reach.needsOfVersion(name, version, paths)),
  ];
  const isOfProject = ({ kind, value }: Missing): boolean =>
    kind.startsWith('path') &&
    ownDir !== undefined &&
    isWithin(projectDirOf(given), value) &&
    !isWithin(ownDir, value);
  refuseMissing(project.name, [
    ...reach.missing(needs).map((one) => (isOfProject(one) ? { ...one, outsideOf: ownDir } : one)),
    ...names.flatMap((name) =>
      reach.excessOfJoined(name, names).map((one) => ({ ...one, path: `services.${name}` })),
    ),
    ...(call.isPlan === true ? [] : await missingImages(parts, deployment, needs, call)),
  ]);
  // NOTE: the client computes the hashes. With an old one, an admin's containers would pass for the new definition.
  const stored = parts.queries.services(project.name);
  const distrusted = new Set(
    stored.filter((one) => reach.excessOfService(one).length > 0).map((one) => one.name),
  );
  const hashes = Object.entries(deployment.serviceHashes).filter(([name]) => !distrusted.has(name));
  return { ...deployment, serviceHashes: Object.fromEntries(hashes), ...(ownDir && { ownDir }) };
}

/** Definitions that no service uses are stored, too. Those of the last revision may be an admin's. */
function withoutUnchanged(
  { queries }: Parts,
  project: Project,
  chosen: readonly (readonly [string, Project['services'][string]])[],
): Project {
  const used = usedKeys({ services: Object.fromEntries(chosen) });
  const revisions = queries.all('revision').filter((one) => one.projectName === project.name);
  const [last] = revisions.sort((a, b) => b.number - a.number);
  const changed = <Value>(kind: 'networks' | 'volumes', section: Readonly<Record<string, Value>> = {}) =>
    Object.fromEntries(
      Object.entries(section).filter(
        ([key, one]) =>
          used[kind].includes(key) || JSON.stringify(one) !== JSON.stringify(last?.[kind][key]),
      ),
    );
  return {
    ...project,
    networks: changed('networks', project.networks),
    volumes: changed('volumes', project.volumes),
  };
}

async function missingImages(
  parts: Parts,
  { project, options }: Deployment,
  needs: readonly Need[],
  { logins, signal }: Call,
): Promise<Missing[]> {
  const images = new ImageReach(parts, [project.name]);
  const asking = askingWith(logins, signal);
  const byPath = new Map(
    Object.entries(project.services).map(([name, spec]) => [`services.${name}.image`, spec]),
  );
  const check = async ({ value: reference, path }: Need): Promise<Missing[]> => {
    const spec = byPath.get(path);
    const isForced =
      spec !== undefined &&
      (pullPolicyOf(spec, options) === 'always' ||
        refreshMsOf(spec.pull_policy ?? '') !== null ||
        (options.resolveImage ?? 'never') !== 'never');
    const permit =
      (await images.toUse(reference, asking)) ??
      (await images.toPull({ reference, platform: spec?.platform }, { ...asking, isForced }));
    return permit === null ? [] : [{ ...permit, path }];
  };
  return (await Promise.all(needs.filter((one) => one.kind === 'image').map(check))).flat();
}
