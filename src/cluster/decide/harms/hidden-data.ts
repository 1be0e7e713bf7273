import { humanDuration, humanSize } from '../../../base/units.ts';
import type { DataUse } from '../../../model/data/harm-facts.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { revisionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { placeText, type WrittenPlace } from '../locations/written-places.ts';
import { versionsOf } from '../revisions.ts';
import { presentVersion } from '../versions.ts';
import type { ComparedChange, Harm } from './change.ts';
import { type DataSwitch, dataSwitchesOf } from './data-switches.ts';

/** Finds the services that would leave newer data behind. */
export function hiddenData(change: ComparedChange): Harm[] {
  const { view, deployment, isRollbackOf, spared } = change;
  const { uses = new Map<string, DataUse>(), askedMs = 0 } = deployment.harmFacts ?? {};
  if (uses.size + spared.length === 0) return [];
  const described = (place: WrittenPlace): string =>
    placeText(place) + useText(uses.get(place.source), askedMs);
  const isHarmful = (one: DataSwitch): boolean => {
    const path = `services.${one.service.name}`;
    const isClear = isRollbackOf(path) || uses.has(one.to?.source ?? '');
    return spared.includes(path) || (isClear && hasNewerData(one, uses));
  };
  return dataSwitchesOf(change)
    .filter(isHarmful)
    .map(({ service, from, to, formerNumber }) => {
      const { name, projectName } = service;
      const path = `services.${name}`;
      const anyway = `flotilla compose -p ${projectName} rollback ${formerNumber}`;
      // The other services would follow a renamed database to its old files.
      const canStay = isRollbackOf(path) && (to === null || to.serviceName === name);
      return {
        code: 'CLUSTER_DATA_HIDDEN',
        path,
        message:
          to === null
            ? `removing service ${name} hides the data in ${described(from)}`
            : `returning service ${name} to ${described(to)} hides the data in ${described(from)}`,
        hint: isRollbackOf(path)
          ? `to go back anyway, without that data: ${anyway}`
          : `keep ${placeText(from)} in the compose file or the override file. ` +
            `To go back anyway, without that data, run this before you deploy: ${anyway}`,
        spare: canStay ? (one) => withPresentService(view, one, service) : undefined,
      };
    });
}

function hasNewerData(
  { from, to, sinceMs, isRestored }: DataSwitch,
  uses: ReadonlyMap<string, DataUse>,
): boolean {
  const writtenMs = uses.get(from.source)?.writtenMs ?? null;
  // Whoever has written to the former place last has prepared it for this return.
  const formerMs = uses.get(to?.source ?? '')?.writtenMs ?? 0;
  return writtenMs !== null && (isRestored || writtenMs > Math.max(sinceMs, formerMs));
}

function useText(use: DataUse | undefined, nowMs: number): string {
  if (use === undefined) return '';
  if (use.writtenMs === null) return ' (empty)';
  const age = humanDuration((nowMs - use.writtenMs) / 1000).toLowerCase();
  return ` (${humanSize(use.sizeBytes)}, last written ${age} ago)`;
}

/** Gives a service its present version, with the volumes and networks that this needs. */
export function withPresentService(
  view: View,
  deployment: PreparedDeployment,
  service: ServiceObject,
): PreparedDeployment {
  const { project, options, versions, serviceHashes } = deployment;
  const { name, spec, specHash, refs, replicas, composeHash = '' } = service;
  const revision = revisionsOfProject(view, project.name).find(
    (one) => versionsOf(view, one)[name]?.specHash === specHash,
  );
  const volumes = Object.entries(revision?.volumes ?? {}).filter(([key]) =>
    Object.hasOwn(refs.volumes, key),
  );
  const spared: PreparedDeployment = {
    ...deployment,
    project: {
      ...project,
      services: { ...project.services, [name]: spec },
      networks: { ...revision?.networks, ...project.networks },
      volumes: { ...project.volumes, ...Object.fromEntries(volumes) },
    },
    versions: { ...versions, [name]: presentVersion(service) },
    serviceHashes: { ...serviceHashes, [name]: composeHash },
    options: { ...options, scale: { ...options.scale, [name]: replicas } },
  };
  // It can't run without the services that it depends on.
  return servicesOfProject(view, project.name)
    .filter(
      (one) =>
        Object.hasOwn(spec.depends_on ?? {}, one.name) && !Object.hasOwn(project.services, one.name),
    )
    .reduce((all, one) => withPresentService(view, all, one), spared);
}
