import { rmSync } from 'node:fs';
import type { User } from './cast.ts';
import { type Code, composeFileOf } from './project.ts';
import { createRepository, type TeamStory } from './story.ts';

// The steps that change an application's code or settings.

export const mayBeRefused = { isHarmless: false };

export function isOnServer({ shell }: User): boolean {
  return shell.host !== 'laptop';
}

export function deployCommand(user: User): string[] {
  return isOnServer(user)
    ? ['compose', 'up', '-d', '--build', '--wait', '--remove-orphans']
    : ['deploy'];
}

export async function firstDeployment(story: TeamStory, user: User): Promise<void> {
  const { model, names, traits } = user.app;
  const isAdded = traits.database === 'added';
  const password = isAdded ? [] : [`${names.password}=${story.word('secret')}`];
  model.storedKey = story.word('live');
  await story.type(user, ['env', 'set', '--secret', `PAY_KEY=${model.storedKey}`, ...password]);
  await story.type(user, [
    ...deployCommand(user),
    ...(isAdded ? ['--with', 'postgres'] : []),
    ...(traits.hasContainerName ? ['--grant'] : []),
  ]);
  model.deploy();
}

/** Changes the files, and deploys them. Out: whether that has succeeded. */
export async function deploy(
  story: TeamStory,
  user: User,
  { isHarmless, ...change }: Partial<Code> & { readonly isHarmless?: boolean } = {},
): Promise<boolean> {
  const { model } = user.app;
  model.written = { ...model.written, ...change };
  story.write(user);
  const typing = { isHarmless: isHarmless ?? model.isDeployHarmless };
  const { isOk, output } = await story.type(user, deployCommand(user), typing);
  // `compose up` keeps Docker's meaning, so it only warns.
  story.isLossAccepted =
    isOk &&
    isOnServer(user) &&
    !model.isDeployHarmless &&
    /^WARN CLUSTER_(?:LOCKED_OUT|DATA_HIDDEN)/m.test(output);
  if (isOk) model.deploy();
  return isOk;
}

export async function apply(story: TeamStory, user: User): Promise<void> {
  const { model } = user.app;
  const { isOk } = await story.type(user, ['env', 'apply'], { isHarmless: model.isApplyHarmless });
  if (isOk) model.apply();
}

export async function newKey(story: TeamStory, user: User): Promise<void> {
  const { model } = user.app;
  model.storedKey = story.word('live');
  await story.type(user, ['env', 'set', '--secret', `PAY_KEY=${model.storedKey}`]);
  await apply(story, user);
}

export async function rollBack(story: TeamStory, user: User): Promise<void> {
  const { model } = user.app;
  const isHarmless = model.isRollbackHarmless(isOnServer(user));
  if ((await story.type(user, ['rollback'], { isHarmless })).isOk) model.rollBack();
}

/** `command` has the word DOMAIN. */
export async function addDomain(
  story: TeamStory,
  user: User,
  command = [...user.options, 'domain', 'add', 'DOMAIN'],
): Promise<void> {
  const { model, names } = user.app;
  const domain = `${story.word('site')}.localhost`;
  const args = command.map((one) => (one === 'DOMAIN' ? domain : one));
  await story.typeExactly(user, [...args, '--service', names.web]);
  model.domains = [...model.domains, domain];
  model.keys = [...model.keys, model.storedKey];
}

export async function editOverride(story: TeamStory, user: User, edit: (text: string) => string) {
  const { model } = user.app;
  // An application without an override file has none to show.
  const { stdout } = await story.servers.type(user.shell, [...user.options, 'override', 'show']);
  story.write(user, { '../override.yaml': edit(stdout) });
  await story.type(user, ['override', 'set', '../override.yaml']);
  model.keys = [...model.keys, model.storedKey];
}

/** Types the last hint whose meaning the model knows. Without one, the user asks `status`. */
export async function followHint(story: TeamStory, user: User): Promise<void> {
  const find = () =>
    story.hints.get(user)?.findLast((one) => /domain add DOMAIN|env apply/.test(one.join(' ')));
  if (find() === undefined) await story.type(user, ['status', user.app.name], mayBeRefused);
  story.isRefused = false;
  const hint = find();
  if (hint === undefined) return;
  if (hint.includes('DOMAIN')) return addDomain(story, user, hint);
  await story.typeExactly(user, hint);
  user.app.model.apply();
}

/** The code needs a new variable. The laptop's `.env` has it beside a key for tests, and the user follows the hint. */
export async function requireVariable(story: TeamStory, user: User): Promise<void> {
  const name = story.word('NEW');
  story.write(user, { '.env': `PAY_KEY=test\n${name}=1\n` });
  await deploy(story, user, { required: [...user.app.model.written.required, name], ...mayBeRefused });
  const hint = story.hints.get(user).findLast((one) => one.some((word) => word.endsWith('.env')));
  await story.typeExactly(user, hint ?? [...user.options, 'env', 'set', `${name}=1`]);
  await deploy(story, user);
  rmSync(`${user.shell.dir}/.env`);
}

/** The user means another application, which a second compose file names. */
export async function deployNamedFile(story: TeamStory, user: User): Promise<void> {
  const { name, model, traits, names } = user.app;
  const file = composeFileOf(model.written, traits, { ...names, mountedFile: 'trial.txt' });
  const text = JSON.stringify({ name: `${name}-trial`, ...file });
  await deploy(story, user);
  await story.judge(user.app);
  story.write(user, { 'trial.yaml': text, 'trial.txt': 'trial\n' });
  await story.type(user, ['deploy', '-f', 'trial.yaml'], mayBeRefused);
  for (const one of ['trial.yaml', 'trial.txt']) rmSync(`${user.shell.dir}/${one}`);
}

/** The user means a new application, from an unrelated repository whose directory has the same name. */
export async function deployNamesake(story: TeamStory, user: User): Promise<void> {
  const { name, host, names } = user.app;
  const customer = story.word('customer');
  const other = { ...user, shell: { ...user.shell, dir: `${user.shell.home}/${customer}/${name}` } };
  createRepository(other.shell.dir, customer);
  story.write(other);
  story.write(other, { [names.mountedFile]: `${customer}\n` });
  await story.typeExactly(other, ['--context', host, 'deploy'], mayBeRefused);
}
