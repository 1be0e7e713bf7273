import type { HttpTransport } from '../../../../src/wire/http-client.ts';

// What the command line gets instead of its output, its ssh connections and its local socket.

/** The command that runs now. `connect`: without a name, to the daemon of its own machine. */
export const terminal = {
  commandCount: 0,
  print: undefined as (fd: number, text: string) => void,
  connect: undefined as (hostName?: string) => HttpTransport,
};

export function isCharacterDevice(): boolean {
  return false;
}

export function writeNow(fd: number, bytes: Uint8Array): Uint8Array {
  terminal.print(fd, Buffer.from(bytes).toString());
  return new Uint8Array();
}

/** Its client outlives the story, so it must not hold on to a machine. */
export function sshTransport({ host }: { readonly host: string }): HttpTransport {
  return (request) => terminal.connect(host)(request);
}

export function httpTransport(): HttpTransport {
  return terminal.connect();
}

/** That module keeps the clients of its process, so each command loads it anew. */
export async function remoteClient(...given: unknown[]) {
  const own = await import(`../../../../src/cli/remote/remote-client.ts?${terminal.commandCount}`);
  return own.remoteClient(...given);
}
