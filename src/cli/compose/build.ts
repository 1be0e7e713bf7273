import { select } from '../../graph/selection.ts';
import { buildServices } from '../../deploy/build/build-services.ts';
import { imageNameOf } from '../../model/services/names.ts';
import type { CliContext } from '../context.ts';
import { followDeploy } from '../follow-deploy.ts';
import { type PrintModes, printModes, progressPrinter } from '../print/modes.ts';
import { printDone } from '../print/progress.ts';
import type { ComposeFlags } from './flags.ts';
import { projectOf } from './project-source.ts';
import { loginsOf } from '../registry-logins.ts';
import { text, textList } from './options.ts';

type Options = Readonly<Record<string, unknown>>;

/** `compose build`: builds the images of the given services, or of all that have a `build:`. */
export async function build(
  context: CliContext,
  given: ComposeFlags,
  services: readonly string[],
  options: Options,
): Promise<void> {
  context.outlastReader?.();
  // Scripts still use Compose's old place for this flag.
  const flags = { ...given, progress: text(options['progress']) ?? given.progress };
  const loaded = await projectOf(context, flags, services);
  const { project } = loaded.deployment;
  const selection = select(project, {
    services,
    withDependencies: options['withDependencies'] === true,
  });
  const names = selection.all.filter((name) => project.services[name]?.build !== undefined);
  if (names.length === 0) return context.err.write('No services to build\n');
  const modes = printModes(context, flags);
  const shown: PrintModes = options['quiet'] === true ? { ...modes, progress: 'quiet' } : modes;
  if (modes.isDryRun && options['check'] !== true) {
    const images = names.map((name) => `Image ${imageNameOf(project, name)}`);
    printDone(progressPrinter(context, shown, 'build'), images, 'Built');
  } else {
    const end = new AbortController();
    const access = { client: await context.daemon(), logins: loginsOf(context.env), signal: end.signal };
    const wanted = {
      args: textList(options['buildArg']),
      ssh: textList(options['ssh']),
      noCache: options['cache'] === false,
      pull: options['pull'] === true,
      check: options['check'] === true,
    };
    const builds = buildServices(loaded, { names, flags: wanted }, access);
    await followDeploy(builds, {
      context,
      modes: shown,
      end,
      isCheck: wanted.check,
      isBuildOnStdout: true,
    });
  }
  if (options['push'] !== true || options['check'] === true) return;
  const { pushServices } = await import('./push.ts');
  const built = Object.entries(project.services).filter(([name]) => names.includes(name));
  await pushServices(Object.fromEntries(built), {
    context,
    modes,
    isQuiet: options['quiet'] === true,
    ignoreFailures: false,
  });
}
