import { cleanPath } from '../../base/clean-path.ts';
import { isRecord } from '../../base/record.ts';
import { pathOf } from '../data/mount-kinds.ts';
import type { Extensions, Project, Service } from '../project.ts';
import {
  type DumpCommands,
  isRecipeName,
  loadFlagOf,
  recipeNames,
  recipeOf,
  recipeToRun,
  storedRecipe,
} from './recipes/recipes.ts';

/**
 * `x-backup` of a volume or a bind mount: `false` leaves it out. A volume can be saved as a dump, by a recipe or
 * by commands. With `true`, a restore replaces a bind mount even if that is a path of the system.
 */
export const backupKey = 'x-backup';

/** On a volume that was created with `x-backup: false`. A revision only declares the volumes that it mounts. */
export const leftOutLabel = 'io.flotilla.no-backup';

/** Shell commands for a container of `service`. `isReplicated`: one of its containers runs them for all. */
export type Dump = DumpCommands & {
  readonly service: string;
  readonly isReplicated?: boolean | undefined;
};

export type BackupKeyProblem = {
  readonly path: readonly (string | number)[];
  readonly message: string;
  readonly hint: string;
};

export function isLeftOut(declared: Extensions | undefined): boolean {
  return declared?.[backupKey] === false;
}

/** Whether the replicas that each have such a volume copy each other, so that one dump saves them all. */
export function isReplicated(declared: Extensions | undefined): boolean {
  return mappingOf(declared)?.['replicated'] === true;
}

/** The paths that these services mount with `x-backup: true`. */
export function claimedPaths(services: readonly Service[]): string[] {
  return services
    .flatMap((one) => one.volumes ?? [])
    .flatMap((one) => (one[backupKey] === true ? cleanPath(one.source ?? '') : []));
}

/**
 * The commands that save and load a volume; null if its files are saved. A recipe gets the commands of this release.
 * In: a project without problems.
 */
export function dumpOf(project: Project, volumeKey: string): Dump | null {
  const given = mappingOf(project.volumes?.[volumeKey]);
  const commands = given === null ? null : commandsOf(given);
  const { service = usersOf(project, volumeKey)[0] } = given ?? {};
  if (commands === null || typeof service !== 'string') return null;
  return {
    ...commands,
    service,
    ...(isReplicated(project.volumes?.[volumeKey]) && { isReplicated: true }),
  };
}

/** What to give `--load` for the dump of this volume; null if its files are saved. Commands may contain passwords. */
export function loadHintOf(declared: Extensions | undefined): string | null {
  const commands = commandsOf(mappingOf(declared) ?? {});
  if (commands === null) return null;
  const name = recipeOf(commands);
  return name === null ? `'THE LOAD COMMAND OF ${backupKey}'` : loadFlagOf(name);
}

/** The project as a deployment sends it, with each named recipe in the form that every leader can use. */
export function withStoredRecipes(project: Project): Project {
  if (project.volumes === undefined) return project;
  const volumes = Object.entries(project.volumes).map(([key, volume]) => {
    const { recipe, ...others } = mappingOf(volume) ?? {};
    const stored = isRecipeName(recipe) && { [backupKey]: { ...others, ...storedRecipe(recipe) } };
    return [key, { ...volume, ...stored }] as const;
  });
  return { ...project, volumes: Object.fromEntries(volumes) };
}

/** A volume's `x-backup` as a mapping. A name alone stands for `{recipe: NAME}`. null: it has neither form. */
function mappingOf(declared: Extensions | undefined): Readonly<Record<string, unknown>> | null {
  const given = declared?.[backupKey];
  if (typeof given === 'string') return { recipe: given };
  return isRecord(given) ? given : null;
}

function commandsOf({ recipe, dump, load }: Readonly<Record<string, unknown>>): DumpCommands | null {
  if (isRecipeName(recipe)) return recipeToRun(recipe);
  if (typeof dump !== 'string' || typeof load !== 'string') return null;
  const name = recipeOf({ dump, load });
  return name === null ? { dump, load } : recipeToRun(name);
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
  const volume = project.volumes?.[key];
  if (volume?.[backupKey] === undefined || isLeftOut(volume)) return [];
  const given = mappingOf(volume);
  const fault = given === null ? `\`${backupKey}\` is not a recipe, a mapping or false` : faultOf(given);
  if (given === null || fault !== null) {
    const forms = [...recipeNames, '{dump: COMMAND, load: COMMAND}', 'false'];
    const hint = `write one of: ${forms.map((one) => `\`${backupKey}: ${one}\``).join(', ')}`;
    return [{ path: unknownKeysOf(given ?? {}).slice(0, 1), message: fault ?? '', hint }];
  }
  const users = usersOf(project, key);
  if (users.length === 0) return [];
  const { service = users.length === 1 ? users[0] : undefined } = given;
  if (typeof service !== 'string' || !users.includes(service))
    return [
      {
        path: [],
        message: '`service` has to name the service that runs the commands',
        hint:
          `these services mount the volume: ${users.join(', ')}` +
          (isRecipeName(given['recipe'])
            ? `; write \`${backupKey}: {recipe: ${given['recipe']}, service: NAME}\``
            : ''),
      },
    ];
  const { healthcheck } = project.services[service] ?? {};
  if (healthcheck !== undefined && healthcheck.disable !== true) return [];
  return [
    {
      path: 'load' in given ? ['load'] : [],
      message: `a restore can't tell when service \`${service}\` is ready to load its dump`,
      hint: 'give that service a `healthcheck`',
    },
  ];
}

/** What is wrong with the recipe or the commands; null if nothing is. */
function faultOf(given: Readonly<Record<string, unknown>>): string | null {
  const [unknown] = unknownKeysOf(given);
  if (unknown !== undefined)
    return `\`${backupKey}\` has no key \`${unknown}\`${'recipe' in given ? ' beside `recipe`' : ''}`;
  if (typeof (given['replicated'] ?? false) !== 'boolean') return '`replicated` has to be true or false';
  if (!('recipe' in given || 'dump' in given || 'load' in given) && 'replicated' in given)
    return '`replicated` needs a `recipe`, or `dump` and `load`';
  if ('recipe' in given)
    return isRecipeName(given['recipe'])
      ? null
      : `there is no recipe ${JSON.stringify(given['recipe'])}`;
  const missing = ['dump', 'load'].find(
    (one) => typeof given[one] !== 'string' || given[one].trim() === '',
  );
  return missing === undefined ? null : `\`${missing}\` has to be a shell command`;
}

function unknownKeysOf(given: Readonly<Record<string, unknown>>): string[] {
  const known = 'recipe' in given ? ['recipe'] : ['dump', 'load'];
  return Object.keys(given).filter((one) => ![...known, 'service', 'replicated'].includes(one));
}

export function usersOf({ services }: Project, key: string): string[] {
  return Object.keys(services).filter((name) =>
    services[name]?.volumes?.some((one) => one.type === 'volume' && one.source === key),
  );
}
