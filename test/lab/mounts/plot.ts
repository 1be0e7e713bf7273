import * as code from './code-steps.ts';
import * as data from './data-steps.ts';
import type { Story } from './story.ts';

type Step = {
  readonly take: (story: Story) => Promise<void>;
  readonly weight: number;
  readonly isPossible?: (story: Story) => boolean;
  /** The step that it needs first, if any. */
  readonly needs?: (story: Story) => string | false;
  /** Only the next deployment shows whether this step has lost anything. */
  readonly isFollowedByEdit?: boolean;
};

const isMadeUp = ({ layout }: Story): boolean => layout.publicDir === undefined;
const hasPresentSettings = ({ model }: Story): boolean => model.settings === model.stored;
const otherCode = ({ revisions, model }: Story) => revisions.findLast((one) => one.code !== model.code);
const canMove = (story: Story): boolean => data.movableMounts(story).length > 0;

const steps: Readonly<Record<string, Step>> = {
  edit: { take: code.edit, weight: 2 },
  rename: { take: code.rename, weight: 1, isPossible: isMadeUp },
  crash: {
    take: (story) => {
      const { pick, layout } = story;
      const order = isMadeUp(story) ? pick('stop-first', 'start-first') : undefined;
      return code.fail(story, {
        kind: 'crash',
        service: pick(...layout.services),
        order,
        isUndone: pick(true, false),
      });
    },
    weight: 3,
  },
  migration: {
    take: (story) => code.fail(story, { kind: 'migration' }),
    weight: 2,
    isPossible: isMadeUp,
  },
  rollback: {
    take: (story) =>
      code.rollBack(story, otherCode(story), {
        isNumbered: story.pick(true, false) || story.site.isShell || story.lastWay === undefined,
      }),
    weight: 4,
    needs: (story) => otherCode(story) === undefined && story.pick('edit', 'edit', 'edit', false),
  },
  'compose-rollback': {
    take: code.restoreRevision,
    weight: 2,
    needs: ({ revisions, pick }) => revisions.length < 2 && pick('edit', 'password'),
  },
  password: { take: code.newPassword, weight: 2 },
  domain: { take: code.newDomain, weight: 2, isPossible: isMadeUp },
  change: { take: data.changeInContainers, weight: 4, isFollowedByEdit: true },
  tool: { take: data.runTool, weight: 5, isPossible: ({ layout }) => layout.mounts.some(data.isOfTool) },
  restart: { take: data.restart, weight: 1 },
  grow: { take: data.grow, weight: 1, isPossible: (story) => !story.isCluster },
  reboot: { take: data.reboot, weight: 1 },
  'down-and-up': {
    take: data.downAndUp,
    weight: 1,
    isPossible: (story) =>
      story.fits(story.model.code) && story.layout.ways.some((one) => one !== 'editor'),
  },
  move: {
    take: data.move,
    weight: 4,
    isPossible: canMove,
    needs: (story) => !story.isCluster && 'grow',
    isFollowedByEdit: true,
  },
  promotion: {
    take: data.promote,
    weight: 8,
    isPossible: (story) => story.layout.hasStandby === true && canMove(story),
    needs: (story) => !story.isCluster && 'grow',
    isFollowedByEdit: true,
  },
  recovery: {
    take: data.recover,
    weight: 2,
    // The one new server is no worker.
    isPossible: (story) => story.layout.onWorker === undefined && hasPresentSettings(story),
    isFollowedByEdit: true,
  },
};

export const stepNames: readonly string[] = Object.keys(steps);

const stepsPerStory = 4;

/** The steps after which the next ordinary one must change nothing. */
const returns = ['rollback', 'promotion', 'recovery'];

/** Takes the steps that the seed chooses, or the named ones. Errors: Fault. */
export async function unfold(story: Story, named?: readonly string[]): Promise<void> {
  const take = (name: string, step: Step['take'] = steps[name].take): Promise<void> => {
    story.note(name);
    return step(story);
  };
  const isPossible = (name: string): boolean => steps[name].isPossible?.(story) !== false;
  await take('deploy', code.firstDeployment);
  if (story.machines.upgrade !== undefined) {
    await take('change');
    await take('upgrade', data.upgrade);
    await take('step-after', code.stepAfter);
  }
  let isEditDue = story.machines.upgrade !== undefined;
  for (const given of named ?? Array<undefined>(stepsPerStory).fill(undefined)) {
    const weighted = stepNames
      .filter(isPossible)
      .flatMap((one) => Array<string>(steps[one].weight).fill(one));
    const name = given ?? story.pick(...weighted);
    if (!isPossible(name)) continue;
    const first = steps[name].needs?.(story);
    if (first) await take(first);
    await take(name);
    // The directory of a shell was lost with its server, and so was its repository.
    if (name === 'recovery' && story.site.isShell) return;
    if (named === undefined && returns.includes(name) && hasPresentSettings(story))
      await take('step-after', code.stepAfter);
    isEditDue = steps[name].isFollowedByEdit === true || (isEditDue && name !== 'edit');
  }
  if (isEditDue && named === undefined) await take('edit');
}
