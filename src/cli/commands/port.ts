import { inspectContainer } from '../../api/containers.ts';
import type { InspectedContainer } from '../../api/inspected-container.ts';
import { AppError } from '../../base/app-error.ts';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';

/** Prints where the ports of a container are published, like Docker: `80/tcp -> 0.0.0.0:8080`. */
export const portCommand: Definition = defineCommand('port', runPort, (command) =>
  command
    .description('List port mappings or a specific mapping for the container')
    .argument('<container>')
    .argument('[private-port[/proto]]'),
);

async function runPort({ args: words }: Parsed, context: CliContext): Promise<void> {
  const [name = '', target] = words;
  if (target !== undefined && !/^\d{1,5}(\/(tcp|udp|sctp))?$/i.test(target))
    throw usage(`the port must be a number, such as 80 or 53/udp, not "${target}"`);
  const client = await context.daemon();
  const { NetworkSettings } = await client.call(inspectContainer, { name });
  context.out.write(publishedText(NetworkSettings.Ports, { name, target }));
}

/** All published ports, or the addresses of one. Errors: CLI_NO_PORT. */
export function publishedText(
  ports: InspectedContainer['NetworkSettings']['Ports'],
  { name, target }: { readonly name: string; readonly target: string | undefined },
): string {
  const published = Object.entries(ports).flatMap(([port, bindings]) =>
    (bindings ?? []).map(({ HostIp, HostPort }) => ({
      port,
      address: `${HostIp.includes(':') ? `[${HostIp}]` : HostIp || '0.0.0.0'}:${HostPort}`,
    })),
  );
  if (target === undefined) return published.map((one) => `${one.port} -> ${one.address}\n`).join('');
  const wanted = target.includes('/') ? target.toLowerCase() : `${target}/tcp`;
  const found = published.filter((one) => one.port === wanted);
  if (found.length > 0) return found.map((one) => `${one.address}\n`).join('');
  throw new AppError({
    code: 'CLI_NO_PORT',
    message: `port ${wanted} of container ${name} is not published`,
    fact: { kind: 'port-unpublished', container: name, port: wanted },
    hint:
      published.length === 0
        ? 'publish it with `flotilla run -p`'
        : `its ports: ${[...new Set(published.map((one) => one.port))].join(', ')}`,
  });
}
