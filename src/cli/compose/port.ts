import { AppError } from '../../base/app-error.ts';
import type { CliContext } from '../context.ts';
import { portsText } from '../print/human.ts';
import { runningContainer } from './containers.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { indexFlag, text, usage } from './options.ts';

/** Prints where a port of a service is published: `0.0.0.0:8080`. */
export async function port(
  context: CliContext,
  flags: ComposeFlags,
  { service, target }: { readonly service: string; readonly target: string },
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const [number = '', ending] = target.split('/');
  const protocol = (ending ?? text(options['protocol']) ?? 'tcp').toLowerCase();
  if (!/^\d{1,5}$/.test(number)) throw usage(`the port must be a number, not "${target}"`);
  const index = indexFlag(options);
  const project = await projectNameOf(context, flags);
  const container = await runningContainer(await context.daemon(), project, { service, index });
  const found = container.ports.find(
    (one) => one.containerPort === Number(number) && one.protocol === protocol && one.hostPort !== null,
  );
  if (found === undefined)
    throw new AppError({
      code: 'CLI_NO_PORT',
      message: `no port ${Number(number)}/${protocol} for container ${container.name}: it is not published`,
      hint:
        container.ports.length === 0
          ? `publish it with \`ports:\` of service ${service}`
          : `its ports: ${portsText(container)}`,
    });
  const ip = found.hostIp ?? '0.0.0.0';
  context.out.write(`${ip.includes(':') ? `[${ip}]` : ip}:${found.hostPort}\n`);
}
