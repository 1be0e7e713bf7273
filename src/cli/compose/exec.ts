import type { CliContext } from '../context.ts';
import { execIn } from '../exec-session.ts';
import { runningContainer } from './containers.ts';
import { projectNameOf } from './project-name.ts';
import { envLines } from './env-from-file.ts';
import { indexFlag, text } from './options.ts';
import type { ComposeFlags } from './flags.ts';

export async function exec(
  context: CliContext,
  flags: ComposeFlags,
  service: string,
  command: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const project = await projectNameOf(context, flags);
  const client = await context.daemon();
  const target = await runningContainer(client, project, {
    service,
    index: indexFlag(options),
  });
  await execIn({
    client,
    context,
    containerId: target.id,
    argv: command,
    isTty: options['tty'] !== false && context.stdin.isTTY === true && context.out.isTty,
    isInteractive: options['interactive'] !== false,
    isDetached: options['detach'] === true,
    environment: envLines(context, flags, options),
    user: text(options['user']),
    workingDir: text(options['workdir']),
    isPrivileged: options['privileged'] === true,
  });
}
