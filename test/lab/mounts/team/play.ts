import type { Verdict } from '../judge.ts';
import { firstDeployment } from './everyday-steps.ts';
import { steps, type Turn } from './plot.ts';
import { type Names, otherNames, usualNames } from './project.ts';
import type { Servers } from './servers.ts';
import { BrokenLaw, TeamStory } from './story.ts';

export type OpenServers = (seed: number) => Promise<Servers>;

/** Plays a story with both sets of names. The first line of a fault is its kind. */
export async function playTeam(
  open: OpenServers,
  seed: number,
  turns: readonly Turn[],
): Promise<Verdict> {
  const play = async (names: Names) => playOnce(new TeamStory(await open(seed), seed, names), turns);
  const usual = await play(usualNames);
  // A crash strikes at another point in each play, so two plays can't be compared.
  if (usual.fault !== null || turns.some((one) => /^(?:kill|cut)-/.test(one))) return usual;
  const other = await play(otherNames);
  if (other.fault !== null) return { ...other, fault: `only with other names: ${other.fault}` };
  const differing = other.log.find((one, index) => one !== usual.log[index]);
  return { ...usual, fault: differing === undefined ? null : `only with other names: ${differing}` };
}

export function kindOf({ fault }: Verdict): string | undefined {
  return fault?.split('\n')[0];
}

/** Leaves out each step without which the story still fails in the same way. */
export async function shorten(
  turns: readonly Turn[],
  stillFails: (turns: readonly Turn[]) => Promise<boolean>,
): Promise<readonly Turn[]> {
  let kept = turns;
  for (let index = turns.length - 1; index >= 0; index -= 1)
    if (await stillFails(kept.toSpliced(index, 1))) kept = kept.toSpliced(index, 1);
  return kept;
}

async function playOnce(story: TeamStory, turns: readonly Turn[]): Promise<Verdict> {
  const log: string[] = [];
  try {
    for (const turn of turns) if (!story.isLossAccepted) await take(story, turn, log);
    return { log, fault: null };
  } catch (error) {
    if (!(error instanceof BrokenLaw)) return { log, fault: String(error?.stack ?? error) };
    const { law, what, detail } = error.breach;
    const [name, role] = log.at(-1).split('@');
    const traits = JSON.stringify(story.cast[role].app.traits);
    return {
      log,
      fault: [`law ${law} at ${name}: ${what}`, detail, traits, story.transcript].join('\n'),
    };
  } finally {
    await story.servers.close();
  }
}

async function take(story: TeamStory, turn: Turn, log: string[]): Promise<void> {
  const [name, role] = turn.split('@');
  const [step, user] = [steps[name], story.cast[role]];
  if (step.needs?.every((holds) => holds(user, story)) === false) return;
  log.push(turn);
  if (process.env['VERBOSE']) console.log(`== ${turn}`);
  story.isRefused = false;
  await story.sitDown(user);
  if (!user.app.model.isDeployed) {
    await firstDeployment(story, user);
    await story.judge(user.app);
    if (name === 'deploy') return;
  }
  await step.take(story, user);
  if (story.isLossAccepted) return void log.push(`${log.pop()} (warned)`);
  await story.judge(step.meansAnother === true ? null : user.app, step);
  if (story.isRefused) log.push(`${log.pop()} (refused)`);
}
