import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { ping } from '../../../api/ping.ts';
import { dockerSocketsOf, runDirOf, socketPathOf } from '../../../base/daemon-dirs.ts';
import { localDaemon } from '../../../os/rootless/own-daemon.ts';
import { serveSharedStream } from '../../../wire/shared-stream.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';

export const dialStdioCommand: Definition = defineCommand('system dial-stdio', runDial, (command) =>
  command.description(
    "Connect standard input and output to Docker's API. Docker's clients run this over ssh",
  ),
);

export const serveStdioCommand: Definition = defineCommand('system serve-stdio', runServe, (command) =>
  command.description(
    "Serve the daemon's API on standard input and output. Remote commands run this over ssh",
  ),
);

async function runDial(_: Parsed, context: CliContext): Promise<void> {
  await ensureDaemon(context);
  const socket = connect({
    path: dockerSocketsOf(runDirOf(localDaemon(context.env).env)).full,
    allowHalfOpen: true,
  });
  await once(socket, 'connect');
  context.stdin.pipe(socket);
  for await (const chunk of socket) await context.out.write(chunk);
}

async function runServe(_: Parsed, context: CliContext): Promise<void> {
  await ensureDaemon(context);
  // @ts-expect-error Node.js also takes a pair of its own streams, which its types lack.
  const stream = Duplex.from({ readable: context.stdin, writable: process.stdout });
  await serveSharedStream(stream, () =>
    connect({ path: socketPathOf(localDaemon(context.env).env), allowHalfOpen: true }),
  );
}

/** That of this machine, whichever context its user has chosen. */
async function ensureDaemon(context: CliContext): Promise<void> {
  // NOTE: `context.env` is the same object.
  process.env['DOCKER_CONTEXT'] = 'default';
  await (await context.daemon()).call(ping, {});
}
