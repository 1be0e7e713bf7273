import type { SourceEvent } from '../../api/sources.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import type { ErrorFact } from '../../base/error-fact.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { DeployEvent } from '../events.ts';

type SourceDiagnostic = Extract<SourceEvent, { kind: 'diagnostics' }>['diagnostics'][number];

/** An event as lines of a log. */
export function linesOf(event: DeployEvent): readonly string[] {
  switch (event.kind) {
    case 'diagnostics':
      return event.diagnostics.map(diagnosticText);
    case 'warning':
      return [`warning: ${event.message}`];
    case 'generated':
    case 'note':
      return [event.text];
    case 'progress':
      return changeLines(event.event);
    case 'output':
      return [`${event.service} | ${event.text}`];
    case 'build-progress': {
      const { service, event: step } = event;
      if (step.kind === 'output')
        return step.text
          .trimEnd()
          .split('\n')
          .map((line) => `${service} | ${line}`);
      if (step.kind === 'finding')
        return [`${service}: line ${step.line}: ${step.severity}: ${step.message}`];
      const isShown = step.kind === 'step' && step.state !== 'done' && step.state !== 'canceled';
      return isShown
        ? [`${service} ${step.title}${step.state === 'started' ? '' : `: ${step.state}`}`]
        : [];
    }
    default:
      return [];
  }
}

/** The places of an error in the files. */
export function placeLines(error: unknown): readonly string[] {
  if (!isAppError(error)) return [];
  if (error.reasons.length > 0) return error.reasons.map(diagnosticText);
  return error.at?.kind === 'file' ? [`at ${error.at.file}:${error.at.line}`] : [];
}

/** For hints that were written for a command in a shell, and don't work for a run. */
export function withHints(
  error: AppError,
  reword: (hint: string, fact: ErrorFact | undefined, reason?: Diagnostic) => string,
): AppError {
  const reasons = error.reasons.map((one) =>
    one.hint === undefined ? one : { ...one, hint: reword(one.hint, one.fact, one) },
  );
  return new AppError({
    ...error.toJSON(),
    hint: error.hint && reword(error.hint, error.fact),
    reasons,
  });
}

/** Makes the paths of the checkout relative, except in hints, whose commands need them whole. */
export function withoutDir(text: string, dir: string): string {
  return text.replace(/^(?! {2}hint: ).*$/gm, (line) => line.replaceAll(`${dir}/`, ''));
}

/** A later line reports the result of these steps. */
const passingSteps = /^(?:Creating|Recreated?|Running|Starting|Waiting|Stopping|Removing)$/;

export function changeLines(event: ChangeEvent): readonly string[] {
  if (event.kind === 'warning') return [`warning: ${event.message}`];
  if (event.kind === 'done' || event.parentId !== undefined) return [];
  if (passingSteps.test(event.text) && event.details === undefined) return [];
  // Each count of bytes would repeat the same line.
  if (event.status === 'working' && event.currentBytes !== undefined) return [];
  return [`${event.id} ${event.text} ${event.details ?? ''}`.trimEnd()];
}

export function diagnosticText(found: SourceDiagnostic): string {
  const { file, line, column, severity, code, message, hint } = found;
  const place = file === undefined ? '' : `${file}${line === 0 ? '' : `:${line}:${column}`}: `;
  return `${place}${severity} ${code}: ${message}${hint === undefined ? '' : `\n  hint: ${hint}`}`;
}
