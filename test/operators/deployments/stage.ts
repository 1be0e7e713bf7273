import type { Engine } from '../../../src/engine/engine.ts';
import { isUp } from '../../../src/model/container.ts';
import { Cluster } from '../cluster.ts';
import { type Outcome, runCommand } from '../command.ts';
import type { Machine } from '../machine.ts';
import { files } from '../memory-files.ts';
import { publish } from '../registry.ts';
import { World } from '../world.ts';
import type { Program, Version } from './story.ts';

/** `output` ends with the error and its hint. */
export type Ran = { readonly outcome: Outcome; readonly output: string; readonly code?: string };

const commandMsMax = 60 * 60_000;
/** The same on every machine, so that only the product can make two plays differ. */
const engineMs = 10;

/** A cluster whose containers follow their programs, and the shop that is deployed on it. */
export class Stage extends Cluster {
  /** Is added to the time of each crash. */
  shiftMs = 0;
  replicas = 1;
  /** The newest migration that has completed. As with Flyway, an older one refuses that schema. */
  #schema = 0;
  readonly #programs = new Map<string, Program>();
  #versionCount = 0;

  static async of(nodeCount: number, modulesLoaded: World['modulesLoaded'] = null): Promise<Stage> {
    files.clear();
    const world = new World(1);
    world.modulesLoaded = modulesLoaded;
    // Restarts have no jitter.
    Object.assign(world.random, { float: () => 0.5 });
    const stage = new Stage(world, { started: () => undefined, finished: () => undefined });
    const first = stage.begin();
    await world.pass(100);
    if (nodeCount > 1) await stage.init(first);
    for (let count = 1; count < nodeCount; count += 1) await stage.join('worker');
    await world.pass(10_000, () =>
      [...stage.machines].every((one) => stage.nodeOf(one)?.status === 'ready'),
    );
    await world.pass(500);
    return stage;
  }

  /** Publishes the images of the next version, and writes its file. Out: its number. */
  write(programs: Version, more: Readonly<Record<string, object>> = {}): number {
    const version = (this.#versionCount += 1);
    for (const [name, program] of Object.entries({ ...programs, db: {} })) {
      const own = name === 'db' ? 1 : version;
      this.#programs.set(`${name} ${own}`, program);
      publish(this.registry, { name, tag: `${own}`, version: own, behaviour: 'serves', volumes: [] });
    }
    const service = (name: string, keys: object) => ({
      image: `${name}:${name === 'db' ? 1 : version}`,
      environment: { KEY: '${KEY}' },
      labels: { key: '${KEY}' },
      ...keys,
      ...more[name],
    });
    const server = {
      restart: 'always',
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    };
    // Networks take time to simulate, so only those services have one whose update order depends on it.
    const services = {
      db: service('db', { restart: 'always', volumes: ['rows:/data'], network_mode: 'none' }),
      migrate: service('migrate', { depends_on: ['db'], network_mode: 'none' }),
      web: service('web', {
        ...server,
        healthcheck: { test: ['CMD', 'true'] },
        deploy: { replicas: this.replicas },
      }),
      worker: service('worker', { ...server, stop_grace_period: '20m' }),
    };
    files.set('/srv/a/compose.yaml', JSON.stringify({ name: 'shop', services, volumes: { rows: {} } }));
    return version;
  }

  /** Only a line that names compose.yaml is run in the project's directory. */
  async run(line: string): Promise<Ran> {
    const lines: string[] = [];
    let code: string | undefined;
    const outcome = await runCommand(this, {
      machine: this.store.leader,
      cwd: line.includes('compose.yaml') ? '/srv/a' : '/nowhere',
      line,
      msMax: commandMsMax,
      onLine: (text) => void lines.push(text),
      onError: (error) => {
        code = error.code;
        lines.push(error.message, `  hint: ${error.hint ?? ''}`);
      },
    });
    return { outcome, output: lines.join('\n'), code };
  }

  /** `web:2 key1` for each container of a server, sorted. Those that crash may be on their way to another node. */
  servers(): string[] {
    return [...this.machines]
      .flatMap((one) => one.engine.containers.list())
      .filter(({ labels, startedMs }) => startedMs !== null && serviceOf(labels) !== 'migrate')
      .filter(({ labels }) => this.#programOf(labels).crashesAfterMs === undefined)
      .map(({ labels }) => `${serviceOf(labels)}:${labels['version']} ${labels['key']}`)
      .sort();
  }

  override newMachine(): Machine {
    const machine = super.newMachine();
    machine.slowEngine = () => this.#engineOf(machine);
    return machine;
  }

  #engineOf(machine: Machine): Engine {
    const { engine, process } = machine;
    const { containers } = engine;
    const start = async (id: string) => {
      await process.clock.sleep(engineMs);
      const wasUp = isUp(containers.get(id));
      const info = await containers.start(id);
      if (!wasUp) this.#perform(machine, id);
      return info;
    };
    const stop: Engine['containers']['stop'] = async (id, options) => {
      const info = containers.get(id);
      const slowMs = info !== null && isUp(info) ? this.#programOf(info.labels).stopsAfterMs : 0;
      await process.clock.sleep(engineMs + (slowMs ?? 0));
      return containers.stop(id, options);
    };
    const onEvent: Engine['containers']['onEvent'] = (listener) =>
      containers.onEvent((event) => process.handle(() => listener(event)));
    return { ...engine, containers: { ...containers, start, stop, onEvent } };
  }

  #programOf(labels: Readonly<Record<string, string>>): Program {
    return this.#programs.get(`${serviceOf(labels)} ${labels['version']}`) ?? {};
  }

  #perform({ engine, name: node }: Machine, id: string): void {
    const { labels, pid, name } = engine.containers.get(id);
    const version = Number(labels['version']);
    const program = this.#programOf(labels);
    this.world.detail(`${node} starts ${name}, version ${version}, ${labels['key']}`);
    const later = (ms: number | undefined, run: () => void): void => {
      if (ms !== undefined)
        this.world.scheduler.after(ms, () => engine.containers.get(id)?.pid === pid && run());
    };
    const say = (text: string): void =>
      engine.writeLog(id, 'stderr', `last words of ${serviceOf(labels)}: ${text}`);
    const crash = (text: string): void => {
      say(text);
      this.world.detail(`${name} on ${node} exits: ${text}`);
      engine.exit(id, 1);
    };
    later(program.crashesAfterMs && Math.max(20, program.crashesAfterMs + this.shiftMs), () =>
      crash(`no use for ${labels['key']}`),
    );
    later(program.healthyAfterMs, () => engine.setHealth(id, 'healthy'));
    later(program.unhealthyAfterMs, () => {
      say('not well');
      engine.setHealth(id, 'unhealthy');
    });
    later(program.finishesAfterMs, () => {
      if (version < this.#schema) return crash('the schema is newer');
      if (labels['key'] === 'wrong') return crash('password authentication failed');
      this.#schema = version;
      engine.exit(id, 0);
    });
  }
}

export function serviceOf(labels: Readonly<Record<string, string>>): string {
  return labels['com.docker.compose.service'] ?? '';
}
