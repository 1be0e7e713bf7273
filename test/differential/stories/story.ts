import { seededRandom } from '../../fakes/seeded-random.ts';
import { pick, type Step } from '../steps.ts';
import { deployment } from './commands.ts';
import { chance, type Drawing, type Kind, newService, serviceNames } from './edits.ts';
import { episode, failure } from './episodes.ts';
import { isQuestion, questionsOf } from './questions.ts';
import { themes } from './themes.ts';
import { edited, emptyWorkspace, isEdit } from './workspace.ts';

/** No episode begins after this many commands. */
const commandsMax = 8;

/** The same kind and seed give the same steps. */
export function storyOf(kind: Kind, seed: number): Step[] {
  const random = seededRandom(seed);
  const theme = themes[kind][seed % themes[kind].length];
  const [all, steps]: Step[][] = [[], []];
  let workspace = emptyWorkspace;
  for (const step of stepsOf(() => ({ random, kind, theme, workspace, steps }), seed)) {
    all.push(step);
    if (!isQuestion(step)) steps.push(step);
    workspace = edited(workspace, step);
  }
  return all;
}

function* stepsOf(now: () => Drawing, seed: number): Generator<Step> {
  const { random, kind, theme, steps } = now();
  const count = pick(random, [2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 4, 6]);
  const percentOf = (kindOfService: string): number => (theme.keys.test(kindOfService) ? 85 : 8);
  const hasOneOff = {
    init: chance(random, percentOf('migration')),
    tests: chance(random, percentOf('tests')),
  };
  const names = serviceNames.filter((one) => hasOneOff[one] !== false);
  const lasting = (): string[] => names.filter((one) => !(one in hasOneOff));
  while (names.length > count && lasting().length > 1)
    names.splice(names.indexOf(pick(random, lasting())), 1);
  // A migration mostly comes first.
  if (names.at(-1) === 'init') names[0] = 'web';
  names.sort((one, other) => serviceNames.indexOf(one) - serviceNames.indexOf(other));
  for (const name of names) yield* newService(now, name);
  const profile = steps.some((one) => one.includes('.profiles')) ? '--profile tools ' : '';
  if (chance(random, theme.episodes.includes('failure') ? 20 : 2)) yield* failure(now, 2);
  else yield kind === 'compose' ? `compose ${profile}up -d` : deployment(now());
  yield* questionsOf(now(), seed);
  for (let version = 3; steps.filter((one) => !isEdit(one)).length < commandsMax; version += 1)
    yield* episode(now, version);
  yield* questionsOf(now(), seed);
  yield 'reboot';
}
