import { once } from 'node:events';
import { type AddressInfo, createServer, isIP, type Server, type Socket } from 'node:net';
import type { Command } from 'commander';
import { inspectContainer, listContainers } from '../../../api/containers.ts';
import { connectToPort } from '../../../api/port-forward.ts';
import { listServices } from '../../../api/services.ts';
import { inspectAccess } from '../../../api/swarm.ts';
import { AppError, isAppError } from '../../../base/app-error.ts';
import { codeOf } from '../../../wire/http-client.ts';
import { tunnel } from '../../../wire/tunnel.ts';
import { orNull } from '../../application/or-null.ts';
import { usage } from '../../compose/options.ts';
import type { ApiClient, CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { plainText } from '../../print/plain-text.ts';
import { serviceNameOf } from '../../../model/services/names.ts';

export const portForwardCommand: Definition = defineCommand(
  'port-forward',
  runPortForward,
  (command: Command) =>
    command
      .description(
        'Forward ports of this machine to a container on any node, until Ctrl-C.\n' +
          'Each is [LOCAL:]PORT; with :PORT, a free local port is chosen',
      )
      .argument('<container|service>')
      .argument('<ports...>')
      .option('--address <ip>', 'The address to listen on', '127.0.0.1'),
);

async function runPortForward(
  { args: [name = '', ...ports], options }: Parsed,
  context: CliContext,
): Promise<void> {
  await forwardPorts(context, { ports, address: String(options['address']) }, (client) =>
    containerNamed(client, name),
  );
}

/** A container, or a running one of a service. A service comes before the beginning of an ID. */
async function containerNamed(client: ApiClient, name: string): Promise<string> {
  const inspect = async (): Promise<string> =>
    (await client.call(inspectContainer, { name })).Name.replace(/^\//, '');
  if ((await inspect().catch(orNull)) === name) return name;
  const services = await client.call(listServices, {}).catch(orNull);
  const service = services?.find((one) => serviceNameOf(one) === name);
  if (service === undefined) return inspect();
  const found = (await client.call(listContainers, { project: service.projectName })).find(
    ({ serviceName, state }) => serviceName === service.serviceName && state === 'running',
  );
  if (found === undefined)
    throw new AppError({
      code: 'CLI_NO_CONTAINER',
      message: `service ${name} is not running`,
      hint: `flotilla why ${name}`,
    });
  return found.name;
}

/** `find` names the container for each connection, so that forwarding continues after an update. */
export async function forwardPorts(
  context: CliContext,
  { ports, address }: { readonly ports: readonly string[]; readonly address: string },
  find: (client: ApiClient) => Promise<string>,
): Promise<void> {
  const pairs = ports.map(portPairOf);
  if (isIP(address) === 0) throw usage(`--address must be an IP address, not "${address}"`);
  const client = await context.daemon();
  const name = await find(client);
  if ((await client.call(inspectAccess, {}).catch(orNull))?.user?.role === 'viewer')
    throw new AppError({
      code: 'DAEMON_NOT_PERMITTED',
      message: `a viewer can't connect to the ports of ${name}`,
      hint: 'ask an admin',
    });
  const { promise: ended, resolve, reject } = Promise.withResolvers<void>();
  const forward = async (plain: Socket, port: number): Promise<void> => {
    plain.on('error', () => undefined);
    try {
      await tunnel(
        plain,
        await client.connect(connectToPort, { name: await find(client), port }),
        'client',
      );
    } catch (error) {
      plain.destroy();
      if (!isAppError(error) || error.code === 'CLI_REMOTE') return reject(error);
      await context.err.write(`WARN ${plainText(error.message)}\n`);
    }
  };
  for (const { local, port } of pairs) {
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true });
    server.on('connection', (plain) => void forward(plain, port));
    const chosen = await listen(server, address, local);
    await context.out.write(
      `${isIP(address) === 6 ? `[${address}]` : address}:${chosen} -> ${name}:${port}\n`,
    );
  }
  context.onInterrupt(resolve);
  await ended;
}

/** `local` 0: any free port. Errors: CLI_USAGE. */
export function portPairOf(text: string): { readonly local: number; readonly port: number } {
  const [, local, port = '0'] = /^(?:(\d*):)?(\d+)(?:\/tcp)?$/.exec(text) ?? [];
  const pair = { local: Number(local ?? port), port: Number(port) };
  if (pair.port < 1 || pair.port > 65_535 || pair.local > 65_535)
    throw usage(`"${text}" is not a TCP port as [LOCAL:]PORT, such as 8080:80`);
  return pair;
}

async function listen(server: Server, address: string, port: number): Promise<number> {
  try {
    await once(server.listen(port, address), 'listening');
    // NOTE: a string is the address of a UNIX socket.
    return (server.address() as AddressInfo).port;
  } catch (cause) {
    const reasons: Readonly<Record<string, string>> = {
      EADDRINUSE: 'it is in use',
      EACCES: 'only root may',
      EADDRNOTAVAIL: 'this machine does not have that address',
    };
    throw new AppError({
      code: 'CLI_NO_PORT',
      message: `can't listen on port ${port} of ${address}: ${reasons[codeOf(cause)] ?? codeOf(cause)}`,
      hint: 'name another local port, as in 8080:80, or leave it out, as in :80',
      cause,
    });
  }
}
