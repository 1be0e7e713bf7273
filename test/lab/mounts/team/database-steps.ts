import type { User } from './cast.ts';
import { apply, deploy, deployCommand, editOverride, mayBeRefused } from './everyday-steps.ts';
import { type Database, postgresPaths, secondUser } from './project.ts';
import { BrokenLaw, type TeamStory } from './story.ts';
import { insertion } from './visit.ts';

// The steps that concern a database: the recipes of the guide, and common mistakes.

/** On the server, no link says which application a word belongs to. */
function inDatabase({ app, shell }: User, program: string, ...args: string[]): string[] {
  const exec = shell.host === 'laptop' ? ['exec'] : ['compose', 'exec', '-T'];
  return [...exec, app.names.db, program, '-U', 'app', ...args];
}

function storePassword(story: TeamStory, user: User): Promise<unknown> {
  const { names, model } = user.app;
  return story.type(user, ['env', 'set', '--secret', `${names.password}=${model.password}`]);
}

export async function insertRow(story: TeamStory, user: User): Promise<void> {
  const row = story.word('row');
  await story.type(user, inDatabase(user, 'psql', '-c', insertion(row)));
  user.app.model.rows = [...user.app.model.rows, row];
}

export async function changePassword(story: TeamStory, user: User): Promise<void> {
  const { model } = user.app;
  model.password = story.word('secret');
  await story.type(user, inDatabase(user, 'psql', '-c', `alter user app password '${model.password}'`));
  await storePassword(story, user);
  await apply(story, user);
}

/** Gives the second user the stored password in the database. */
export async function setSecondPassword(
  story: TeamStory,
  user: User,
  verb: 'create' | 'alter',
): Promise<void> {
  const { model } = user.app;
  await story.type(
    user,
    inDatabase(user, 'psql', '-c', `${verb} user ${secondUser} password '${model.secondPassword}'`),
  );
  model.hasFormerSecondLogin = false;
}

/** Creates the second user, or changes its password. */
export async function changeAccount(story: TeamStory, user: User): Promise<void> {
  const { model } = user.app;
  const verb = model.secondPassword === undefined ? 'create' : 'alter';
  model.secondPassword = story.word('secret');
  await setSecondPassword(story, user, verb);
  await story.type(user, ['env', 'set', '--secret', `REPORT_KEY=${model.secondPassword}`]);
  await apply(story, user);
}

/** A file of variables has a password that the database doesn't know. Afterwards, the user puts the right one back. */
export async function storeWrongPassword(story: TeamStory, user: User): Promise<void> {
  const { names, model } = user.app;
  story.write(user, { '../laptop.env': `${names.password}=development\n` });
  await story.type(user, ['env', 'set', '--secret', '--env-file', '../laptop.env']);
  if ((await story.type(user, ['env', 'apply'], mayBeRefused)).isOk) model.apply();
  await story.judge(user.app);
  await storePassword(story, user);
  await apply(story, user);
}

/** Moves the rows to a new volume with a dump. `version`: the web server changes in the same deployment. */
export async function moveRows(
  story: TeamStory,
  user: User,
  { major = user.app.model.database.major, version = user.app.model.written.version } = {},
): Promise<void> {
  const { model, traits } = user.app;
  const dump = await story.type(user, inDatabase(user, 'pg_dump', '--clean', '--if-exists'));
  const database: Database = { major, suffix: story.word('-') };
  model.database = database;
  if (traits.database !== 'added') await deploy(story, user, { database, version });
  else
    await editOverride(story, user, (text) =>
      text
        .replace(/postgres:\d+/, `postgres:${major}`)
        // After a restore, the file also declares a volume that nothing mounts.
        .replaceAll(/db-data(?:-\d+)?:(?=\/)/.exec(text)[0], `db-data${database.suffix}:`)
        .replace(/\/var\/lib\/postgresql(?:\/data)?/, postgresPaths[major].mount),
    );
  await story.type(user, inDatabase(user, 'psql', '-q', '-v', 'ON_ERROR_STOP=1'), {
    input: dump.stdout,
  });
  if (model.secondPassword !== undefined) await setSecondPassword(story, user, 'create');
}

/** The new server has written to the mistyped volume, so the return may need the command that its refusal prints. */
export async function mistypeVolume(story: TeamStory, user: User): Promise<void> {
  const { model } = user.app;
  const { database } = model;
  await deploy(story, user, { database: { ...database, suffix: story.word('-') }, isHarmless: true });
  if (await deploy(story, user, { database, ...mayBeRefused })) return;
  const hint = story.hints.get(user).findLast((one) => !one.includes('logs'));
  if (hint === undefined) throw new BrokenLaw({ law: 5, what: 'a refusal has no way on', detail: '' });
  await story.typeExactly(user, hint);
  await deploy(story, user);
  model.forgetPrevious();
}

/** Deploys keys that would harm the database's service, and takes them out of the file again. */
export async function tryKeys(story: TeamStory, user: User, databaseKeys: object): Promise<void> {
  const { model } = user.app;
  const { written } = model;
  await deploy(story, user, { databaseKeys, ...mayBeRefused });
  model.written = written;
}

/** Starts the directory again under another name. */
export async function startTwin(story: TeamStory, user: User): Promise<void> {
  const { names, model } = user.app;
  const variables = ['PAY_KEY=test', `${names.password}=${model.password}`];
  await story.type(user, ['env', 'set', '-p', 'twin', ...variables]);
  await story.type(user, deployCommand(user).toSpliced(1, 0, '-p', 'twin'), mayBeRefused);
  await story.judge(null);
  await story.type(user, ['compose', '-p', 'twin', 'down']);
}

export async function backUp(story: TeamStory, user: User): Promise<void> {
  const { name, model } = user.app;
  const schedule = `yearly-${name}`;
  const storage = ['backup', 'storage', 'add', 'offsite', '--repo', story.servers.backupUrl, '--init'];
  if (Object.values(story.cast).every((one) => one.app.model.backup === undefined))
    await story.type(user, storage);
  if (model.backup === undefined)
    await story.type(user, ['backup', 'schedule', schedule, '--storage=offsite', '--cron=0 3 1 7 *']);
  await story.type(user, ['backup', 'run', schedule]);
  model.backUp();
}

export async function restore(story: TeamStory, user: User): Promise<void> {
  story.restoreOutput = (await story.type(user, ['backup', 'restore'])).output;
  user.app.model.restore();
}
