import type { ServiceDetails } from '../../api/service-details.ts';
import { familiarText, parseImageName } from '../../base/image-reference.ts';
import { isEqual, isRecord } from '../../base/record.ts';
import type { Port, Service } from '../../model/project.ts';
import { badRequest } from '../errors.ts';
import { Settings } from '../settings.ts';
import { swarmExtrasOf } from './extras.ts';
import { type Networks, type ReadService, readService } from './read-service.ts';
import { set } from './service-spec.ts';
import { serviceSpec } from './services.ts';
import { serviceNameOf } from '../../model/services/names.ts';

/** Keys of a compose file that Swarm's clients see under `deploy`, and that must not override a change there. */
const shownAs: Readonly<Partial<Record<keyof Service, (service: Service) => unknown>>> = {
  cpus: ({ deploy }) => deploy?.resources.limits?.cpus,
  mem_limit: ({ deploy }) => deploy?.resources.limits?.memory,
  pids_limit: ({ deploy }) => deploy?.resources.limits?.pids,
  mem_reservation: ({ deploy }) => deploy?.resources.reservations?.memory,
  restart: ({ deploy }) => deploy?.restart_policy,
  network_mode: (service) => service.networks ?? service.network_mode,
};

const noDeploy = { resources: {}, placement: {} };

/**
 * The definition after an update. Clients send all that they have read, but a `ServiceSpec` can't express every key of
 * a compose file. So only what differs from what they were shown is changed.
 */
export function readUpdate(
  given: Settings,
  details: ServiceDetails,
  networks: Networks,
): ReadService & { readonly isForced: boolean } {
  const { summary, definition } = details;
  const name = serviceNameOf(summary);
  if ((given.text('Name') ?? name) !== name) throw badRequest('renaming services is not supported');
  const [shown, withDefaults] = [false, true].map(
    (hasDefaults) =>
      readService(new Settings(serviceSpec(summary, definition, hasDefaults)), definition, networks)
        .spec,
  ) as [Service, Service];
  const { spec, volumes } = readService(given, definition, networks);
  const wanted: Service = {
    ...spec,
    ...(fullImage(spec) === fullImage(shown) ? set({ image: shown.image }) : {}),
    ...set({ ports: spec.ports?.map((one) => keptPort(one, shown)) }),
  };
  const isOverridden = ([key]: [string, unknown]): boolean => {
    const valueOf = shownAs[key as keyof Service];
    return valueOf !== undefined && !isEqual(valueOf(shown), valueOf(wanted));
  };
  const present = Object.fromEntries(
    Object.entries(definition.spec).filter((one) => !isOverridden(one)),
  );
  // NOTE: each value is that of one of two services at the same place, and the operation checks the result.
  const merged = merge({ deploy: noDeploy, ...present }, [shown, withDefaults], wanted) as Service;
  const { deploy, ...rest } = merged;
  return {
    spec: definition.spec.deploy === undefined && isEqual(deploy, noDeploy) ? rest : merged,
    volumes,
    isForced: swarmExtrasOf(wanted).forceUpdate !== swarmExtrasOf(shown).forceUpdate,
  };
}

/** Clients send `redis` back as `redis:latest`. */
function fullImage({ image = '' }: Service): string {
  const name = parseImageName(image);
  return name.ok ? familiarText({ ...name.value, tag: name.value.tag ?? 'latest' }) : image;
}

/** A port that the manager has chosen stays the same. */
function keptPort(port: Port, shown: Service): Port {
  if (port.published !== '0') return port;
  const chosen = shown.ports?.find(
    (one) => /^3[0-2]\d{3}$/.test(one.published ?? '') && isEqual({ ...one, published: '0' }, port),
  );
  return chosen ?? port;
}

/** Applies the difference between `shown` and `wanted` to `present`. `shown`: each way that it can have been read. */
function merge(present: unknown, shown: readonly unknown[], wanted: unknown): unknown {
  if (shown.some((one) => isEqual(one, wanted))) return present;
  const [before] = shown;
  if (Array.isArray(present) && Array.isArray(before) && Array.isArray(wanted))
    // Ports, mounts and secrets are shown one by one, in their order.
    return wanted.map((item: unknown) =>
      isRecord(item) ? (present[before.findIndex((one) => isEqual(one, item))] ?? item) : item,
    );
  if (!isRecord(present) || !isRecord(wanted)) return wanted;
  const keys = new Set([...Object.keys(present), ...Object.keys(wanted)]);
  const entries = [...keys]
    .map((key) => [
      key,
      merge(
        at(present, key),
        shown.map((one) => at(one, key)),
        at(wanted, key),
      ),
    ])
    .filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries);
}

function at(value: unknown, key: string): unknown {
  return isRecord(value) && Object.hasOwn(value, key) ? value[key] : undefined;
}
