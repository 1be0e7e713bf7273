import type { ServiceDefinition } from '../../api/service-details.ts';
import { metaOf } from '../../docker/swarm/objects.ts';
import { serviceSpec, updateStatus } from '../../docker/swarm/services.ts';
import type { Service } from '../../model/project.ts';
import type { DescribedService } from '../service-names.ts';

/** The fields of `docker service inspect`, and in `Compose` the whole definition, as in a compose file. */
export function inspectedService({ summary, spec, previousSpec, details }: DescribedService): unknown {
  const specOf = (service: Service, objects: ServiceDefinition | undefined) => ({
    ...serviceSpec(summary, { ...objects, spec: service }),
    Compose: service,
  });
  const present = specOf(spec, details?.definition);
  return {
    ...metaOf(summary),
    Spec: present,
    // A template may ask for these two even if the service has none.
    PreviousSpec: previousSpec && specOf(previousSpec, details?.previous),
    Endpoint: { Spec: present.EndpointSpec, Ports: present.EndpointSpec.Ports },
    UpdateStatus: summary.update === null ? undefined : updateStatus(summary.update),
  };
}
