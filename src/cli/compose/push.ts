import { isAppError } from '../../base/app-error.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { pushWithLogin } from '../../deploy/images.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { selectedServices } from '../../graph/selection.ts';
import type { Project } from '../../model/project.ts';
import { type PrintModes, printModes, progressPrinter } from '../print/modes.ts';
import { printDone } from '../print/progress.ts';
import { loginsOf } from '../registry-logins.ts';
import { runChange } from '../run-change.ts';
import type { ComposeFlags } from './flags.ts';
import { projectOf } from './project-source.ts';
import { imageEvent } from '../../model/image-events.ts';

/** Pushes the images that the project builds, with all their tags. */
export async function push(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const { deployment } = await projectOf(context, flags, services);
  const selected = selectedServices(deployment.project, {
    services,
    withDependencies: options['includeDeps'] === true,
  });
  await pushServices(Object.fromEntries(selected), {
    context,
    modes: printModes(context, flags),
    isQuiet: options['quiet'] === true,
    ignoreFailures: options['ignorePushFailures'] === true,
  });
}

export type PushServices = {
  readonly context: CliContext;
  readonly modes: PrintModes;
  readonly isQuiet: boolean;
  readonly ignoreFailures: boolean;
};

export async function pushServices(
  services: Project['services'],
  { context, modes, isQuiet, ignoreFailures }: PushServices,
): Promise<void> {
  const wanted = Object.entries(services).map(([name, { image, build }]) => ({
    name,
    // Images without a `build:` were pushed by whoever built them.
    references:
      build === undefined || image === undefined ? [] : [...new Set([image, ...(build.tags ?? [])])],
  }));
  const printer = progressPrinter(context, isQuiet ? { ...modes, progress: 'quiet' } : modes, 'push');
  if (modes.isDryRun)
    return printDone(
      printer,
      wanted.flatMap((one) => one.references.map((reference) => `Image ${reference}`)),
      'Pushed',
    );
  const client = await context.daemon();
  await runChange({
    context,
    printer,
    call: (signal) => pushAll(client, wanted, { context, signal, ignoreFailures }),
  });
}

type PushAllOptions = {
  readonly context: CliContext;
  readonly signal: AbortSignal;
  readonly ignoreFailures: boolean;
};

/** One after the other: each image uploads its layers concurrently, and shared layers only once. */
async function* pushAll(
  client: ApiClient,
  services: readonly { readonly name: string; readonly references: readonly string[] }[],
  { context, signal, ignoreFailures }: PushAllOptions,
): AsyncGenerator<ChangeEvent, void, undefined> {
  for (const { name, references } of services) {
    if (references.length === 0) yield { kind: 'progress', id: name, status: 'done', text: 'Skipped' };
    for (const reference of references) {
      try {
        yield* pushWithLogin(reference, { client, logins: loginsOf(context.env), signal });
      } catch (error) {
        if (!isAppError(error)) throw error;
        yield imageEvent(reference, 'error', 'Error', error.message);
        if (!ignoreFailures) throw error;
      }
    }
  }
}
