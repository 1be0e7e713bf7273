import { mariadbDump, mariadbLoad } from './mariadb.ts';
import { postgresDump, postgresLoad, postgresLoadOfOneDatabase, postgresOmissions } from './postgres.ts';

/**
 * A recipe is a pair of commands that dump and load one kind of database. Compose files name it, and the leader runs
 * the commands of its own release, whichever release has made the revision or the backup.
 */

export const recipeNames = ['postgres', 'mariadb'] as const;
export type RecipeName = (typeof recipeNames)[number];

export type DumpCommands = { readonly dump: string; readonly load: string };

const recipes: Readonly<Record<RecipeName, DumpCommands>> = {
  postgres: { dump: postgresDump, load: postgresLoad },
  mariadb: { dump: mariadbDump, load: mariadbLoad },
};

const formerPostgres = {
  dump: 'pg_dumpall -U "${POSTGRES_USER:-postgres}" --clean --if-exists',
  load: `user=\${POSTGRES_USER:-postgres}
    sed -E "1,/^.connect/{/^(DROP ROLE IF EXISTS|CREATE ROLE) \\"?$user\\"?;/d}" |
      psql -q -U "$user" -v ON_ERROR_STOP=1 postgres`,
};

/** What users have copied from the manuals and templates up to 0.5.0. `ownLoad`: its dumps have another form. */
const formerRecipes: readonly (DumpCommands & {
  readonly name: RecipeName;
  readonly ownLoad?: string;
})[] = [
  {
    name: 'postgres',
    dump: 'pg_dump -U postgres postgres',
    load: 'psql -U postgres --single-transaction -v ON_ERROR_STOP=1 postgres',
    ownLoad: postgresLoadOfOneDatabase,
  },
  { name: 'postgres', ...formerPostgres },
  {
    name: 'postgres',
    dump: formerPostgres.dump,
    load: `${formerPostgres.load}
      echo "ALTER ROLE CURRENT_USER PASSWORD :'own'" |
        psql -q -U "$user" -v ON_ERROR_STOP=1 -v own="$POSTGRES_PASSWORD" postgres`,
  },
  {
    name: 'mariadb',
    dump: `MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb-dump -u root
      --all-databases --single-transaction --routines --events --flush-privileges`,
    load: 'MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb -u root',
  },
];

export function isRecipeName(value: unknown): value is RecipeName {
  return recipeNames.some((one) => one === value);
}

/**
 * A recipe as revisions and backups store it: the first line of each command has the name. The rest is for leaders of
 * 0.5.0, which know no names. They would save the volume's files instead of a dump, and could not read the backup.
 */
export function storedRecipe(name: RecipeName): DumpCommands {
  const { dump, load } = recipes[name];
  return { dump: nameLine(name) + dump, load: nameLine(name) + load };
}

/** A recipe as it is run. The stored form has less, because each change of it would count as a change of the volume. */
export function recipeToRun(name: RecipeName): DumpCommands {
  const { dump, load } = storedRecipe(name);
  return { dump: name === 'postgres' ? dump + postgresOmissions : dump, load };
}

/** The recipe that these commands stand for; null if they are the user's own. */
export function recipeOf(commands: DumpCommands): RecipeName | null {
  const isNamed = (name: RecipeName): boolean =>
    [commands.dump, commands.load].every((one) => one.startsWith(nameLine(name)));
  return recipeNames.find(isNamed) ?? formerRecipeOf(commands)?.name ?? null;
}

/**
 * The command that loads a dump which was saved with these commands. With `keepsLogins`, a recipe leaves the accounts
 * and databases that the container has made at its first start, and the accounts keep their passwords.
 */
export function loadCommandOf(
  saved: DumpCommands,
  { keepsLogins }: { readonly keepsLogins: boolean },
): string {
  const name = recipeOf(saved);
  if (name === null) return saved.load;
  const load = formerRecipeOf(saved)?.ownLoad ?? recipes[name].load;
  return `set -e; keeps_logins=${keepsLogins ? 'yes' : ''}${load}`;
}

/** What `--load` takes instead of a shell command, such as `recipe:postgres`. `mariadb` alone is a program. */
export function loadFlagOf(name: RecipeName): string {
  return `recipe:${name}`;
}

/** The shell command for a value of `--load`. */
export function givenLoadCommand(given: string, keepsLogins: boolean = false): string {
  const name = recipeNames.find((one) => given === loadFlagOf(one));
  return name === undefined ? given : loadCommandOf(storedRecipe(name), { keepsLogins });
}

/** NOTE: stored revisions and backups have this line, so it must never change. */
function nameLine(name: RecipeName): string {
  return `# x-backup: ${name}. While this line is here, Flotilla runs its own recipe instead of the lines below.`;
}

function formerRecipeOf({ dump, load }: DumpCommands): (typeof formerRecipes)[number] | undefined {
  return formerRecipes.find(
    (one) => wordsOf(one.dump) === wordsOf(dump) && wordsOf(one.load) === wordsOf(load),
  );
}

/** A script without its comments and its layout. */
function wordsOf(script: string): string {
  return script
    .replaceAll(/^[ \t]*#.*/gm, '')
    .trim()
    .replaceAll(/\s+/g, ' ');
}
