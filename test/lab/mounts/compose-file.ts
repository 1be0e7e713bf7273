import type { Layout, Mount } from './layout.ts';
import { type Code, nameOf } from './model.ts';

/** What a seed decides about the services, apart from their mounts. */
export type Traits = {
  /** These run without root. */
  readonly unprivileged: readonly string[];
  /** This one has to run on a worker. */
  readonly onWorker: string | undefined;
  readonly hasMigration: boolean;
};

/** The service behind a profile. */
export const toolService = 'tool';

const probe = { image: 'busybox:latest', command: ['httpd', '-f', '-p', '8080'], stop_signal: 'KILL' };
const standby = { 'x-standby': { every: '5s' } };

export function composeFile(layout: Omit<Layout, 'composeFile'> & Traits, code: Code): string {
  const { mounts, services, unprivileged, onWorker, hasStandby } = layout;
  const isMigrated = layout.hasMigration || code.flaw?.kind === 'migration';
  const mountsOf = (service: string): Mount[] => mounts.filter((one) => one.users.includes(service));
  const userOf = (service: string): object =>
    unprivileged.includes(service) ? { user: '1000:1000' } : {};
  const serving = (service: string): object => {
    const own = mountsOf(service);
    const keys = {
      ...probe,
      ...userOf(service),
      restart: 'always',
      volumes: own.map(volumeOf),
      ...(service === onWorker && { deploy: { placement: { constraints: ['node.role==worker'] } } }),
      ...(isMigrated && { depends_on: { migrate: { condition: 'service_completed_successfully' } } }),
      ...(hasStandby && own.some(isWrittenInProject) && standby),
      ...(layout.hasGeneratedPassword && { 'x-generate': ['PASSWORD'] }),
    };
    const password = layout.hasGeneratedPassword ? '${PASSWORD:?}' : '${PASSWORD:-none}';
    const environment = { CODE: code.version, PASSWORD: password };
    // A container that starts beside the old one gets empty anonymous volumes.
    const order = own.some((one) => one.place === 'anonymous') ? { order: 'stop-first' as const } : {};
    return withFlaw({ ...keys, environment }, service, code.flaw && { ...code.flaw, ...order });
  };
  const migrate = {
    ...probe,
    command: [code.flaw?.kind === 'migration' ? 'false' : 'true'],
    environment: { CODE: code.version },
    volumes: mountsOf(services[0]).filter(isWrittenInProject).map(volumeOf),
  };
  const tool = { ...probe, profiles: ['tools'], volumes: mountsOf(toolService).map(volumeOf) };
  const project = {
    name: 'app',
    services: {
      ...Object.fromEntries(services.map((one) => [nameOf(one, code), serving(one)])),
      ...(isMigrated && { migrate }),
      ...(tool.volumes.length > 0 && { [toolService]: tool }),
    },
    volumes: Object.fromEntries(
      mounts.flatMap((one) => (one.place === 'volume' ? [[one.name, hasStandby ? standby : {}]] : [])),
    ),
  };
  return `${JSON.stringify(project, null, 2)}\n`;
}

/** The keys of a service in a version that crashes. */
export function withFlaw(
  keys: { readonly deploy?: object },
  service: string,
  flaw: Code['flaw'],
): object {
  if (flaw?.kind !== 'crash') return keys;
  const update = { order: flaw.order, ...(flaw.isUndone && { failure_action: 'rollback' }) };
  return {
    ...keys,
    deploy: { ...keys.deploy, update_config: update },
    ...(service === flaw.service && { command: ['false'], healthcheck: { test: ['CMD', 'false'] } }),
  };
}

export function isWrittenInProject({ place, isReadOnly }: Mount): boolean {
  return !isReadOnly && (place === 'project' || place === 'above');
}

function volumeOf({ target, source, isReadOnly }: Mount): string {
  return `${source && `${source}:`}${target}${isReadOnly ? ':ro' : ''}`;
}
