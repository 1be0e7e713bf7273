import { pruneImages } from '../../api/image-transfers.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';
import { type CliContext, ExitWith } from '../context.ts';
import type { ComposeFlags } from './flags.ts';
import { projectOf } from './project-source.ts';
import { up } from './up.ts';
import { collectChanges, watchFiles, watchTriggers } from './watch-files.ts';

type Options = Readonly<Record<string, unknown>>;

/** Starts the services, and updates them whenever files change that `develop.watch` names. */
export async function watch(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Options,
): Promise<void> {
  delete context.outlastReader;
  const { deployment } = await projectOf(context, flags, services);
  const triggers = watchTriggers(deployment.project, services);
  const deploy = (names: readonly string[], more: Options): Promise<void> =>
    up(context, flags, names, { detach: true, build: true, quietBuild: options['quiet'], ...more });
  const rebuild = async (names: readonly string[]): Promise<void> => {
    await deploy(names, { deps: false });
    if (options['prune'] !== true) return;
    const labels = [`${projectLabel}=${deployment.project.name}`];
    const body = { areAll: false, untilMs: null, labels, withoutLabels: [] };
    await (await context.daemon()).call(pruneImages, { body });
  };
  const end = new AbortController();
  try {
    const changes = collectChanges(context, triggers, end.signal);
    if (options['up'] !== false) await deploy(services, {});
    const client = await context.daemon();
    const unsubscribe = context.onInterrupt(() => end.abort());
    await watchFiles({ context, client, flags, triggers, changes, rebuild }).finally(unsubscribe);
  } finally {
    end.abort();
  }
  throw new ExitWith(130);
}
