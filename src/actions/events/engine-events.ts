import type { Containers } from '../../engine/engine.ts';
import type { Queries } from '../../manager/queries.ts';
import { type ContainerEvent, type ContainerInfo, isUp } from '../../model/container.ts';
import type { EventMessage } from '../../api/events.ts';
import { labelsOf } from '../containers/container-labels.ts';
import { type EventFacts, networkEvents, projectOf } from './change-events.ts';

type Attributes = Readonly<Record<string, string>>;
type Known = Pick<ContainerInfo, 'name' | 'image' | 'imageId' | 'labels'>;

/** Turns what this node's engine reports into events, so that none is missing and `inspect` agrees with each. */
export class EngineEvents {
  readonly #containers: Containers;
  readonly #queries: Queries;
  readonly #add: (event: EventMessage) => void;
  /** A container that was removed can't be asked. */
  readonly #known: Map<string, Known>;
  /** A short run can end before its start is reported. */
  readonly #starting = new Set<string>();
  /** How the end of a running container was asked for. */
  readonly #endings = new Map<string, 'stop' | 'kill'>();

  constructor(containers: Containers, queries: Queries, add: (event: EventMessage) => void) {
    this.#containers = containers;
    this.#queries = queries;
    this.#add = add;
    this.#known = new Map(containers.list().map((one) => [one.id, one]));
    containers.onEvent((event) => this.#take(event));
  }

  /** Containers without a task, such as those of builds, have no events. */
  report(id: string, action: string, timeMs: number, more: Attributes = {}): void {
    const container = this.#containers.get(id) ?? this.#known.get(id);
    const task = this.#queries.taskOfContainer(id);
    if (container === undefined || task === null) return;
    this.#known.set(id, container);
    const { name, image } = container;
    const queries = this.#queries;
    this.#add({
      timeMs,
      type: 'container',
      action,
      id,
      ...projectOf(task),
      // Most events are never read, and a service may have thousands of labels.
      get attributes() {
        return { ...labelsOf(queries, container, task), image, name, ...more };
      },
    });
  }

  /** `kill` and `rm -f` stop a container too, but as in Docker, they cause no event `stop`. */
  expectKill(id: string): void {
    if (isUp(this.#containers.get(id) ?? { state: '' })) this.#endings.set(id, 'kill');
  }

  #reportNetworks(id: string, action: 'connect' | 'disconnect', nowMs: number): void {
    const task = this.#queries.taskOfContainer(id);
    if (task === null) return;
    const network: EventFacts['network'] = (networkId) => this.#queries.get('network', networkId);
    for (const event of networkEvents(action, task, { nowMs, network })) this.#add(event);
  }

  #take(event: ContainerEvent): void {
    const { containerId: id, timeMs } = event;
    const report = (action: string, more?: Attributes): void => this.report(id, action, timeMs, more);
    if ((event.kind === 'started' || event.kind === 'exited') && this.#starting.delete(id)) {
      this.#reportNetworks(id, 'connect', timeMs);
      report('start');
    }
    switch (event.kind) {
      case 'created':
        return report('create');
      case 'starting':
        return void this.#starting.add(id);
      case 'started':
        return;
      case 'renamed':
        return report('rename', { oldName: event.oldName });
      case 'health':
        if (event.health === 'healthy' || event.health === 'unhealthy')
          report(`health_status: ${event.health}`);
        return;
      case 'stopping':
        if (!this.#endings.has(id)) this.#endings.set(id, 'stop');
        return report('kill', { signal: String(event.signal) });
      case 'oom':
        return report('oom');
      case 'exited':
        if (event.oomKilled) report('oom');
        this.#reportNetworks(id, 'disconnect', timeMs);
        report('die', { exitCode: String(event.exitCode) });
        if (this.#endings.get(id) === 'stop') report('stop');
        this.#endings.delete(id);
        return;
      case 'removed':
        report('destroy');
        this.#known.delete(id);
        this.#starting.delete(id);
    }
  }
}
