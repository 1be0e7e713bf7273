import type { Step } from '../steps.ts';
import { differencesOf } from './differences.ts';
import type { Outcome } from './reference.ts';
import type { Container } from './scene.ts';
import { servicesIn, type Turn, verbOf } from './turn.ts';

// Which steps and questions can be compared with Docker at all.

/** Docker plays no reboot, an interrupted command has no fixed result, and Docker Compose knows no stacks. */
export function isComparable(turn: Turn): boolean {
  // After such a command, the services also have another history, and other secrets and configs.
  const hasOtherPast = /rollback|^(?:secret|config) rm/.test(turn.step) && turn.earlier.some(isUpOrDown);
  return (
    !isComposeOnStack(turn) &&
    !hasOtherPast &&
    !usesChangedStack(turn) &&
    !/^(?:reboot|interrupt )/.test(turn.step)
  );
}

/** Whether the step uses a stack that `compose up` or `down` has changed, which they only do in Flotilla. */
function usesChangedStack({ step, earlier }: Turn): boolean {
  const since = earlier.findLastIndex((one) => one.startsWith('stack deploy'));
  return /(?:app|other)_/.test(step) && since >= 0 && earlier.slice(since).some(isUpOrDown);
}

function isUpOrDown(step: Step): boolean {
  return /^compose (?:up|down)$/.test(verbOf(step)) && !step.includes('--dry-run');
}

export function isComposeOnStack({ step, earlier }: Turn): boolean {
  return step.startsWith('compose ') && earlier.some((one) => one.startsWith('stack '));
}

/** Whether both engines have had the same results so far, and nothing changes by itself. */
export function isAnswerable(question: Turn, former: readonly Turn[]): boolean {
  const isRestless = ({ state }: Container): boolean => /^(?:starting|crashing|unhealthy)$/.test(state);
  const namesIn = ({ after }: Outcome): string =>
    after.containers
      .flatMap((one) => (one.isTask || one.service.endsWith('/run') ? [] : one.name))
      .join();
  if (namesIn(question.docker) !== namesIn(question.ours)) return false;
  const scenes = [question.docker, question.ours].flatMap(({ before, after }) => [before, after]);
  return (
    [...former, question].every(
      (one) =>
        isComparable(one) &&
        !isHalfDeployedByDocker(one) &&
        differencesOf(one).every(
          ({ aspect }) => aspect === 'identity' || (one === question && aspect === 'exit'),
        ),
    ) && !scenes.some(({ containers }) => containers.some(isRestless))
  );
}

/** Whether both engines have refused a stack, and only Docker has created some of its services first. */
function isHalfDeployedByDocker({ step, docker, ours }: Turn): boolean {
  return (
    step.startsWith('stack deploy') &&
    docker.code !== 0 &&
    ours.code !== 0 &&
    servicesIn(docker.after).some((one) => !servicesIn(docker.before, ours.after).includes(one))
  );
}
