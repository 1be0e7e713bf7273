import { type ChildProcess, spawn } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { instanceOf } from '../../../src/membership/identity.ts';
import { layerOf } from '../../bench/pair.ts';
import { startDocker } from '../../bench/peers/docker.ts';
import { type DockerClient, dockerClient } from '../../docker/client.ts';
import { dockerSocketOf } from '../../e2e/docker/real-client.ts';
import { eventually, makeWorld } from '../../e2e/product/world.ts';
import { thrifty } from '../engines.ts';
import type { Kind } from './edits.ts';
import { type Registry, startRegistry } from './registry.ts';

/** An engine on which stories are played, with its own directories and registry. */
export type Stage = {
  readonly api: DockerClient;
  readonly registry: Registry;
  /** The prefix of commands that run in the engine's network. */
  readonly network: readonly string[];
  /** The path of a story's directory on this machine. */
  readonly pathOf: (dir: string) => string;
  /** Starts the engine's command in a process group of its own, as a shell does. */
  readonly start: (dir: string, args: readonly string[]) => ChildProcess;
  /** The steps that only Flotilla plays. */
  readonly events: Readonly<Record<string, () => Promise<unknown>>>;
  /** Whether its commands go on if nobody reads their output. Docker's don't, so Docker skips `close stdout`. */
  readonly outlastsReader: boolean;
  /** Only for Flotilla: the marks in all volumes, also in those that no container uses. */
  readonly marks?: () => string[];
  /** Removes all that a story has made. */
  readonly clear: () => Promise<void>;
};

const composePlugin = '/usr/libexec/docker/cli-plugins/docker-compose';
const clientOptions = { isValidated: false };

export async function dockerStage(opened: AsyncDisposableStack, kind: Kind): Promise<Stage> {
  const image = { name: 'busybox', layer: await layerOf() };
  // Nothing sends traffic to Docker's containers, but Swarm needs its rules to publish a port.
  const flags = `--ip6tables=false${kind === 'compose' ? ' --iptables=false' : ''}`;
  const docker = opened.adopt(await startDocker({ image, flags, env: thrifty }), (one) => one.close());
  const api = dockerClient(docker.dockerSocket, clientOptions);
  if (kind === 'swarm')
    await api.ok('POST', '/swarm/init', {
      ListenAddr: '127.0.0.1:2377',
      AdvertiseAddr: '127.0.0.1:2377',
    });
  const stage: Stage = {
    api,
    registry: await startRegistry(opened, docker.network),
    network: docker.network,
    pathOf: (dir) => docker.folder(join('story', dir)),
    start: (dir, args) => {
      // Through `docker`, Compose would be started twice.
      const argv =
        args[0] === 'compose' ? [composePlugin, ...args.slice(1)] : ['docker', ...detached(args)];
      const [file, ...rest] = [...docker.enter(join('story', dir)), ...argv];
      return spawn(file, rest, {
        detached: true,
        env: {
          ...thrifty,
          PATH: process.env['PATH'],
          HOME: '/root',
          // With Bake, each build would start two more programs.
          COMPOSE_BAKE: 'false',
          // `watch` locks its project by a file, which the jobs would otherwise share.
          XDG_RUNTIME_DIR: '.',
        },
      });
    },
    events: {},
    outlastsReader: false,
    clear: () => removeAll(api, kind),
  };
  return opened.adopt(stage, (one) => one.clear());
}

/** Docker's client waits five seconds for each service, and for ever for one that fails. The record waits instead. */
function detached(args: readonly string[]): string[] {
  const canWait = args[0] === 'service' && /^(?:create|update|scale|rollback)$/.test(args[1]);
  return canWait ? args.toSpliced(2, 0, '-d') : args.filter((one) => one !== '--detach=false');
}

