import { relative } from 'node:path';
import { AppError } from '../base/app-error.ts';
import { sortDiagnostics } from '../base/diagnostic.ts';
import type { FileDiagnostics } from '../deploy/events.ts';
import { ProjectError } from '../deploy/project-error.ts';
import type { ReadContext } from '../deploy/read-project.ts';
import { ExitWith } from './context.ts';
import { asDockerSays } from './print/compose-words.ts';
import { diagnosticLine } from './print/error.ts';
import { isNewWarning } from './warn-once.ts';

/** What is needed to print diagnostics. */
export type DiagnosticsContext = ReadContext & {
  readonly err: { readonly write: (text: string) => void; readonly isTty: boolean };
  readonly isCalledDocker?: boolean;
  /** `projectDir`: files are named from there, instead of from the current directory. */
  readonly messages?: {
    readonly isJson: boolean;
    readonly isColoured: boolean;
    readonly projectDir?: string | undefined;
  };
};

/** Prints warnings. */
export async function warn(context: DiagnosticsContext, found: FileDiagnostics): Promise<void> {
  const diagnostics = found.diagnostics.filter((one) => isNewWarning(context, diagnosticLine(one)));
  if (diagnostics.length > 0)
    context.err.write(await printed(context, { ...found, diagnostics }, { areWarningsBrief: true }));
}

/** Ends the command with an error. Prints the reasons of a ProjectError first, each with its position. */
export async function refuse(context: DiagnosticsContext, error: unknown): Promise<never> {
  if (!(error instanceof ProjectError)) throw error;
  const { code, reasons: diagnostics, sources } = error;
  const areWarningsBrief = code === 'CLI_INVALID_PROJECT';
  context.err.write(await printed(context, { diagnostics, sources }, { areWarningsBrief }));
  throw withoutReasons(error);
}

/** Returns the error to throw once the command has printed the reasons itself. */
export function withoutReasons({ code, message, reasons }: AppError): AppError | ExitWith {
  if (code === 'CLI_INVALID_PROJECT') return new AppError({ code, message });
  if (code !== 'CLUSTER_DEPLOYMENT_REFUSED') return new ExitWith(1);
  return new AppError({
    code,
    message: `the application was rejected for ${reasons.length} reasons; nothing was changed`,
  });
}

/** Formats diagnostics, each with its position and the lines around it. */
export async function printed(
  context: DiagnosticsContext,
  { diagnostics, sources }: FileDiagnostics,
  { areWarningsBrief }: { readonly areWarningsBrief: boolean } = { areWarningsBrief: false },
): Promise<string> {
  if (context.messages?.isJson === true)
    return sortDiagnostics(diagnostics).map(diagnosticLine).join('');
  const { printDiagnostics } = await import('../spec/diagnostics/code-frame.ts');
  const { forShell } = await import('./application/hints.ts');
  const nameOf = (file: string): string =>
    file === '-' ? 'standard input' : shortest(context.messages?.projectDir ?? context.cwd, file);
  const shown = diagnostics.map((one) => ({
    ...one,
    ...(one.file === undefined ? {} : { file: nameOf(one.file) }),
    ...(one.hint === undefined ? {} : { hint: forShell(context, one.hint) }),
    message: context.isCalledDocker === true ? asDockerSays(one) : one.message,
  }));
  return printDiagnostics(shown, {
    isColoured:
      context.messages?.isColoured ?? (context.err.isTty && (context.env['NO_COLOR'] ?? '') === ''),
    sources: new Map(Object.entries(sources).map(([file, text]) => [nameOf(file), text])),
    areWarningsBrief,
  });
}

/** Returns the path relative to the current directory if it is below that. */
function shortest(cwd: string, path: string): string {
  const relativePath = relative(cwd, path);
  return relativePath === '' || relativePath.startsWith('..') ? path : relativePath;
}
