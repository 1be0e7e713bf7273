import { randomBelow } from '../../../src/base/random.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';
import { pick, type Step } from '../steps.ts';
import { command, deployment } from './commands.ts';
import {
  chance,
  type Drawing,
  edit,
  type Kind,
  newService,
  repair,
  serviceNames,
  servicesOf,
} from './edits.ts';
import { themes } from './themes.ts';
import { checkoutOf, edited, emptyWorkspace, hasBrokenVersion } from './workspace.ts';

const rounds = 7;

/** The same kind and seed give the same steps. */
export function storyOf(kind: Kind, seed: number): Step[] {
  const random = seededRandom(seed);
  const theme = themes[seed % themes.length];
  const steps: Step[] = [];
  let workspace = emptyWorkspace;
  for (const step of stepsOf(() => ({ random, kind, theme, workspace }))) {
    steps.push(step);
    workspace = edited(workspace, step);
  }
  return steps;
}

function* stepsOf(now: () => Drawing): Generator<Step> {
  const { random, kind, theme } = now();
  const count = pick(random, [2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 4, 6]);
  const names = [...serviceNames];
  while (names.length > count) {
    const index = randomBelow(random, names.length);
    if (names[index] !== 'init' || !theme.keys.test('job')) names.splice(index, 1);
  }
  for (const name of names) yield* newService(now, name);
  yield kind === 'compose' ? 'compose up -d' : deployment(now());
  for (let version = 2; version < 2 + rounds; version += 1) yield* round(now, version);
  yield 'reboot';
}

function* round(now: () => Drawing, version: number): Generator<Step> {
  const { random, kind, theme, workspace } = now();
  const roll = randomBelow(random, 100);
  if (hasBrokenVersion(workspace) && chance(random, 70)) {
    yield chance(random, 60) ? 'reboot' : command(now(), version);
    yield* repair(now(), version);
    yield deployment(now());
  } else if (kind === 'compose' && chance(random, theme.keys.test('watch') ? 35 : 4))
    yield* foreground(now(), version);
  else if (roll < 45) {
    for (let left = pick(random, [1, 1, 1, 2]); left > 0; left -= 1) yield* edit(now, version);
    if (chance(random, 20)) yield command(now(), version);
    else if (kind === 'compose' && chance(random, 8)) yield `interrupt ${deployment(now())}`;
    else yield deployment(now());
  } else if (roll < 53) yield deployment(now());
  else if (roll < 58) {
    yield `cd ${pick(
      random,
      ['app', 'other', 'copy/app'].filter((one) => one !== workspace.cwd),
    )}`;
    if (chance(random, 50)) yield* edit(now, version);
    yield deployment(now());
  } else if (roll < 62) yield pick(random, ['restart-daemon', 'reboot']);
  else yield command(now(), version);
}

/** A command that runs until Ctrl-C, and edits meanwhile. */
function* foreground(drawing: Drawing, version: number): Generator<Step> {
  const { random, workspace } = drawing;
  if (JSON.stringify(checkoutOf(workspace).model).includes('"watch"')) {
    yield `compose ${pick(random, ['watch', 'watch', 'up --watch', 'watch --no-up'])} &`;
    if (chance(random, 50)) yield `write src/version ${pick(random, ['crash', 'crash', 'unbuildable'])}`;
    yield `write src/version ${version}`;
  } else if (chance(random, 50))
    yield `compose up${pick(random, ['', ` ${pick(random, servicesOf(drawing))}`])} &`;
  else return yield command(drawing, version);
  yield '^C';
}
