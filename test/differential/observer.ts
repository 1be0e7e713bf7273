import { type DockerClient, dockerClient } from '../docker/client.ts';

/** The state of a daemon after a step, as Docker's API shows it. */
export type Observation = {
  /** The results of `inspect`. `Files` are the paths that exist in the container, of those that were asked for. */
  readonly containers: readonly any[];
  readonly volumes: readonly string[];
  readonly networks: readonly string[];
  /** The events of containers during the step. */
  readonly events: readonly { readonly name: string; readonly action: string }[];
};

export class Observer {
  readonly #client: DockerClient;
  /** The events of earlier steps, and those that the last look has added. */
  readonly #earlier = new Set<string>();
  #latest: readonly string[] = [];
  #sinceSeconds = 0;

  constructor(socketPath: string) {
    this.#client = dockerClient(socketPath, { isValidated: false, isKeptAlive: true });
  }

  beginStep(): void {
    for (const key of this.#latest) this.#earlier.add(key);
  }

  async look(paths: readonly string[]): Promise<Observation> {
    const { ok, send } = this.#client;
    const containers = [];
    for (const { Id } of await ok('GET', '/containers/json?all=1')) {
      const { status, json } = await send('GET', `/containers/${Id}/json`);
      if (status === 404) continue;
      const Files = [];
      for (const path of paths)
        if ((await send('HEAD', `/containers/${Id}/archive?path=${path}`)).status === 200)
          Files.push(path);
      containers.push({ ...json, Files });
    }
    const volumes = ((await ok('GET', '/volumes')).Volumes ?? []).map((one) => one.Name);
    const networks = (await ok('GET', '/networks')).map((one) => one.Name);
    // The history comes last, so it has the events of all that was seen above.
    const { text } = await send('GET', `/events?since=${this.#sinceSeconds}&until=${Date.now() / 1000}`);
    const keyOf = (event: any): string => `${event.timeNano} ${event.Action} ${event.Actor.ID}`;
    const fresh = (text.match(/.+/g) ?? [])
      .map((line) => JSON.parse(line))
      .filter((one) => !this.#earlier.has(keyOf(one)));
    this.#latest = fresh.map(keyOf);
    const events = fresh
      .filter(({ Type, Action }) => Type === 'container' && Action !== 'prune')
      .map(({ Action, Actor }) => ({ name: Actor.Attributes.name, action: Action }));
    return { containers, volumes, networks, events };
  }

  /** Returns the status of the response, and the message of an error. */
  async request(
    method: string,
    target: string,
    body?: string,
  ): Promise<{ status: number; message: string }> {
    const { status, json } = await this.#client.send(method, target, body && JSON.parse(body));
    return { status, message: status < 400 ? '' : (json?.message ?? '') };
  }

  /** What an updater such as Watchtower does. Returns the message of the request that has failed, or ''. */
  async recreate(name: string): Promise<string> {
    const { send } = this.#client;
    const { status, json: old } = await send('GET', `/containers/${name}/json`);
    if (status !== 200) return old.message;
    const { Config, HostConfig, NetworkSettings } = old;
    const isJoined = HostConfig.NetworkMode.startsWith('container:');
    const copy = {
      ...Config,
      ...(isJoined ? { Hostname: '', ExposedPorts: null } : {}),
      HostConfig,
      NetworkingConfig: { EndpointsConfig: NetworkSettings.Networks },
    };
    for (const [method, target, body] of [
      ['DELETE', `/containers/${name}?force=1`],
      ['POST', `/containers/create?name=${name}`, copy],
      ['POST', `/containers/${name}/start`],
    ] as const) {
      const answer = await send(method, target, body);
      if (answer.status >= 400) return answer.json.message;
    }
    return '';
  }

  /** Removes all containers, volumes and networks, and forgets their events. */
  async clear(): Promise<void> {
    const { ok, send } = this.#client;
    const containers = await ok('GET', '/containers/json?all=1');
    await Promise.all(containers.map(({ Id }) => send('DELETE', `/containers/${Id}?force=1&v=1`)));
    for (const { Name } of (await ok('GET', '/volumes')).Volumes ?? [])
      await send('DELETE', `/volumes/${Name}`);
    await ok('POST', '/networks/prune');
    this.#earlier.clear();
    this.#sinceSeconds = Date.now() / 1000;
    await this.look([]);
  }
}
