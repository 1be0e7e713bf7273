import { posix } from 'node:path';
import type { Manifest, Part } from '../../model/backups/manifest.ts';
import { loadCommandOf, recipeOf } from '../../model/backups/recipes/recipes.ts';
import { warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import { isGeneratedService } from '../../model/generated-keys.ts';
import type { Variables } from '../../model/revisions/variables.ts';
import { variablesOf } from '../revisions/variables.ts';
import { filePathOf } from '../../model/services/references.ts';

/* A database keeps its passwords in its data. Its image only reads the variables while the volume is empty. */

type Deployed = Pick<Manifest, 'deployment'>;

/**
 * The parts of a backup, with the commands that load the dumps of recipes. If the data goes into another application,
 * or into a revision with other passwords, those commands keep the logins of that container.
 */
export function withRecipeLoads(
  backup: Manifest,
  { saved, isDataOnly }: { readonly saved: Deployed; readonly isDataOnly: boolean },
): Part[] {
  const isOther = backup.deployment.project.name !== saved.deployment.project.name;
  return backup.parts.map((part) => {
    const { dump } = part;
    if (dump === undefined) return part;
    const keepsLogins = isOther ? isDataOnly : changedPasswords(saved, backup, dump.service).length > 0;
    return { ...part, dump: { ...dump, load: loadCommandOf(dump, { keepsLogins }) } };
  });
}

/**
 * Warns of each service that has other passwords than in the backup. `replaced`: values that give way to those of the
 * backup. `parts`: a recipe that loads one of these keeps the passwords of its service.
 */
export function warnOfPasswords(
  command: Command,
  saved: Deployed,
  present: Deployed,
  {
    replaced = [],
    parts = [],
  }: { readonly replaced?: readonly unknown[]; readonly parts?: readonly Part[] },
): void {
  const kept = parts.flatMap(({ dump }) => (dump && recipeOf(dump) !== null ? dump.service : []));
  // The clients of such a database have the same passwords.
  const keptValues = kept.flatMap((name) =>
    changedPasswords(saved, present, name).map(([, value]) => value),
  );
  for (const [name, spec] of Object.entries(present.deployment.project.services)) {
    if (!Object.hasOwn(saved.deployment.project.services, name) || kept.includes(name)) continue;
    const former = settingsOf(saved.deployment, name);
    const keys = changedPasswords(saved, present, name).flatMap(([key, value]) =>
      key in former && !replaced.includes(value) && !keptValues.includes(value) ? key : [],
    );
    if (
      keys.length > 0 &&
      !isGeneratedService(spec) &&
      spec.volumes?.some((one) => one.read_only !== true)
    )
      warn(
        command,
        `service ${name} had a different ${keys.join(' and ')} in the backup. If it is a database, the restored data ` +
          'may have that password, and refuse clients until you change it in the database',
      );
  }
}

/** The stored variables without the generated passwords. Those belong to the data, so they are replaced with it. */
export function chosenVariables(queries: Command['context']['queries'], project: string): Variables {
  const all = Object.entries(variablesOf(queries, { project }));
  return Object.fromEntries(all.filter(([, one]) => one.isGenerated !== true));
}

/** The password variables of a service that differ from the backup, with their present values. */
function changedPasswords(saved: Deployed, present: Deployed, name: string): [string, unknown][] {
  const former = settingsOf(saved.deployment, name);
  return Object.entries(settingsOf(present.deployment, name)).filter(
    ([key, value]) => /pass(word)?(_file)?$/i.test(key) && value !== former[key],
  );
}

/** The variables of a service. One that names the file of a secret has the content of that secret. */
export function settingsOf(
  { project, secretData }: Manifest['deployment'],
  name: string,
): Record<string, unknown> {
  const { environment = {}, secrets = [] } = project.services[name] ?? {};
  const files = new Map(
    secrets.map((one) => [posix.normalize(filePathOf('secret', one)), secretData[one.source ?? '']]),
  );
  return Object.fromEntries(
    Object.entries(environment).map(([key, value]) => [key, files.get(value ?? '') ?? value]),
  );
}
