import { imagesToPull, pullWithLogins } from '../../deploy/images.ts';
import { selectedServices } from '../../graph/selection.ts';
import type { CliContext } from '../context.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { printDone } from '../print/progress.ts';
import { loginsOf } from '../registry-logins.ts';
import { runChange } from '../run-change.ts';
import { withServiceLines } from './pull-lines.ts';
import { projectOf } from './project-source.ts';
import { wordOf } from './options.ts';
import type { ComposeFlags } from './flags.ts';

export async function pull(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const policy = wordOf('--policy', options['policy'], ['missing', 'always']) ?? 'always';
  const modes =
    options['quiet'] === true
      ? { ...printModes(context, flags), progress: 'quiet' as const }
      : printModes(context, flags);
  const { deployment } = await projectOf(context, flags, services);
  const selected = selectedServices(deployment.project, {
    services,
    withDependencies: options['includeDeps'] === true,
  });
  const ignoresBuildable = options['ignoreBuildable'] === true;
  const wanted = selected.filter(([, service]) => !ignoresBuildable || service.build === undefined);
  const images = imagesToPull(
    wanted.map(([, service]) => service),
    policy,
  );
  if (flags.dryRun === true)
    return printDone(
      progressPrinter(context, modes, 'pull'),
      images.map((one) => `Image ${one.reference}`),
      'Pulled',
    );
  const access = { client: await context.daemon(), logins: loginsOf(context.env) };
  const ignoreFailures = options['ignorePullFailures'] === true;
  await runChange({
    context,
    printer: progressPrinter(context, modes, 'pull'),
    call: (signal) =>
      withServiceLines(
        pullWithLogins({ images, ignoreFailures }, { ...access, signal }),
        selected,
        ignoresBuildable,
      ),
  });
}
