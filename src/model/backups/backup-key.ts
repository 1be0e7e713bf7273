import { cleanPath } from '../../base/clean-path.ts';
import { isRecord } from '../../base/record.ts';
import { pathOf } from '../data/mount-kinds.ts';
import type { Extensions, Project, Service } from '../project.ts';

/**
 * `x-backup` of a volume or a bind mount: `false` leaves it out. A volume can be saved as a dump. With `true`, a
 * restore replaces a bind mount even if that is a path of the system.
 */
export const backupKey = 'x-backup';

/** On a volume that was created with `x-backup: false`. A revision only declares the volumes that it mounts. */
export const leftOutLabel = 'io.flotilla.no-backup';

/** Shell commands for a container of `service`. */
export type Dump = { readonly dump: string; readonly load: string; readonly service: string };

export type BackupKeyProblem = {
  readonly path: readonly (string | number)[];
  readonly message: string;
  readonly hint: string;
};

export function isLeftOut(declared: Extensions | undefined): boolean {
  return declared?.[backupKey] === false;
}

/** The paths that these services mount with `x-backup: true`. */
export function claimedPaths(services: readonly Service[]): string[] {
  return services
    .flatMap((one) => one.volumes ?? [])
    .flatMap((one) => (one[backupKey] === true ? cleanPath(one.source ?? '') : []));
}

/** null: the files of this volume are saved. In: a project without problems. */
export function dumpOf(project: Project, volumeKey: string): Dump | null {
  const given = project.volumes?.[volumeKey]?.[backupKey];
  if (!isRecord(given)) return null;
  const { dump, load, service = usersOf(project, volumeKey)[0] } = given;
  const isValid = typeof dump === 'string' && typeof load === 'string' && typeof service === 'string';
  return isValid ? { dump, load, service } : null;
}

export function backupKeyProblems(project: Project): BackupKeyProblem[] {
  const ofVolumes = Object.keys(project.volumes ?? {}).flatMap((key) =>
    volumeProblems(project, key).map(({ path, message, hint }) => ({
      path: ['volumes', key, backupKey, ...path],
      message: `volume \`${key}\`: ${message}`,
      hint,
    })),
  );
  const ofServices = Object.entries(project.services).flatMap(([name, service]) => {
    const misplaced = (service.volumes ?? []).flatMap((one, index) =>
      one[backupKey] === undefined || (pathOf(one) !== null && typeof one[backupKey] === 'boolean')
        ? []
        : [['volumes', index]],
    );
    return [...(service[backupKey] === undefined ? [] : [[]]), ...misplaced].map((path) => ({
      path: ['services', name, ...path, backupKey],
      message: `service \`${name}\`: \`${backupKey}\` has no effect here`,
      hint:
        `write it below a volume of the top-level \`volumes\`, ` +
        `or write \`${backupKey}: false\` or \`true\` in a bind mount`,
    }));
  });
  return [...ofVolumes, ...ofServices];
}

function volumeProblems(project: Project, key: string): BackupKeyProblem[] {
  const given = project.volumes?.[key]?.[backupKey];
  if (given === undefined || given === false) return [];
  const hint = `write \`${backupKey}: {dump: COMMAND, load: COMMAND}\`, or \`${backupKey}: false\``;
  if (!isRecord(given))
    return [{ path: [], message: `\`${backupKey}\` is neither a mapping nor false`, hint }];
  const unknown = Object.keys(given).find((one) => !['dump', 'load', 'service'].includes(one));
  if (unknown !== undefined)
    return [{ path: [unknown], message: `\`${backupKey}\` has no key \`${unknown}\``, hint }];
  const missing = ['dump', 'load'].find(
    (one) => typeof given[one] !== 'string' || given[one].trim() === '',
  );
  if (missing !== undefined)
    return [{ path: [], message: `\`${missing}\` has to be a shell command`, hint }];
  const users = usersOf(project, key);
  if (users.length === 0) return [];
  const { service = users.length === 1 ? users[0] : undefined } = given;
  if (typeof service !== 'string' || !users.includes(service))
    return [
      {
        path: [],
        message: '`service` has to name the service that runs the commands',
        hint: `these services mount the volume: ${users.join(', ')}`,
      },
    ];
  const { healthcheck } = project.services[service] ?? {};
  if (healthcheck !== undefined && healthcheck.disable !== true) return [];
  return [
    {
      path: ['load'],
      message: `a restore can't tell when service \`${service}\` is ready for \`load\``,
      hint: 'give that service a `healthcheck`',
    },
  ];
}

function usersOf({ services }: Project, key: string): string[] {
  return Object.keys(services).filter((name) =>
    services[name]?.volumes?.some((one) => one.type === 'volume' && one.source === key),
  );
}
