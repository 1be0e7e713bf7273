import type { User } from './cast.ts';
import { setSecondPassword } from './database-steps.ts';
import { apply, deploy } from './everyday-steps.ts';
import type { Seen } from './model.ts';
import { BrokenLaw, type TeamStory } from './story.ts';

// The recovery of a lost server, and the step after each return to an earlier state.

export async function backUpStore(story: TeamStory, { app }: User): Promise<void> {
  await story.servers.backUpStore(app.host);
  app.model.saveSettings();
  app.model.hasStoreBackup = true;
}

/** `variable`: the user sets it between `store restore` and `backup recover`. */
export async function recover(
  story: TeamStory,
  user: User,
  variable?: 'PAY_KEY' | 'NOTE',
): Promise<void> {
  const { model, host, name } = user.app;
  await story.servers.replace(host);
  model.loseServer();
  const value = story.word('live');
  if (variable !== undefined) await story.type(user, ['env', 'set', '-p', name, `${variable}=${value}`]);
  if (variable === 'PAY_KEY') model.storedKey = value;
  story.restoreOutput = (await story.type(user, ['backup', 'recover', '--yes'])).output;
  model.restore();
}

/** Law 7. Afterwards, the user has the code that runs, and has mended the second user's login. Errors: BrokenLaw. */
export async function stepAfter(story: TeamStory, user: User): Promise<void> {
  const { app } = user;
  const { model } = app;
  const before = story.seenOf(app);
  const isKeyNamed = story.restoreOutput.includes('PAY_KEY');
  story.restoreOutput = '';
  const same = model.candidates.filter((one) => one.version === before.version);
  const running = same.find((one) => one.mounted === before.mounted) ?? same[0];
  const code = app.traits.database === 'added' ? running : { ...running, database: model.database };
  for (const step of [() => apply(story, user), () => deploy(story, user, code)]) {
    await step();
    if (story.isLossAccepted) return;
    await story.judge(app, { isUnchanged: true });
    const [former, present] = [before, story.seenOf(app)].map((one) => factsOf(one, isKeyNamed));
    if (former !== present)
      throw new BrokenLaw({
        law: 7,
        what: 'the step after has changed something',
        detail: `${present} instead of ${former}`,
      });
  }
  if (!model.hasFormerSecondLogin || model.hasFormerLogin) return;
  await setSecondPassword(story, user, 'alter');
  await apply(story, user);
}

function factsOf({ mounts, domains, password, secondPassword, key }: Seen, isKeyNamed: boolean): string {
  // A new container may get new anonymous volumes.
  const named = mounts.map((one) => one.replace(/=[0-9a-f]{64}$/, ''));
  return [...named.sort(), ...domains.toSorted(), password, secondPassword, isKeyNamed ? '' : key].join(
    ', ',
  );
}
