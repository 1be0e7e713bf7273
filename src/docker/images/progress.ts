import type { BuildProgress, ImageBuildRequest } from '../../api/builds.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { familiarText, type ImageReference } from '../../base/image-reference.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { ClassicSteps } from './classic-steps.ts';

// The lines of Docker's progress streams, for pulls, pushes and classic builds.

/** Only layers have lines. */
export function layerLines(event: ChangeEvent): readonly object[] {
  if (event.kind !== 'progress' || event.parentId === undefined) return [];
  const { id, text, currentBytes: current, totalBytes: total } = event;
  return [{ status: text, progressDetail: current === undefined ? {} : { current, total }, id }];
}

/** Programs tell a missing image from other failures by these words. */
export function pullFailure(error: unknown, name: ImageReference): unknown {
  if (!isAppError(error, 'ENGINE_PULL_NOT_FOUND')) return error;
  const { code, message } = error;
  const words = `No such image: manifest for ${familiarText(name)} not found: manifest unknown`;
  return new AppError({ code, message: `${words}: ${message}` });
}

/** Returns a function that translates the events of one build. */
export function buildLines({
  references,
  target,
}: Pick<ImageBuildRequest, 'references' | 'target'>): (event: BuildProgress) => readonly object[] {
  let steps = new ClassicSteps([], target);
  return (event) => {
    if (event.kind === 'dockerfile') steps = new ClassicSteps(event.stages ?? [], target);
    return [...stepTexts(steps, event).map((stream) => ({ stream })), ...eventLines(event, references)];
  };
}

function stepTexts(steps: ClassicSteps, event: BuildProgress): readonly string[] {
  if (event.kind === 'built') return steps.built(event.image);
  if (event.kind !== 'step') return [];
  const { state, line = 0, key = '' } = event;
  if (state === 'started') return steps.started(line, key);
  if (state === 'cached') return [' ---> Using cache\n', ...steps.ended(line, key)];
  return state === 'done' ? steps.ended(line, key) : [];
}

function eventLines(event: BuildProgress, references: readonly string[]): readonly object[] {
  switch (event.kind) {
    case 'output':
      return [{ stream: event.stream === 'stderr' ? `\u001b[91m${event.text}\u001b[0m` : event.text }];
    case 'pull':
      return layerLines(event.event);
    case 'finding':
      return event.severity === 'warning'
        ? [{ stream: `[Warning] line ${event.line}: ${event.message}\n` }]
        : [];
    case 'step':
    case 'dockerfile':
    case 'files-wanted':
      return [];
    case 'built':
      return [
        { aux: { ID: event.image } },
        { stream: `Successfully built ${event.image.slice(7, 19)}\n` },
        ...references.map((name) => ({ stream: `Successfully tagged ${name}\n` })),
      ];
  }
}

/** Programs recognize a failed RUN by these words, and the command `docker` exits with the code. */
export function failedRunLine({ fact }: AppError): object | null {
  if (fact?.kind !== 'run-failed') return null;
  const { command, exitCode } = fact;
  const error = `The command '${command}' returned a non-zero code: ${exitCode}`;
  return { errorDetail: { code: Number(exitCode), message: error }, error };
}
