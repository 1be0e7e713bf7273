import { selectedServices } from '../../graph/selection.ts';
import { testProjectOf } from '../../model/confine/names.ts';
import type { Mount, Project, Service } from '../../model/project.ts';

/**
 * The test service and its dependencies as another application, which shares no data, network, port or domain with
 * the real one: one container each, with empty volumes.
 */
export function testProject(project: Project, testService: string): Project {
  const name = testProjectOf(project.name);
  const chosen = selectedServices(project, { services: [testService], withDependencies: true });
  const own = <Value, Next>(
    section: Readonly<Record<string, Value>> = {},
    make: (one: Value, name: string) => Next,
  ) =>
    Object.fromEntries(Object.entries(section).map(([key, one]) => [key, make(one, `${name}_${key}`)]));
  return {
    name,
    services: Object.fromEntries(chosen.map(([key, one]) => [key, isolated(one, key === testService)])),
    networks: own(project.networks, ({ internal = false }, name) => ({ name, internal, ipam: {} })),
    volumes: own(project.volumes, (_, name) => ({ name })),
    secrets: project.secrets ?? {},
    configs: project.configs ?? {},
  };
}

function isolated(service: Service, isTest: boolean): Service {
  const {
    ports: _ports,
    scale: _scale,
    container_name: containerName,
    deploy,
    networks,
    restart,
    ...rest
  } = service;
  // Extensions route requests, scale and schedule.
  const plain = Object.entries(rest).filter(([key]) => !key.startsWith('x-') && key !== 'triggers');
  const aliases = containerName === undefined ? [] : [containerName];
  const joined = Object.entries(networks ?? {}).map(([key, use]) => [
    key,
    { aliases: [...(use?.aliases ?? []), ...aliases] },
  ]);
  return {
    ...Object.fromEntries(plain),
    command: service.command,
    entrypoint: service.entrypoint,
    ...(networks === undefined ? {} : { networks: Object.fromEntries(joined) }),
    restart: isTest ? 'no' : (restart ?? 'no'),
    deploy: { resources: deploy?.resources ?? {}, placement: {} },
    volumes: (service.volumes ?? []).map(withoutData),
    volumes_from: (service.volumes_from ?? []).filter((one) => !one.startsWith('container:')),
  };
}

function withoutData(mount: Mount): Mount {
  return mount.type === 'bind' && mount.read_only !== true
    ? { type: 'volume', target: mount.target ?? '' }
    : mount;
}
