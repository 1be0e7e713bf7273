import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Server } from 'node:net';
import { pipeline } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import { layerOf } from '../../bench/pair.ts';
import { addImage, startFakeRegistry } from '../../fakes/registry.ts';

const registryPort = 5999;
/** Its tags are `1`, `2`, `crash`, `sick`, `latest`, which a story moves, and `built-web` after a push. */
export const repository = `127.0.0.1:${registryPort}/app`;

/** What each container runs. It crashes or stays unhealthy if its variables, its image or its source say so. */
const program = `rm -f /tmp/well
echo "$NAME" >/tmp/index.html
case "$VERSION $IMAGE $(cat /src/version 2>/dev/null)" in
  *slowcrash*) sleep 1; exit 3;; *crash*) exit 3;; *sick*) ;; *) : >/tmp/well;;
esac
[ -z "$JOB" ] || exit 0
[ -n "$PORT" ] || httpd -h /tmp -p 81
[ -z "$FURTHER_PORT" ] || httpd -h /tmp -p $FURTHER_PORT
exec httpd -f -h /tmp -p \${PORT:-80}`;

export type Registry = {
  readonly moveTag: (version: string) => void;
  /** Forgets the tags that a story has pushed. */
  readonly clear: () => void;
};

/** `network`: the prefix of commands that run in the network of the engine. */
export async function startRegistry(
  opened: AsyncDisposableStack,
  network: readonly string[],
): Promise<Registry> {
  const registry = opened.adopt(await startFakeRegistry(), (one) => one.close());
  registry.fault = ({ url }, response) => {
    const isDenied = url?.endsWith('/manifests/denied') === true;
    if (isDenied) response.writeHead(401).end('{"errors":[{"code":"UNAUTHORIZED"}]}');
    return isDenied;
  };
  const packed = await layerOf();
  const layer = gunzipSync(packed);
  const add = (tag: string, version: string): void => {
    const Env = ['PATH=/usr/sbin:/usr/bin:/sbin:/bin', `IMAGE=${version}`];
    const config = { Cmd: ['sh', '-c', program], Env, StopSignal: 'SIGKILL' };
    addImage(registry, 'app', tag, [layer], { config, pack: () => packed });
  };
  for (const tag of ['1', '2', 'crash', 'sick']) add(tag, tag);
  const server = opened.adopt(await listenIn(network, registryPort), (one) => void one?.close());
  if (server === undefined) throw new Error(`port ${registryPort} is taken`);
  server.on('connection', (client) => {
    const upstream = connect(Number(new URL(registry.url).port), '127.0.0.1');
    pipeline(client.unref(), upstream.unref(), client, () => undefined);
  });
  return {
    moveTag: (version) => add('latest', version),
    clear: () => {
      for (const name of registry.manifests.keys())
        if (name.startsWith('app:built-')) registry.manifests.delete(name);
    },
  };
}

/** A process in that network opens the port, and hands it over. undefined: the port is taken. */
export async function listenIn(network: readonly string[], port: number): Promise<Server | undefined> {
  const script = `const server = net.createServer().on('error', () => process.send(''));
    server.listen(${port}, '127.0.0.1', () => process.send('', server))`;
  const [file, ...args] = [...network, process.execPath, '-e', script];
  const child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  const [, server] = await once(child, 'message');
  child.kill();
  await once(child, 'exit');
  return server;
}
