import type { BuildAnswer, BuildQuestion, DialogueMessage } from '../../api/builds.ts';
import { AppError } from '../../base/app-error.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { type BuildPlan, readsOf, type TreeSource } from '../../model/build-plan.ts';

export type Question = Pick<BuildQuestion, 'about' | 'name' | 'paths'>;

/** Asks the client of a build for an input. Errors: DAEMON_BAD_REQUEST if it has stopped answering. */
export type Ask = (question: Question) => Promise<BuildAnswer>;

/** Asks one question at a time, and each only once. */
export function askOver(
  messages: AsyncIterator<DialogueMessage>,
  send: (question: BuildQuestion) => void,
): Ask {
  const answers = new Map<string, Promise<BuildAnswer>>();
  let last: Promise<unknown> = Promise.resolve();
  const askNow = async (question: Question): Promise<BuildAnswer> => {
    send({ kind: 'question', ...question });
    const next = await messages.next();
    if (next.done !== true && next.value.kind === 'answer') return next.value;
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `the client did not answer the question for the ${question.about} "${question.name}"`,
    });
  };
  return (question) => {
    const key = `${question.about} ${question.name}`;
    const known = answers.get(key);
    if (known !== undefined) return known;
    const answer = last.then(() => askNow(question));
    answers.set(key, answer);
    last = answer;
    return answer;
  };
}

/** What the steps of a plan read: secrets, SSH agents, and the paths in each context. */
export function inputsOf({ stages }: BuildPlan): readonly Question[] {
  const others: Question[] = [];
  const contexts = new Map<string, Set<string>>();
  const read = (from: TreeSource, path: string): void => {
    if (from.kind !== 'context') return;
    contexts.set(from.name, (contexts.get(from.name) ?? new Set()).add(cleanPath(`/${path}`).slice(1)));
  };
  for (const { base, steps } of stages) {
    read(base, '');
    for (const step of steps) {
      for (const { from, path } of readsOf(step)) read(from, path);
      for (const item of step.kind === 'copy' ? step.items : [])
        if (item.kind === 'git') others.push({ about: 'ssh', name: 'default' });
      for (const mount of step.kind === 'run' ? step.mounts : [])
        if (mount.kind === 'secret' || mount.kind === 'ssh')
          others.push({ about: mount.kind, name: mount.id });
    }
  }
  return [
    ...[...contexts].map(([name, paths]): Question => ({
      about: 'context',
      name,
      ...(paths.has('') ? {} : { paths: [...paths].sort() }),
    })),
    ...others,
  ];
}