/** `flotilla`: the command of a release, instead of this checkout's. */
export async function flotillaStage(
  opened: AsyncDisposableStack,
  kind: Kind,
  flotilla = join(import.meta.dirname, '../../../bin/flotilla'),
): Promise<Stage> {
  const world = opened.adopt(await makeWorld({ logLevel: 'info', flotilla }), (one) =>
    one.close().then(() => undefined),
  );
  const api = dockerClient(dockerSocketOf(world), clientOptions);
  if (kind === 'swarm') await world.ok(['swarm', 'init', '--advertise-addr', '127.0.0.1']);
  // Each story has its own directories, because the daemon remembers since when a path has had a service's data.
  let stories = 0;
  const pathOf = (dir: string): string => join(world.dir, 'projects', String(stories), dir);
  const wake = (): Promise<unknown> => world.ok(['ps']);
  const stage: Stage = {
    api,
    registry: await startRegistry(opened, []),
    network: [],
    pathOf,
    start: (dir, args) => spawn(flotilla, args, { detached: true, cwd: pathOf(dir), env: world.env }),
    events: {
      reboot: async () => {
        await world.killDaemon();
        // With cgroup v1, a paused process would survive SIGKILL.
        const instance = instanceOf(join(world.dir, 'root'));
        for (const file of globSync(`/sys/fs/cgroup/freezer/flotilla-${instance}/*/freezer.state`))
          if (readFileSync(file, 'utf8') !== 'THAWED\n') writeFileSync(file, 'THAWED');
        await world.reboot();
        await wake();
      },
      'restart-daemon': () => world.killDaemon().then(wake),
    },
    outlastsReader: true,
    marks: () =>
      globSync(join(world.dir, 'root/{,*/}volumes/*/*/mark')).map((path) => readFileSync(path, 'utf8')),
    clear: async () => {
      for (const name of ['other', 'app', ...(kind === 'swarm' ? ['solo'] : [])])
        await world.run(['compose', '-p', name, 'down', '-v', '-t', '0', '--remove-orphans'], {
          cwd: '/',
        });
      await removeAll(api, kind);
      const kept = (await world.ok(['volume', 'ls', '--kept', '-q'])).stdout.match(/.+/g);
      if (kept !== null) await world.ok(['volume', 'rm', ...kept]);
      stories += 1;
    },
  };
  return stage;
}

async function removeAll({ ok, send }: DockerClient, kind: Kind): Promise<void> {
  const removeEach = async (path: string, names: readonly string[], query = ''): Promise<string[]> => {
    const answers = await Promise.all(names.map((name) => send('DELETE', `/${path}/${name}${query}`)));
    return names.map((name, index) => `${path}/${name} ${answers[index].text}`);
  };
  const idsOf = async (path: string): Promise<string[]> =>
    (await ok('GET', path)).map((one) => one.ID ?? one.Id);
  const removeOnce = async (): Promise<string[]> => {
    const found: string[] = [];
    if (kind === 'swarm')
      for (const path of ['services', 'secrets', 'configs'])
        found.push(...(await removeEach(path, await idsOf(`/${path}`))));
    // A task keeps its port in host mode for a while after its service has gone.
    if (kind === 'swarm') found.push(...(await idsOf('/tasks')));
    found.push(
      ...(await removeEach('containers', await idsOf('/containers/json?all=1'), '?force=1&v=1')),
    );
    const volumes = ((await ok('GET', '/volumes')).Volumes ?? []).map((one) => one.Name);
    const networks = (await ok('GET', '/networks')).flatMap(({ Id, Name }) =>
      /^(?:app_|other_|shared)/.test(Name) ? Id : [],
    );
    return [
      ...found,
      ...(await removeEach('volumes', volumes)),
      ...(await removeEach('networks', networks)),
    ];
  };
  await eventually(removeOnce, (found) => found.length === 0);
  // The image of the tag `1` stays, so that its layer isn't pulled for each story.
  for (const { Id, RepoTags } of await ok('GET', '/images/json')) {
    const tags: string[] = RepoTags ?? [];
    await removeEach(
      'images',
      tags.length === 0 ? [Id] : tags.filter((one) => !/app:1$|busybox/.test(one)),
      '?force=1',
    );
  }
}
