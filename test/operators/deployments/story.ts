import { type Random, randomBelow } from '../../../src/base/random.ts';
import { seededRandom } from '../../fakes/seeded-random.ts';
import { pick } from '../world.ts';

/** What the containers of an image do. Times count from each start. */
export type Program = {
  readonly crashesAfterMs?: number;
  readonly finishesAfterMs?: number;
  readonly healthyAfterMs?: number;
  readonly unhealthyAfterMs?: number;
  readonly stopsAfterMs?: number;
};

/** The programs of one version of the shop. Its database always has the same image. */
export type Version = Readonly<Record<'migrate' | 'web' | 'worker', Program>>;

export type Act =
  | { readonly kind: 'up'; readonly flag: '--atomic' | '--wait'; readonly version: Version }
  | { readonly kind: 'rollback' }
  | { readonly kind: 'variable' };

/** `onTop` begins while `act` may still be running. */
export type Step = {
  readonly act: Act;
  readonly onTop?: { readonly act: Act; readonly afterMs: number };
};

const flaws = ['crashes', 'hangs', 'errors'] as const;
const faults = [
  'stopped database',
  'crashed database',
  'lost node',
  'maintenance',
  'new leader',
  'one crash',
  'bad client',
] as const;

/** A version whose web server shows its `flaw` after `afterMs`, and a `fault` that is not the version's. */
export type TrialStory = {
  readonly flaw: (typeof flaws)[number] | 'none';
  readonly afterMs: number;
  readonly hasNewKey: boolean;
  readonly fault: (typeof faults)[number] | 'newer deployment' | 'none';
  readonly faultAfterMs: number;
  readonly faultMs: number;
  /** What even a good web server does without its database. */
  readonly withoutDatabase: (typeof flaws)[number];
  /** The web server also uses a database outside the cluster, and that is the one that gets stopped. */
  readonly hasOutsideDatabase: boolean;
};

export type Story = {
  readonly replicas: number;
  readonly steps: readonly Step[];
  readonly trial: TrialStory;
};

/** Longer than a deployment waits for progress, and shorter than the worker's grace period. */
export const longStopMs = 16 * 60_000;

export const goodVersion: Version = {
  migrate: { finishesAfterMs: 300 },
  web: { healthyAfterMs: 200 },
  worker: {},
};

export function storyOf(seed: number): Story {
  const random = seededRandom(seed);
  const first: Act =
    random.float() < 0.85 ? { kind: 'up', flag: '--atomic', version: goodVersion } : upOf(random);
  const later = Array.from({ length: pick(random, [2, 2, 3]) }, (): Step => {
    const act = actOf(random);
    if (random.float() > 0.3) return { act };
    return { act, onTop: { act: actOf(random), afterMs: between(random, 400, 6_000) } };
  });
  return {
    replicas: pick(random, [1, 1, 2]),
    steps: [{ act: first }, ...later],
    trial: trialOf(random),
  };
}

function trialOf(random: Random): TrialStory {
  const flaw = random.float() < 0.5 ? 'none' : pick(random, flaws);
  // Nothing tells a hang during a disturbance from one that the disturbance has caused.
  const disturbances = flaw === 'hangs' ? [] : (['stopped database', 'maintenance'] as const);
  const beside = [
    'none',
    'none',
    'new leader',
    'bad client',
    'newer deployment',
    ...disturbances,
  ] as const;
  return {
    flaw,
    afterMs: pick(random, [10_000, 10_000, between(random, 10_000, 40_000), 40_000]),
    hasNewKey: random.float() < 0.2,
    fault:
      flaw === 'none'
        ? pick(random, [...faults, 'stopped database', 'lost node'])
        : pick(random, beside),
    faultAfterMs: between(random, 1_500, 14_000),
    faultMs: pick(random, [3_000, 15_000, 45_000]),
    withoutDatabase: flaw === 'none' ? pick(random, flaws) : flaw,
    hasOutsideDatabase: random.float() < 0.4,
  };
}

function actOf(random: Random): Act {
  const kind = pick(random, ['up', 'up', 'up', 'rollback', 'variable'] as const);
  return kind === 'up' ? upOf(random) : { kind };
}

function upOf(random: Random): Act {
  const fault = pick(random, ['none', 'none', 'none', 'migrate', 'web', 'worker', 'worker']);
  const crash = (msMax: number): Program => ({ crashesAfterMs: between(random, 100, msMax) });
  const web = { healthyAfterMs: pick(random, [200, 200, 3_000, 12_000]) };
  // Each second of a stop costs heartbeats, so long ones are rare.
  const stopsAfterMs = random.float() < 0.02 ? longStopMs : pick(random, [0, 0, 0, 4_000]);
  const version = {
    migrate: fault === 'migrate' ? crash(2_000) : { finishesAfterMs: pick(random, [300, 2_500]) },
    web:
      fault === 'web' ? pick(random, [{ ...web, ...crash(6_000) }, { unhealthyAfterMs: 1_500 }]) : web,
    worker: fault === 'worker' ? crash(pick(random, [4_000, 4_000, 12_000])) : { stopsAfterMs },
  };
  return { kind: 'up', flag: pick(random, ['--atomic', '--atomic', '--wait'] as const), version };
}

function between(random: Random, from: number, to: number): number {
  return from + randomBelow(random, to - from);
}
