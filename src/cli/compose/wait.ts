import { waitForContainer } from '../../api/containers.ts';
import { AppError } from '../../base/app-error.ts';
import { isUp } from '../../model/container.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { isOneOff, withOneOffs } from './containers.ts';
import { down } from './down.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';

/**
 * Waits until all running containers of the services have stopped. Exits with the last exit code. If none runs, those
 * that have ended count: `up -d` waits for updates, so a job can end before it returns.
 */
export async function wait(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  const all = await withOneOffs(client, project, services);
  const running = all.filter((one) => isUp(one) || one.state === 'restarting');
  const ended = all
    .filter((one) => running.length === 0 && one.state === 'exited' && !isOneOff(one))
    .sort((a, b) => (a.finishedMs ?? 0) - (b.finishedMs ?? 0));
  if (running.length + ended.length === 0)
    throw new AppError({
      code: 'CLI_NO_CONTAINER',
      message: `no containers for project "${project.name}" are running`,
      hint: 'flotilla compose ps -a',
    });
  let last = 0;
  const waitFor = async ({ id }: { readonly id: string }): Promise<void> => {
    for await (const { exitCode } of client.events(waitForContainer, { name: id })) {
      context.out.write(`container "${id}" exited with status code ${exitCode}\n`);
      last = exitCode;
    }
  };
  for (const one of ended) await waitFor(one);
  await Promise.all(running.map(waitFor));
  if (options['downProject'] === true) await down(context, flags, [], { removeOrphans: true });
  if (last !== 0) throw new ExitWith(last);
}
