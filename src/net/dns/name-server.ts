// The process of the DNS server, which also forwards published ports. It is separate from the daemon, so that both
// work while the daemon is stopped, busy or being replaced.
import { createServer } from 'node:net';
import type { Socket } from 'node:net';
import type { Log, LogLevel } from '../../base/log.ts';
import { startNodeService, takeSocketPath, thisService } from '../../os/node-service.ts';
import { realClock } from '../../os/real-clock.ts';
import { createStateChecker } from '../checked-state.ts';
import { hostResolvers } from '../host-resolvers.ts';
import { buildGateways } from '../link-rules.ts';
import { dnsPort } from './addresses.ts';
import {
  commandShape,
  createKnownNames,
  handedOn,
  onMessages,
  replyOfError,
  replyShape,
  sendMessage,
} from './control.ts';
import type { HandedSockets, Command, Reply } from './control.ts';
import { createForwarders } from '../port-forwarder.ts';
import { createNameTables } from './name-table.ts';
import { createDnsServer } from './server.ts';
import { nameProcess } from '../../os/process-name.ts';

/**
 * Without a network, it waits for the next one for a while, so that an `up` after a `down` finds it running.
 */
const idleMs = 10_000;
/** The maximum number of log lines that are kept for the next daemon. */
const linesMax = 100;

nameProcess('flotilla-dns');
const service = thisService();
const [socketPath = '', errorFile = '', build = '', upstreamPort = '53'] = service.args;
const connections = new Set<Socket>();
const unsent: Reply[] = [];
const namesAfter = createKnownNames();
const checkState = createStateChecker();
const tableOf = createNameTables();
const dns = createDnsServer({
  clock: realClock,
  log: logTo(broadcast),
  hostResolvers: hostResolvers(realClock),
  upstreamPort: Number(upstreamPort),
});
const ports = createForwarders(realClock, logTo(broadcast));
let handed: readonly HandedSockets[] = [];
let isServing = false;
let isReplaced = false;
let cancelEnd = (): void => undefined;
let work: Promise<void> = Promise.resolve();

serve(service.starter);
// If this fails, the process exits with the error.
void listenForDaemons().then(() => sendMessage(service.starter, { kind: 'listening' }));

/**
 * If the socket's path leads elsewhere, another server has replaced this one, or the instance has been
 * removed.
 */
function listenForDaemons(): Promise<void> {
  return takeSocketPath(createServer(serve), socketPath, () => {
    if (!isReplaced) service.end(0);
  });
}

function serve(connection: Socket): void {
  connections.add(connection);
  connection.on('error', (error) =>
    broadcast({
      kind: 'log',
      level: 'warn',
      event: 'net.dns.connection',
      fields: { error: String(error) },
    }),
  );
  connection.on('close', () => {
    connections.delete(connection);
    endWhenIdle();
  });
  sendMessage(connection, { kind: 'hello', build, ports: ports.sockets() });
  for (const line of unsent.splice(0)) sendMessage(connection, line);
  onMessages(connection, commandShape, (command) => {
    // Messages are handled in order, so that a response means that all earlier ones are in effect.
    work = work.then(() => handleCommand(connection, command));
  });
}

async function handleCommand(connection: Socket, command: Command): Promise<void> {
  if (command.kind === 'sockets') {
    handed = command.sockets;
    return;
  }
  try {
    if (command.kind === 'state') await take(command);
    else if (command.kind === 'replace') await replace(command.argv, command.port ?? 53);
    sendMessage(connection, { kind: 'done', id: command.id, error: null });
  } catch (error) {
    sendMessage(connection, replyOfError(command.id, error));
  }
}

async function take(command: Extract<Command, { readonly kind: 'state' }>): Promise<void> {
  const named = namesAfter(command);
  const state = checkState(named.state);
  dns.serve(tableOf(state, named.state.overlay?.endpoints ?? []));
  ports.forward(named.ports);
  const given = handed;
  handed = [];
  await dns.listen(buildGateways(state), given);
  if (!isServing) sendMessage(service.starter, { kind: 'serving' });
  isServing = true;
  endWhenIdle();
}

/**
 * For a moment, both servers read from the same sockets, so no query is lost: this process exits when the
 * other one has a state and answers. Connections that this process forwards end here.
 */
async function replace(argv: readonly string[], port: number): Promise<void> {
  const sockets = dns.sockets(port);
  isReplaced = true;
  const successor = startNodeService({
    argv,
    errorFile,
    fds: sockets.flatMap((one) => [one.udpFd, one.tcpFd]),
  });
  await new Promise<void>((resolve, reject) => {
    successor.onEnd((why) => {
      isReplaced = false;
      listenForDaemons().then(
        () => reject(new Error(`the new DNS server exited immediately: ${why}`)),
        reject,
      );
    });
    onMessages(successor.connection, replyShape, (reply) => {
      if (reply.kind === 'listening') resolve();
      if (reply.kind === 'serving') endAfterConnections();
    });
    sendMessage(successor.connection, { kind: 'sockets', sockets: handedOn(sockets) });
  });
}

function endAfterConnections(): void {
  Promise.all([dns.close(), ports.drain()]).then(
    () => service.end(0),
    () => service.end(1),
  );
}

function endWhenIdle(): void {
  cancelEnd();
  if (isReplaced || dns.sockets(dnsPort).length > 0) return;
  if (connections.size === 0) service.end(0);
  if (isServing) cancelEnd = realClock.after(idleMs, () => service.end(0), true);
}

function broadcast(line: Reply): void {
  if (connections.size === 0 && unsent.length < linesMax) unsent.push(line);
  for (const connection of connections) sendMessage(connection, line);
}

function logTo(write: (line: Reply) => void, fixed: Readonly<Record<string, unknown>> = {}): Log {
  const at =
    (level: LogLevel) =>
    (event: string, fields: Readonly<Record<string, unknown>> = {}): void =>
      write({ kind: 'log', level, event, fields: { ...fixed, ...fields } });
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (fields) => logTo(write, { ...fixed, ...fields }),
  };
}
