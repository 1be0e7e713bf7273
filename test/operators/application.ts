import type { Random } from '../../src/base/random.ts';
import { type Behaviour, publish, type Registry } from './registry.ts';
import { pick } from './world.ts';

/** Named volumes are the most frequent, because most steps with backups need one. */
const storages = ['volume', 'volume', 'volume', 'anonymous', 'image', 'absolute', 'relative'] as const;

export type Service = {
  readonly name: string;
  /** `job`: a Swarm job. `step`: others wait for it to complete, and each `up` may run it again, as in Compose. */
  readonly kind: 'server' | 'job' | 'step';
  readonly storage: (typeof storages)[number] | null;
  readonly hasHealthcheck: boolean;
  readonly isOnWorkers: boolean;
  readonly hasStandby: boolean;
  readonly failureAction: 'default' | 'pause' | 'continue' | 'rollback';
  /** Whether new versions move the tag `latest`, instead of getting their own. */
  readonly isLatest: boolean;
  /** Steps change these two. `hasDump`: `compose backup` saves a dump of its volume. */
  failover?: 'auto';
  failoverAfter?: string | undefined;
  hasDump?: boolean;
  replicas: number;
  version: number;
  behaviour: Behaviour;
  /** Part of the name of its volume or directory. */
  path: number;
};

/** The operator's compose file, and the images that it names. */
export class Application {
  readonly services: readonly Service[];
  /** How often it was removed. A label with it tells containers that a lost node has kept from the current ones. */
  epoch = 0;
  readonly #registry: Registry;

  /** `hasWorkers`: whether the cluster will have one by the first deployment. */
  constructor(random: Random, registry: Registry, { hasWorkers }: { readonly hasWorkers: boolean }) {
    this.#registry = registry;
    const service = (name: string, kind: Service['kind'], storage: Service['storage']): Service => ({
      name,
      kind,
      storage,
      version: 0,
      behaviour: 'serves',
      path: 1,
      hasHealthcheck: kind === 'server' && random.float() < 0.6,
      isOnWorkers: hasWorkers && storage !== 'relative' && random.float() < 0.3,
      hasStandby: storage === 'volume' && random.float() < 0.7,
      failureAction:
        kind === 'server'
          ? pick(random, ['default', 'default', 'pause', 'continue', 'rollback'])
          : 'default',
      isLatest: name === 'web' && random.float() < 0.5,
      replicas: name === 'web' ? 2 : 1,
    });
    this.services = [
      service('db', 'server', pick(random, storages)),
      ...(random.float() < 0.25 ? [service('files', 'server', pick(random, storages))] : []),
      ...(random.float() < 0.6 ? [service('web', 'server', null)] : []),
      ...(random.float() < 0.5 ? [service('once', pick(random, ['job', 'job', 'step']), null)] : []),
    ];
    for (const one of this.services) this.release(one, 'serves');
  }

  get servers(): readonly Service[] {
    return this.services.filter((one) => one.kind === 'server');
  }

  /** Publishes the next version of a service, and puts it into the file. */
  release(service: Service, behaviour: Behaviour): void {
    service.version += 1;
    service.behaviour = service.kind === 'server' ? behaviour : 'finishes';
    publish(this.#registry, {
      ...service,
      tag: tagOf(service),
      volumes: service.storage === 'image' ? ['/data'] : [],
    });
  }

  /** As JSON, which is YAML. */
  text(): string {
    const named = this.services.filter((one) => one.storage === 'volume');
    return JSON.stringify({
      services: Object.fromEntries(this.services.map((one) => [one.name, this.#definitionOf(one)])),
      volumes: Object.fromEntries(
        named.map((one) => [
          `${one.name}${one.path}`,
          {
            ...(one.hasStandby && {
              'x-standby': { every: '10s', failover: one.failover, failover_after: one.failoverAfter },
            }),
            ...(one.hasDump === true && { 'x-backup': { dump: 'dump', load: 'load' } }),
          },
        ]),
      ),
    });
  }

  #definitionOf(service: Service): object {
    const { kind, replicas, failureAction } = service;
    const step = this.services.find((one) => one.kind === 'step');
    const mount = mountOf(service);
    return {
      image: imageOf(service),
      labels: { epoch: `${this.epoch}` },
      ...(mount === null ? {} : { volumes: [mount] }),
      ...(service.hasHealthcheck ? { healthcheck: { test: ['CMD', 'true'] } } : {}),
      ...(kind === 'server' ? { restart: 'always' } : {}),
      ...(step !== undefined && service === this.servers.at(-1)
        ? { depends_on: { [step.name]: { condition: 'service_completed_successfully' } } }
        : {}),
      deploy: {
        ...(kind === 'job' ? { mode: 'replicated-job' } : { replicas }),
        ...(service.isOnWorkers ? { placement: { constraints: ['node.role == worker'] } } : {}),
        ...(failureAction === 'default'
          ? {}
          : { update_config: { failure_action: failureAction, monitor: '1s' } }),
      },
    };
  }
}

export function imageOf(service: Service): string {
  return `${service.name}:${tagOf(service)}`;
}

export function describe(service: Service): string {
  const traits = [
    service.kind,
    service.storage === 'image' ? 'VOLUME in its image' : mountOf(service),
    service.hasHealthcheck && 'health check',
    service.isOnWorkers && 'on workers',
    service.hasStandby && 'standby copy',
    service.failureAction !== 'default' && `failure_action ${service.failureAction}`,
  ];
  return `${imageOf(service)} ×${service.replicas} (${traits.filter(Boolean).join(', ')})`;
}

function tagOf({ isLatest, version }: Service): string {
  return isLatest ? 'latest' : `${version}`;
}

function mountOf({ name, storage, path }: Service): string | null {
  if (storage === null || storage === 'image') return null;
  const source = `${name}${path}`;
  return {
    volume: `${source}:/data`,
    anonymous: '/data',
    absolute: `/var/${source}:/data`,
    relative: `./${source}:/data`,
  }[storage];
}
