import { isRecord } from '../../base/record.ts';
import { deployedServices } from '../../cluster/state/view.ts';
import { humanSize } from '../../base/units.ts';
import { type Manifest, partText } from '../../model/backups/manifest.ts';
import { givenLoadCommand } from '../../model/backups/recipes/recipes.ts';
import { copyLabels, isSetAside, keptAdvice } from '../../model/data/data-hold.ts';
import { isSystemPath } from '../../model/data/system-paths.ts';
import { routesOf, routeText } from '../../model/ingress/routes.ts';
import { variableSets } from '../../model/revisions/variables.ts';
import { variablesOf } from '../revisions/variables.ts';
import type { Command } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import type { RestoreSource } from './restore.ts';
import { warn } from '../data-steps/backup-steps.ts';
import { claimedFor } from './targets.ts';
import { chosenVariables } from './passwords.ts';

/** The saved variables of production that the application has with another value. */
export function differingVariables({ context }: Command, { deployment, variables }: Manifest): string[] {
  const present = chosenVariables(context.queries, deployment.project.name);
  return Object.entries(variables['production'] ?? {}).flatMap(([name, { value }]) =>
    Object.hasOwn(present, name) && present[name]?.value !== value ? name : [],
  );
}

/** An application that exists keeps its values, and its tests and previews get nothing back that was taken away. */
export function variablesToAdd(
  { context: { queries } }: Command,
  { deployment, variables }: Manifest,
): Manifest['variables'] {
  const { name: project } = deployment.project;
  const isNew =
    queries.services(project).length === 0 &&
    variableSets.every((set) => Object.keys(variablesOf(queries, { project, set })).length === 0);
  if (isNew) return variables;
  const present = variablesOf(queries, { project });
  const chosen = chosenVariables(queries, project);
  return {
    production: Object.fromEntries(
      Object.entries(variables['production'] ?? {}).filter(
        ([name, { value }]) => !Object.hasOwn(chosen, name) && present[name]?.value !== value,
      ),
    ),
  };
}

/** In: `COMMAND` or `VOLUME=COMMAND`. Errors: ENGINE_VOLUME_BACKUP. */
export function withLoads(parts: Manifest['parts'], loads: readonly string[]): Manifest['parts'] {
  const names = [...new Set(parts.flatMap(({ name, dump }) => (dump === undefined ? [] : name)))];
  const commands = new Map(
    loads.map((given) => {
      const name = names.find((one) => given.startsWith(`${one}=`));
      const load = name === undefined ? given : given.slice(name.length + 1);
      if (names.length === 0) throw backupFailure('the backup has no dump', 'leave out --load');
      if (load.trim() === '' || (name === undefined && names.length > 1))
        throw backupFailure(
          `--load needs a command for one of: ${names.join(', ')}`,
          `--load '${names[0]}=COMMAND'`,
        );
      return [name ?? names[0], givenLoadCommand(load)];
    }),
  );
  return parts.map((one) =>
    one.dump === undefined
      ? one
      : { ...one, dump: { ...one.dump, load: commands.get(one.name) ?? one.dump.load } },
  );
}

/** After `down -v` by accident, a restore would lose the writes since the backup without need. */
export function warnOfNewerFiles(command: Command, { backup, savedMs }: RestoreSource): void {
  for (const kept of command.context.queries.all('volume').filter(isSetAside)) {
    const part = backup.parts.find((one) => one.name === kept.labels[copyLabels.of]);
    if (part !== undefined && kept.desired === 'present' && kept.createdMs > savedMs)
      warn(
        command,
        `volume ${part.name} was removed after this backup, and its newer files are kept. ${keptAdvice(kept.name)}`,
      );
  }
}

/** Says which data, variables, images and routes a restore changes. It shows no values. */
export function reportPlan(
  command: Command,
  { backup, text, isDataOnly, overrideChange }: RestoreSource,
): void {
  const {
    context: { queries },
    report,
  } = command;
  const { project } = backup.deployment;
  const say = (subject: string, change: string): void =>
    report({ kind: 'progress', id: `Plan: ${subject}`, status: 'done', text: change });
  const claimed = claimedFor(command, backup);
  for (const one of backup.parts) {
    const saved = `${one.dump === undefined ? 'the files' : 'the dump'} of ${text} (${humanSize(one.sizeBytes)})`;
    const isSpared = one.kind === 'path' && isSystemPath(one.name) && !claimed.includes(one.name);
    say(
      partText(one),
      isSpared ? `belongs to the system and stays; ${saved} go beside it` : `gets ${saved}`,
    );
  }
  if (queries.services(project.name).length > 0)
    say(
      `Application ${project.name}`,
      `stops, and starts with ${isDataOnly === true ? 'its present' : "the backup's"} revision`,
    );
  if (isDataOnly === true) return;
  if (overrideChange !== undefined)
    say('Override file', "gets the backup's added database, with its version and volume");
  const stored = variablesOf(queries, { project: project.name });
  for (const [set, all] of Object.entries(backup.variables)) {
    const names = Object.keys(all).map((name) =>
      Object.hasOwn(stored, name) ? `${name} (replaces the generated value)` : name,
    );
    if (names.length > 0) say(`Variables for ${set}`, `are added: ${names.join(', ')}`);
  }
  const present = deployedServices(queries.view(), project.name);
  for (const name of new Set([...present.map((one) => one.name), ...Object.keys(project.services)])) {
    const [before, after, image] = [
      present.find((one) => one.name === name),
      project.services[name],
      backup.images[name],
    ];
    const imageText = withId(after?.image, image?.id);
    if (after === undefined) say(`Service ${name}`, 'is removed');
    else if (before === undefined) say(`Service ${name}`, `is created with the image ${imageText}`);
    else if (before.spec.image !== after.image || (before.image?.id ?? image?.id) !== image?.id)
      say(
        `Service ${name}`,
        `changes its image from ${withId(before.spec.image, before.image?.id)} to ${imageText}`,
      );
    const keys = before && after ? changedKeys(before.spec, after) : [];
    if (keys.length > 0) say(`Settings of ${name}`, `change: ${keys.join(', ')}`);
    const [had, gets] = [routesOf(before?.spec).map(routeText), routesOf(after).map(routeText)];
    for (const route of new Set(had).symmetricDifference(new Set(gets)))
      say(`Route ${route} of ${name}`, had.includes(route) ? 'is removed' : 'is added');
  }
}

function withId(name = '', id?: string): string {
  return id === undefined ? name : `${name} (${id.replace('sha256:', '').slice(0, 12)})`;
}

/** The paths at which two definitions differ, such as `environment.V`. */
function changedKeys(before: unknown, after: unknown, path: readonly string[] = []): string[] {
  const [a, b] = [before, after].map((one) =>
    Array.isArray(one) ? Object.fromEntries(one.entries()) : (one ?? {}),
  );
  if (!isRecord(a) || !isRecord(b)) return a === b ? [] : [path.join('.')];
  return Object.keys({ ...a, ...b }).flatMap((key) => changedKeys(a[key], b[key], [...path, key]));
}
