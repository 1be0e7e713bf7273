import { type Folder, type Recipe, type RecipeOptions } from '../recipe.ts';
import { shellWord } from '../../base/shell-word.ts';
import { isForDevelopment } from '../command.ts';
import { isWorkspaceTop } from '../node-packages.ts';
import { migrationsIn, projectDirs, scriptsOf } from '../project-layout.ts';
import { droppedTables, missingDatabases, volatileDatabases } from './databases.ts';
import { keysInSources, refusedForms, type SourceFacts } from './sources.ts';

type Facts = RecipeOptions & { readonly recipe: Recipe; readonly hasMigration: boolean };

type Rule = {
  readonly concerns: (recipe: Recipe) => boolean;
  readonly warn: (folder: Folder, facts: Facts) => readonly string[];
};

const isServer = ({ workDir }: Recipe): boolean => workDir !== null;
const isGenerated = ({ dockerfile }: Recipe): boolean => dockerfile !== null;

/** A rule can only warn. It is for a loss that no log shows, and that three unrelated repositories have had. */
const rules: readonly Rule[] = [
  { concerns: isGenerated, warn: unusedBuildFiles },
  { concerns: isGenerated, warn: unbuiltProjects },
  { concerns: isServer, warn: developmentCommand },
  { concerns: isServer, warn: unrunMigrations },
  { concerns: isServer, warn: missingDatabases },
  { concerns: isServer, warn: droppedTables },
  { concerns: isServer, warn: volatileDatabases },
  { concerns: (recipe) => !isGenerated(recipe), warn: refusedForms },
  { concerns: isServer, warn: keysInSources },
];

/** Warns of what a project seems to need, and the generated files don't give it. */
export function adviceOnRecipe(folder: Folder, facts: Facts): string[] {
  const variables = [...(facts.variables ?? []), ...(facts.recipe.generates ?? [])];
  return rules.flatMap(({ concerns, warn }) =>
    concerns(facts.recipe) ? warn(folder, { ...facts, variables }) : [],
  );
}

/** The same for a project that has its own compose file. */
export function adviceOnSources(folder: Folder, facts: SourceFacts): string[] {
  return [keysInSources, droppedTables, refusedForms].flatMap((warn) => warn(folder, facts));
}

function unusedBuildFiles(folder: Folder): string[] {
  return folder
    .names('.')
    .filter((name) => ['containerfile', 'dockerfile'].includes(name.toLowerCase()))
    .map((name) => `the ${name} is not used; to build with it, rename it to Dockerfile`);
}

function developmentCommand(_: Folder, { startCommand, recipe }: Facts): string[] {
  return startCommand !== undefined && isForDevelopment(recipe.start)
    ? ['--start-command seems to start a server for development']
    : [];
}

function unrunMigrations(
  folder: Folder,
  { recipe, hasMigration, migrateCommand, suggest }: Facts,
): string[] {
  const isMigrated =
    hasMigration || migrateCommand !== undefined || /migrat|upgrade|db[ :]push/.test(recipe.start);
  const found = isMigrated ? null : migrationsIn(folder);
  if (found === null) return [];
  return [
    `the project has migrations (${found.sign}), but nothing is known to run them. To run them before each update: ` +
      `${suggest(`--migrate-command ${shellWord(found.command)}`)}; if the server runs them itself, give "none"`,
  ];
}

function unbuiltProjects(folder: Folder, { recipe: { dockerfile }, ...options }: Facts): string[] {
  if (options.buildCommand !== undefined || isWorkspaceTop(folder)) return [];
  const { build = '', postinstall = '', install = '' } = scriptsOf(folder);
  const isNode = dockerfile?.startsWith('FROM node') === true;
  const steps = `${build} ${postinstall} ${install} ${dockerfile?.match(/^COPY \S+\/requirements.*/m)?.[0]}`;
  const dirs = projectDirs(folder).filter((one) => !one.includes('/') && !steps.includes(one));
  const all = [...(build !== '' && !isNode ? ['package.json'] : []), ...dirs.map((one) => `${one}/`)];
  if (all.length === 0) return [];
  const command = shellWord(
    `cd ${shellWord(dirs[0] ?? '.')} && npm install && npm run build --if-present`,
  );
  const fix = isNode ? options.suggest(`--build-command ${command}`) : 'add a Dockerfile';
  return [
    `the project in ${all.slice(0, 5).join(', ')} is neither built nor started. If the application needs it: ${fix}`,
  ];
}
